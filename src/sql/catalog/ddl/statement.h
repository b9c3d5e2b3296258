/// The module's entry point: classifies and runs DDL statements.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "ddl/database.h"

namespace dlog::ddl {

struct Kind {
    /// PostgreSQL's command tag, such as "CREATE TABLE".
    std::string_view tag;
    /// If true, the statement is rejected in a read-only transaction.
    bool is_writing = true;
};

/// Returns `nullopt` if the engine handles the statement. Mostly reads only the leading keywords.
[[nodiscard]] std::optional<Kind> kind_of(std::string_view text);

/// Runs a statement that `kind_of` recognizes. After an error, the transaction must be rolled back.
[[nodiscard]] Done run(Database& database, const std::string& text);

}  // namespace dlog::ddl
