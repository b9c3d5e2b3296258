/// An indexed value that is computed from a row's columns, such as a property of a graph node.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "duck/duckdb.h"

namespace dlog::duck {

struct ComputedValue {
    /// Values with the same name must be computed identically, because they share their indexes.
    std::string name;
    /// The input columns, as positions in `KeyedRows::types`.
    std::vector<duckdb::idx_t> columns;
    /// Computes the value from flat vectors of `columns`. The bytes are valid until the next call.
    /// `data()` is null if the row has no value.
    std::function<std::string_view(std::span<const duckdb::Vector* const> cells, duckdb::idx_t row)>
        at;
};

}  // namespace dlog::duck
