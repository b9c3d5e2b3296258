/// A value that an index has of each row, though no column has it: a property of a node.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "duck/duckdb.h"

namespace dlog::duck {

struct ComputedValue {
    /// Values of one name are computed in the same way, and share their indexes.
    std::string name;
    /// The columns that it is computed of, as places in `KeyedRows::types`.
    std::vector<duckdb::idx_t> columns;
    /// Takes flat vectors of these columns. The bytes live until the next call, and have no data if
    /// the row has no value.
    std::function<std::string_view(std::span<const duckdb::Vector* const> cells, duckdb::idx_t row)>
        at;
};

}  // namespace dlog::duck
