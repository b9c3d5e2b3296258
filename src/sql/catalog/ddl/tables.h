/// Table statements. Each reader is positioned after the keyword TABLE, STREAM or TRUNCATE. `text`
/// is the whole statement, which the engine runs directly for a temporary table.
#pragma once

#include <string>

#include "ddl/table.h"

namespace dlog::ddl {

[[nodiscard]] Done create_table(Database& database, SqlReader& reader);
/// Like `create_table`, with the setting `kind=stream`.
[[nodiscard]] Done create_stream(Database& database, SqlReader& reader);
[[nodiscard]] Done create_temporary_table(Database& database, SqlReader& reader);
[[nodiscard]] Done alter_table(Database& database, SqlReader& reader, const std::string& text);
[[nodiscard]] Done drop_tables(Database& database, SqlReader& reader);
[[nodiscard]] Done undrop_table(Database& database, SqlReader& reader);
[[nodiscard]] Done truncate_tables(Database& database, SqlReader& reader);

/// Parses `(partitions = 3, "retention.ms" = 7 * 86400000)`. Ignores PostgreSQL's storage
/// parameters.
[[nodiscard]] Result<Settings> read_settings(Database& database, SqlReader& reader);

}  // namespace dlog::ddl
