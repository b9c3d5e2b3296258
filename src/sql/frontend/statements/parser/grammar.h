/// The rules that the files of the grammar share. A rule for a statement starts after the keywords
/// that name the kind of object, and leaves the end of the input to `parse`.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "statements/parser/parser.h"
#include "statements/parser/tokens.h"

namespace dlog::parser {

// ---- table_grammar.cc

/// Whether a table constraint, rather than a column definition, starts here.
bool is_at_constraint(const SqlReader& reader);
/// Whether the next token follows the expression of a DEFAULT.
bool ends_default(const SqlReader& reader);
/// Reads a type and its COLLATE.
std::string read_type(Tokens& tokens);
/// `(partitions = 3, "retention.ms" = 7 * 86400000)`, without PostgreSQL's storage parameters.
std::vector<Setting> read_settings(Tokens& tokens);
CreateTable read_create_table(Tokens& tokens, CreateTable::Kind kind);
/// Returns nothing unless DOCUMENTS, FACTS or GRAPH follows: a table with fixed columns.
std::optional<CreateTable> read_create_model(Tokens& tokens);
Action read_table_action(Tokens& tokens);
CreateIndex read_create_index(Tokens& tokens, bool is_unique);

// ---- object_grammar.cc

/// Like `schema::read_sequence_options`, with full names.
bool read_sequence_options(Tokens& tokens, schema::SequenceOptions& options);
Role read_role(Tokens& tokens);
/// Returns nothing unless RENAME TO, SET SCHEMA or OWNER TO follows.
std::optional<Action> read_common_action(Tokens& tokens);
/// `IS 'text'` or `IS NULL`
std::string read_comment_text(Tokens& tokens);
CreateView read_create_view(Tokens& tokens, bool replaces);
CreateSequence read_create_sequence(Tokens& tokens, bool is_temporary);
CreateSchema read_create_schema(Tokens& tokens);
CreateDatabase read_create_database(Tokens& tokens);
CreateEnum read_create_enum(Tokens& tokens);
CreateDomain read_create_domain(Tokens& tokens);
CreateExtension read_create_extension(Tokens& tokens);
Alter read_alter(Tokens& tokens, ObjectKind kind);
Drop read_drop(Tokens& tokens, ObjectKind kind);
Undrop read_undrop(Tokens& tokens);
Truncate read_truncate(Tokens& tokens);
Comment read_comment(Tokens& tokens);
Maintain read_maintain(Tokens& tokens);
SetConstraints read_set_constraints(Tokens& tokens);

// ---- command_grammar.cc

CreateExternal read_create_external(Tokens& tokens, schema::External::Kind kind);
CreateFunction read_create_function(Tokens& tokens, bool replaces);
FunctionName read_function_name(Tokens& tokens, names::Role role = names::Role::kTarget);
AlterFunction read_alter_function(Tokens& tokens);
DropFunctions read_drop_functions(Tokens& tokens);
CreateLiveQuery read_create_live_query(Tokens& tokens, bool is_continuous, bool replaces);
Refresh read_refresh(Tokens& tokens);
Subscribe read_subscribe(Tokens& tokens);
// These return nothing if the statement has another form, which is DuckDB's.
std::optional<UrlCopy> read_url_copy(Tokens& tokens, std::string_view text);
std::optional<CopiedRows> read_copied_rows(Tokens& statement, std::string_view text);
std::optional<WithWrites> read_with_writes(Tokens& tokens);

}  // namespace dlog::parser
