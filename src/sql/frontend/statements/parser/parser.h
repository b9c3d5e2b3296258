/// The parser of DLog's own statements: those that DuckDB lacks, or would run with other semantics.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "contract/error.h"
#include "contract/import_command.h"
#include "statements/parser/commands.h"
#include "statements/parser/definitions.h"
#include "statements/parser/name_source.h"

namespace dlog::parser {

struct Statement {
    using Body = std::variant<Definition, CreateUntilCommit, CreatePropertyGraph, CreateExternal,
                              FunctionCommand, CreateLiveQuery, Refresh, Subscribe, UrlCopy,
                              contract::ImportCommand, CopiedRows, WithWrites>;

    /// PostgreSQL's command tag, such as "CREATE TABLE". Empty if the execution determines it.
    std::string tag;
    Body body;
};

/// Returns null for a statement that is DuckDB's, which its leading keywords mostly show. Fails
/// with 42601 and the position of the unexpected token, and with 0A000 for a form of PostgreSQL's
/// that DLog lacks. The grammar takes linear time and does not recurse. Without `source`, names
/// must be full names.
[[nodiscard]] contract::Result<std::shared_ptr<const Statement>> parse(
    std::string_view text, NameSource* source = nullptr);

/// ORMs write `DO 'BEGIN CREATE TYPE ...; EXCEPTION WHEN duplicate_object THEN NULL; END'`. Returns
/// that as CREATE TYPE IF NOT EXISTS, and nothing for any other statement.
[[nodiscard]] std::optional<std::string> guarded_create_type(std::string_view text);

/// For a syntax error caused by another streaming system's syntax, returns a hint with DLog's
/// equivalent. Otherwise returns an empty string.
[[nodiscard]] std::string hint_for_streams(std::string_view text);

}  // namespace dlog::parser
