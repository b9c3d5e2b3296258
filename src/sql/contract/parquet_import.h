/// How a Parquet file of a client gets into the engine.
#pragma once

#include <string>
#include <string_view>

namespace dlog::contract {

inline constexpr std::string_view kParquetImportEnd = " FROM STDIN (FORMAT parquet)";

/// The text of a statement that imports a file. It has one parameter. Each run with a value appends
/// these bytes to the file. A run with NULL ends the file and inserts all of its rows, or none.
/// `table` and `columns` are SQL; `columns` has its parentheses, or is empty.
[[nodiscard]] inline std::string parquet_import_text(std::string_view table,
                                                     std::string_view columns) {
    return std::string("COPY ").append(table).append(" ").append(columns).append(kParquetImportEnd);
}

}  // namespace dlog::contract
