/// The Hive directories `name=value` in a file's URL. Both external tables and COPY take a column
/// from such a directory even if the file has it too, because pruning must not open the file.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "duck/duckdb.h"
#include "import/inference.h"

namespace dlog::duck {

struct PathColumn {
    /// Adds the value to the sample that determines the column's type.
    void observe(TypeInference& inference) const;
    /// Returns the VARCHAR from which a value of this type is converted.
    [[nodiscard]] duckdb::Value text_for(const duckdb::LogicalType& type) const;
    /// Returns the type of a column that only directories have, after `observe`.
    [[nodiscard]] duckdb::LogicalType inferred_type(duckdb::ClientContext& context,
                                                    const TypeInference& inference,
                                                    contract::DateOrder order) const;
    /// The warning for a file that has the column too.
    [[nodiscard]] std::string override_warning() const;

    std::string name;
    /// Decoded. Absent for Hive's default partition.
    std::optional<std::string> value;
};

using PathColumns = std::vector<PathColumn>;

/// Returns the outermost directory first. A repeated name has its innermost value.
[[nodiscard]] PathColumns path_columns_of(std::string_view url);

}  // namespace dlog::duck
