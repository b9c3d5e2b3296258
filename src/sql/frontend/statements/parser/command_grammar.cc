// The statements of commands.h.

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/joined.h"
#include "base/quotes.h"
#include "base/text.h"
#include "contract/copied_rows.h"
#include "schema/sql_parts.h"
#include "statements/parser/grammar.h"

namespace dlog::parser {
namespace {

// ---- External tables

std::vector<Column> read_external_columns(Tokens& tokens, bool needs_types) {
    const auto is_at_item_end = [&] {
        return tokens.peek().is_sign(',') || tokens.peek().is_sign(')');
    };
    std::vector<Column> columns;
    tokens.expect_sign('(');
    do {
        Column& column = columns.emplace_back(tokens.name());
        if (needs_types || !is_at_item_end()) column.type = read_type(tokens);
        tokens.take({"null"});
        if (tokens.is_at_word())
            tokens.reject("an external table cannot have constraints or defaults");
    } while (tokens.take_sign(','));
    tokens.expect_sign(')');
    return columns;
}

void read_external_options(Tokens& tokens, schema::External& definition) {
    tokens.expect_sign('(');
    do {
        const auto literal = schema::take_string(tokens);
        std::string name = lower_ascii(literal ? *literal : tokens.name());
        // DataFusion writes 'format.has_header'.
        if (constexpr std::string_view kPrefix = "format."; name.starts_with(kPrefix))
            name.erase(0, kPrefix.size());
        if (name == "has_header") name = "header";
        tokens.take_sign('=');
        auto value = schema::take_string(tokens);
        if (!value) value = lower_ascii(schema::take_until(tokens));
        (name == "location" ? definition.url
         : name == "format" ? definition.format
                            : definition.options[name]) = *value;
    } while (tokens.take_sign(','));
    tokens.expect_sign(')');
}

/// Returns false if no clause follows.
bool read_external_clause(Tokens& tokens, CreateExternal& table) {
    schema::External& definition = table.definition;
    if (tokens.take({"stored", "as"})) {
        const std::string& format = definition.format = tokens.name();
        if (format != "parquet" && format != "csv" && format != "json")
            tokens.reject("an external table must be STORED AS PARQUET, CSV or JSON");
    } else if (tokens.take({"location"})) {
        definition.url = tokens.string();
    } else if (tokens.take({"partitioned", "by"})) {
        table.partition_columns.append_range(read_external_columns(tokens, false));
    } else if (tokens.take({"options"})) {
        read_external_options(tokens, definition);
    } else if (tokens.take({"server", schema::kExternalServer})) {
        table.is_dumped = !table.columns.empty();
    } else {
        return false;
    }
    return true;
}

// ---- Functions

void bind_parameters(Tokens& tokens, std::vector<routines::Parameter>& parameters) {
    for (routines::Parameter& each : parameters) {
        each.type = tokens.with_full_name(each.type, names::Kind::kType);
        each.default_value = tokens.stored(each.default_value);
    }
}

void bind_routine(Tokens& tokens, routines::Routine& routine) {
    bind_parameters(tokens, routine.parameters);
    if (!routine.result_table.empty())
        routine.result = sql_identifier(std::exchange(routine.result_table, {}));
    routine.result =
        routine.returns_set
            ? tokens.with_full_name(routine.result, names::Kind::kRelation, names::Role::kTentative)
            : tokens.with_full_name(routine.result, names::Kind::kType);
    routine.body = tokens.stored(routine.body, !routine.is_standard);
}

// ---- Live queries

live::Definition read_live_definition(Tokens& tokens, const SqlReader& start,
                                      std::string_view query) {
    live::Definition definition = tokens.value_of(live::read_definition(query));
    definition.query = tokens.stored(definition.query);
    if (!definition.target.empty())
        definition.target =
            tokens.reread(start, {"into"}, [&] { return tokens.relation(names::Role::kTarget); });
    return definition;
}

/// Removes `WITH [NO] DATA` from the end of the text. Returns false for WITH NO DATA.
bool take_data_clause(std::string_view& text) {
    for (SqlReader reader(text); !reader.is_at_end(); reader.skip()) {
        SqlReader ahead = reader;
        const bool has_none = ahead.take({"with", "no", "data"});
        if (!(has_none || ahead.take({"with", "data"})) || !ahead.is_at_end()) continue;
        text = {text.data(), reader.peek().text.data()};
        return !has_none;
    }
    return true;
}

std::optional<bool> take_flag(Tokens& tokens, live::NamedValues& given, const std::string& name) {
    const auto entry = given.extract(name);
    if (!entry) return std::nullopt;
    const std::string value = lower_ascii(entry.mapped());
    if (value != "true" && value != "false")
        tokens.fail(sqlstate::kSyntaxError, "the option " + name + " must be true or false");
    return value == "true";
}

/// Returns false if there is no list of options. A later list cannot undo the `progress` and
/// `resume` that a client library has put before it.
bool read_subscription_options(Tokens& tokens, Subscribe& command) {
    if (SqlReader ahead = tokens.ahead(); !ahead.take({"with"}) || !schema::take_bracketed(ahead))
        return false;
    tokens.skip();
    live::NamedValues given =
        tokens.value_of(live::parse_named_values(schema::take_bracketed(tokens).value_or("")));
    live::Options& options = command.definition.options;
    options = tokens.value_of(live::take_options(given, options));
    if (options.skips_errors)
        tokens.reject("a subscription cannot skip records, because it has no table to list them in",
                      "Use TRY or TRY_CAST in the query, or subscribe to a materialized view.");
    command.has_snapshot = take_flag(tokens, given, "snapshot").value_or(command.has_snapshot);
    if (const auto token = given.extract("resume"); token && !command.resume)
        command.resume = token.mapped();
    command.has_progress |= take_flag(tokens, given, "progress").value_or(false) || command.resume;
    if (!given.empty() || !options.key.empty())
        tokens.fail(sqlstate::kSyntaxError,
                    "SUBSCRIBE has only the options snapshot, progress, resume and idle_timeout");
    return true;
}

/// As in Materialize, the options may follow a name or a parenthesized query.
std::string read_subscribed_query(Tokens& tokens, Subscribe& command) {
    Tokens ahead = tokens;
    const auto query = schema::take_bracketed(ahead);
    const bool is_name = !query && !ahead.is_at({"select"}) && ahead.ahead().take_name();
    const auto table = is_name ? std::optional(ahead.parts()) : std::nullopt;
    if (query || table) read_subscription_options(ahead, command);
    if ((!query && !table) || !ahead.is_at_statement_end()) return std::string(tokens.rest());
    tokens = ahead;
    return table ? "SELECT * FROM " + joined(*table, ".", sql_identifier)
                 : std::string(query.value_or(""));
}

// ---- COPY

std::string read_copy_value(Tokens& tokens) {
    tokens.expect(!tokens.is_at_end() && tokens.peek().kind != SqlToken::Kind::kSign);
    std::string value = tokens.peek().value();
    tokens.skip();
    return value;
}

/// Also reads PostgreSQL's older syntax, such as `WITH CSV HEADER DELIMITER AS ';'`.
UrlCopy::Options read_copy_options(Tokens& tokens) {
    UrlCopy::Options options;
    tokens.take({"with"});
    const bool is_list = tokens.take_sign('(');
    while (tokens.is_at_word()) {
        std::string name = read_copy_value(tokens);
        std::vector<std::string> values;
        if (!is_list) tokens.take({"as"});
        if (name == "csv") {
            values = {std::exchange(name, "format")};
        } else if (tokens.take_sign('(')) {
            do values.push_back(read_copy_value(tokens));
            while (tokens.take_sign(','));
            tokens.expect_sign(')');
        } else {
            const SqlToken::Kind next = tokens.peek().kind;
            const bool has_value =
                is_list ? next != SqlToken::Kind::kSign : next == SqlToken::Kind::kString;
            values = {has_value ? read_copy_value(tokens) : "true"};
        }
        if (name == "delim" || name == "sep") name = "delimiter";
        if (name == "nullstr") name = "null";
        const std::string option = "COPY option " + in_quotes(printable(name), '"');
        if (values.size() > 1 && name != "partition_by" && name != "key" && name != "types")
            tokens.fail(sqlstate::kInvalidParameterValue, option + " takes one value");
        if (!options.emplace(name, values).second)
            tokens.fail(sqlstate::kInvalidParameterValue, option + " is specified twice");
        if (is_list && !tokens.take_sign(',')) break;
    }
    if (is_list) tokens.expect_sign(')');
    return options;
}

// ---- WITH

/// Reads the rest of a WITH clause. It does not look into the queries, so nesting causes no
/// recursion. Returns false if the clause is malformed.
bool read_with_queries(SqlReader& reader, WithWrites& clause) {
    clause.is_recursive = reader.take({"recursive"});
    do {
        auto name = schema::take_identifier(reader);
        if (!name) return false;
        WithQuery& query = clause.queries.emplace_back(*std::move(name));
        query.columns = schema::take_bracketed(reader).value_or("");
        if (!reader.take({"as"})) return false;
        if (!reader.take({"materialized"})) reader.take({"not", "materialized"});
        const auto body = schema::take_bracketed(reader);
        if (!body) return false;
        query.body = *body;
    } while (reader.take_sign(','));
    return true;
}

bool is_write(std::string_view statement) {
    Tokens tokens(statement);
    WithWrites inner;
    return (!tokens.take({"with"}) || read_with_queries(tokens, inner)) &&
           tokens.take_any({"insert", "update", "delete", "merge"});
}

}  // namespace

CreateExternal read_create_external(Tokens& tokens, schema::External::Kind kind) {
    CreateExternal created{.is_optional = tokens.take({"if", "not", "exists"})};
    created.name = tokens.relation(names::Role::kNew);
    created.definition.kind = kind;
    if (kind == schema::External::Kind::kLocation) {
        tokens.expect_words({"url"});
        created.definition.url = tokens.string();
        return created;
    }
    if (tokens.peek().is_sign('(')) created.columns = read_external_columns(tokens, true);
    while (read_external_clause(tokens, created)) {
    }
    if (created.definition.url.empty() && tokens.is_at_statement_end())
        tokens.fail(sqlstate::kSyntaxError, "an external table needs a LOCATION",
                    "Example: CREATE EXTERNAL TABLE sales LOCATION 's3://lake/sales/'.");
    return created;
}

CreateFunction read_create_function(Tokens& tokens, bool replaces) {
    CreateFunction created{replaces, tokens.object(names::Kind::kFunction, names::Role::kNew),
                           tokens.located(routines::read_routine(tokens))};
    bind_routine(tokens, created.routine);
    return created;
}

FunctionName read_function_name(Tokens& tokens, names::Role role) {
    FunctionName function{tokens.subject(names::Kind::kFunction, role)};
    if (tokens.peek().is_sign('('))
        bind_parameters(
            tokens, function.parameters.emplace(tokens.located(routines::read_parameters(tokens))));
    return function;
}

AlterFunction read_alter_function(Tokens& tokens) {
    FunctionName function = read_function_name(tokens);
    if (tokens.take({"owner", "to"})) return {std::move(function), SetOwner{read_role(tokens)}};
    if (tokens.take({"rename", "to"})) return {std::move(function), Rename{tokens.sibling()}};
    if (tokens.take({"set", "schema"}))
        return {std::move(function), Rename{tokens.subject_in_schema()}};
    const auto options = tokens.located(routines::read_options(tokens));
    return {std::move(function), options};
}

DropFunctions read_drop_functions(Tokens& tokens) {
    DropFunctions drop{.is_optional = tokens.take({"if", "exists"})};
    const names::Role role = drop.is_optional ? names::Role::kOptional : names::Role::kTarget;
    do drop.functions.push_back(read_function_name(tokens, role));
    while (tokens.take_sign(','));
    drop.cascades = tokens.take_cascade();
    return drop;
}

CreateLiveQuery read_create_live_query(Tokens& tokens, bool is_continuous, bool replaces) {
    CreateLiveQuery created{is_continuous, replaces, tokens.take({"if", "not", "exists"}),
                            tokens.relation(names::Role::kNew)};
    if (created.is_optional && replaces)
        tokens.fail(sqlstate::kSyntaxError, "OR REPLACE excludes IF NOT EXISTS");
    if (tokens.peek().is_sign('('))
        tokens.reject("a materialized view cannot have a column list",
                      "Name the columns in the query with AS.");
    if (tokens.take({"with"})) created.settings = read_settings(tokens);
    std::string target = tokens.take({"into"}) ? tokens.relation(names::Role::kTarget) : "";
    tokens.expect_words({"as"});
    const SqlReader start = tokens.ahead();
    std::string_view query = tokens.rest();
    created.has_data = take_data_clause(query);
    live::Definition& definition = created.definition;
    definition = read_live_definition(tokens, start, query);
    if (definition.target.empty()) definition.target = std::move(target);
    if (definition.target.empty() == is_continuous)
        tokens.fail(
            sqlstate::kSyntaxError,
            is_continuous ? "a continuous query needs INTO and a topic" : "a view cannot have INTO",
            "CREATE CONTINUOUS QUERY name INTO topic AS SELECT ...");
    return created;
}

Refresh read_refresh(Tokens& tokens) {
    tokens.take({"concurrently"});
    Refresh refresh{tokens.relation(names::Role::kTarget), tokens.take({"continuously"})};
    if (!refresh.is_endless && tokens.take({"in", "round"})) {
        refresh.round = live::parse_round(tokens.peek().value());
        tokens.expect(refresh.round.has_value());
        tokens.skip();
    }
    tokens.take({"with", "data"});
    return refresh;
}

Subscribe read_subscribe(Tokens& tokens) {
    Subscribe command;
    // `stream_sql` and the HTTP endpoint prepend SUBSCRIBE and options, so both may appear twice.
    while (tokens.take_any({"to", "subscribe"}) || read_subscription_options(tokens, command)) {
    }
    const SqlReader start = tokens.ahead();
    const std::string query = read_subscribed_query(tokens, command);
    live::Definition definition = read_live_definition(tokens, start, query);
    definition.options = std::move(command.definition.options);
    command.definition = std::move(definition);
    if (!command.definition.target.empty())
        tokens.reject("SUBSCRIBE cannot have INTO", "CREATE CONTINUOUS QUERY writes to a topic.");
    return command;
}

std::optional<UrlCopy> read_url_copy(Tokens& tokens, std::string_view text) {
    const std::size_t begin = tokens.offset();
    std::size_t end = begin;
    while (!tokens.is_at_end() && !tokens.peek().is_sign('(') && !tokens.is_at({"from"}) &&
           !tokens.is_at({"to"})) {
        end = tokens.offset() + tokens.peek().text.size();
        tokens.skip();
    }
    UrlCopy copy{.table = std::string(text.substr(begin, end - begin)),
                 .list = std::string(schema::take_bracketed(tokens).value_or(""))};
    copy.is_import = tokens.take({"from"});
    if ((!copy.is_import && !tokens.take({"to"})) || (copy.table.empty() && copy.list.empty()))
        return std::nullopt;
    copy.url = schema::take_string(tokens).value_or("");
    if (!schema::is_url(copy.url)) return std::nullopt;
    copy.options = read_copy_options(tokens);
    if (copy.table.empty()) copy.list = tokens.stored(copy.list);
    copy.table = tokens.with_full_name(copy.table, names::Kind::kRelation);
    return copy;
}

std::optional<CopiedRows> read_copied_rows(Tokens& statement, std::string_view text) {
    const bool is_query = text.ends_with(contract::kCopiedTableAlias);
    const std::string_view start = is_query ? "SELECT * FROM " : contract::kCopiedRowsStart;
    const std::string_view end = is_query ? contract::kCopiedTableAlias : contract::kCopiedRowsEnd;
    if (text.size() < start.size() + end.size() || !text.starts_with(start) || !text.ends_with(end))
        return std::nullopt;
    const std::string_view target =
        text.substr(start.size(), text.size() - start.size() - end.size());
    Tokens tokens(target);
    tokens.parts();
    const std::string_view table = target.substr(0, tokens.offset());
    CopiedRows rows{.is_query = is_query,
                    .columns = std::string(schema::take_bracketed(tokens).value_or(""))};
    if (!tokens.is_at_end() || tokens.error()) return std::nullopt;
    rows.table = statement.with_full_name(table, names::Kind::kRelation);
    rows.name = Tokens(rows.table).parts().back();
    return rows;
}

std::optional<WithWrites> read_with_writes(Tokens& tokens) {
    WithWrites statement;
    if (!read_with_queries(tokens, statement)) return std::nullopt;
    for (WithQuery& query : statement.queries) query.is_write = is_write(query.body);
    if (std::ranges::none_of(statement.queries, &WithQuery::is_write)) return std::nullopt;
    statement.main = tokens.rest();
    return statement;
}

}  // namespace dlog::parser
