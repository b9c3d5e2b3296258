/// Maps the columns of an imported file to the columns of the target table.
#pragma once

#include <cstddef>
#include <cstdint>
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
};

struct ImportedColumn {
    std::size_t in_file = 0;
    std::string in_table;
};

/// Matches columns by name if possible, otherwise by position. The result is never empty and has no
/// file column twice. Throws 42703 if neither method applies.
[[nodiscard]] std::vector<ImportedColumn> match_columns(const ImportTarget& target,
                                                        std::span<const std::string> in_file);

}  // namespace dlog::duck
