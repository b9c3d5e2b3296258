/// The way in: which statements this room has, and how one is run.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "ddl/database.h"

namespace dlog::ddl {

struct Kind {
    /// PostgreSQL's word for what is done: "CREATE TABLE".
    std::string_view tag;
    /// A read-only transaction refuses it.
    bool is_writing = true;
};

/// Returns nothing for a statement that is the engine's. Reads little more than its first words.
[[nodiscard]] std::optional<Kind> kind_of(std::string_view text);

/// Runs a statement that has a kind. After an error the transaction has to be rolled back.
[[nodiscard]] Done run(Database& database, const std::string& text);

}  // namespace dlog::ddl
