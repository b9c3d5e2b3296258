/// The syntax trees of DLog's own statements that need the engine to execute them.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "schema/external.h"
#include "statements/live/definition.h"
#include "statements/live/round.h"
#include "statements/parser/definitions.h"
#include "statements/routines/routine.h"

namespace dlog::parser {

/// CREATE TEMP TABLE ... ON COMMIT DROP AS query. DuckDB runs it, but ignores that clause.
struct CreateUntilCommit {
    std::string table;
};

struct CreatePropertyGraph {
    std::string definition;  ///< the whole statement, for the parser of the graphs feature
};

struct CreateExternal {
    std::string name = {};
    bool is_optional = false;
    schema::External definition = {};
    std::vector<Column> columns = {};
    std::vector<Column> partition_columns = {};  ///< Their types may be empty.
    /// It has the form in which `pg_dump` writes it: a foreign table with columns and a server.
    bool is_dumped = false;
};

struct FunctionName {
    std::string name;
    std::optional<std::vector<routines::Parameter>> parameters = {};
};

struct CreateFunction {
    bool replaces = false;
    std::string name;
    routines::Routine routine = {};
};
struct AlterFunction {
    FunctionName function;
    std::variant<Rename, SetOwner, routines::Options> action;
};
struct DropFunctions {
    bool is_optional = false;
    std::vector<FunctionName> functions = {};
    bool cascades = false;
};
struct CommentOnFunction {
    FunctionName function;
    std::string text;
};
using FunctionCommand =
    std::variant<CreateFunction, AlterFunction, DropFunctions, CommentOnFunction>;

/// CREATE MATERIALIZED VIEW and CREATE CONTINUOUS QUERY.
struct CreateLiveQuery {
    bool is_continuous = false;
    bool replaces = false;
    bool is_optional = false;
    std::string name = {};
    std::vector<Setting> settings = {};  ///< They include the definition's options.
    live::Definition definition = {};
    bool has_data = true;  ///< false for WITH NO DATA
};

struct Refresh {
    std::string name;
    bool is_endless = false;  ///< CONTINUOUSLY
    std::optional<live::Round> round = {};
};

struct Subscribe {
    live::Definition definition = {};
    bool has_snapshot = true;
    bool has_progress = false;
    std::optional<std::string> resume = {};
};

/// A COPY that names a URL.
struct UrlCopy {
    /// An option without a value has "true". Only a parenthesized list has several.
    using Options = std::map<std::string, std::vector<std::string>>;

    bool is_import = false;
    std::string table = {};  ///< SQL text; empty for `COPY (query)`
    std::string list = {};   ///< the columns or the query, without parentheses; may be empty
    std::string url = {};
    Options options = {};
};

/// The two statements of contract/copied_rows.h.
struct CopiedRows {
    bool is_query = false;
    std::string table = {};    ///< SQL text
    std::string name = {};     ///< the table's name, without qualifiers and quotes
    std::string columns = {};  ///< SQL text without parentheses; may be empty
};

struct WithQuery {
    std::string name;
    std::string columns = {};  ///< the column aliases, without parentheses; may be empty
    std::string body = {};
    bool is_write = false;
};

/// A statement whose top-level WITH clause has an INSERT, UPDATE, DELETE or MERGE.
struct WithWrites {
    bool is_recursive = false;
    std::vector<WithQuery> queries = {};
    std::string main = {};  ///< the statement after the clause
};

}  // namespace dlog::parser
