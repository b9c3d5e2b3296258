/// Maps the columns of an imported file to the columns of the target table.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace dlog::duck {

struct ImportTarget {
    enum class Kind : std::uint8_t {
        kRows,              ///< a table with a PRIMARY KEY, or a temporary one
        kTopic,             ///< also accepts `_key`, `_timestamp` and so on
        kTopicOfRawValues,  ///< declares no columns
    };
    Kind kind = Kind::kRows;
    std::string table;
    /// The columns that the table declares.
    std::vector<std::string> declared;
    /// The columns that the statement lists; empty if it has no list.
    std::vector<std::string> listed;
    /// The generated columns, which are not in `declared`. A file's values for them are ignored.
    std::vector<std::string> generated = {};
};

struct ImportedColumn {
    std::size_t in_file = 0;
    std::string in_table;
};

/// Spells a file's distinct names as the `known` columns do. Of names that differ only in case, the
/// later ones get the suffixes _1, _2 and so on, and they find the same columns in every file.
[[nodiscard]] std::vector<std::string> table_column_names(std::span<const std::string> in_file,
                                                          std::span<const std::string> known);

/// Returns the name of a file's column in a new table, or nothing if the column is not listed or is
/// a part of an exported record. Other reserved names, such as `_key`, get the suffix _1.
[[nodiscard]] std::optional<std::string> new_column_name(const ImportTarget& target,
                                                         std::span<const std::string> in_file,
                                                         const std::string& name);

[[nodiscard]] std::string format_column_names(std::span<const std::string> names);

/// Matches columns by name if possible, otherwise by position if that is allowed. The result is
/// never empty and has no file column twice. Throws 42703 if neither method applies.
[[nodiscard]] std::vector<ImportedColumn> match_columns(const ImportTarget& target,
                                                        std::span<const std::string> in_file,
                                                        bool allows_positions);

}  // namespace dlog::duck
