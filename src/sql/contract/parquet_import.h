/// The protocol by which a client's Parquet file is sent to the engine.
#pragma once

#include <string>
#include <string_view>

namespace dlog::contract {

inline constexpr std::string_view kParquetImportEnd = " FROM STDIN (FORMAT parquet)";

/// Returns the statement that imports a file. Each execution appends the bytes of its one parameter
/// to the file. Executing it with NULL ends the file and inserts all rows atomically. `table` and
/// `columns` are SQL text; `columns` is parenthesized or empty.
[[nodiscard]] inline std::string parquet_import_text(std::string_view table,
                                                     std::string_view columns) {
    return std::string("COPY ").append(table).append(" ").append(columns).append(kParquetImportEnd);
}

}  // namespace dlog::contract
