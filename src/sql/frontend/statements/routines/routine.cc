#include "statements/routines/routine.h"

#include <algorithm>
#include <initializer_list>
#include <iterator>
#include <set>
#include <utility>

#include "base/joined.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "base/trim.h"
#include "schema/foreign_sql.h"
#include "schema/names.h"
#include "schema/sql_parts.h"

namespace dlog::routines {
namespace {

using contract::fail;
using contract::Result;
using Failure = std::unexpected<contract::Error>;

bool is_among(const SqlToken& token, std::initializer_list<const char*> words) {
    return std::ranges::any_of(words, [&](const char* word) { return token.is(word); });
}

Failure syntax_error(const SqlReader& reader) {
    return fail(sqlstate::kSyntaxError,
                reader.is_at_end()
                    ? "syntax error at end of input"
                    : "syntax error at or near \"" + std::string(reader.peek().text) + '"',
                "Example: CREATE FUNCTION twice(n integer) RETURNS integer RETURN n * 2.");
}

Failure invalid(std::string message) {
    return fail("42P13", std::move(message));  // invalid_function_definition
}

Failure unsupported(const std::string& feature, std::string hint = {}) {
    return fail(sqlstate::kFeatureNotSupported, feature + " not supported", std::move(hint));
}

/// Like `schema::take_until`, but rejects an empty text, and removes comments.
Result<std::string> read_fragment(SqlReader& reader, bool (*is_last)(const SqlReader&) = nullptr) {
    auto text = schema::self_contained(schema::take_until(reader, is_last));
    if (!text || text->empty()) return syntax_error(reader);
    return *std::move(text);
}

Result<std::string> read_type(SqlReader& reader) {
    return read_fragment(reader, [](const SqlReader& at) {
        return at.peek().is_sign('=') ||
               is_among(at.peek(),
                        {"default", "language",  "as",      "immutable", "stable",   "volatile",
                         "strict",  "called",    "returns", "security",  "external", "parallel",
                         "cost",    "rows",      "set",     "leakproof", "not",      "window",
                         "support", "transform", "return",  "begin"});
    });
}

char read_mode(SqlReader& reader, char otherwise) {
    if (reader.take({"inout"}) || reader.take({"in", "out"})) return 'b';
    if (reader.take({"variadic"})) return 'v';
    return reader.take({"out"}) ? 'o' : reader.take({"in"}) ? 'i' : otherwise;
}

Result<Parameter> read_parameter(SqlReader& reader) {
    Parameter parameter{.mode = read_mode(reader, 'i')};
    SqlReader ahead = reader;
    const auto name = schema::take_identifier(ahead);
    // The first word is a name unless the second continues a type, as in `double precision`.
    const SqlToken second = ahead.peek();
    if (name && (second.kind == SqlToken::Kind::kWord || second.kind == SqlToken::Kind::kName) &&
        !is_among(second, {"default", "precision", "varying", "with", "without", "array"})) {
        parameter.name = *name;
        reader = ahead;
        parameter.mode = read_mode(reader, parameter.mode);
    }
    DLOG_TRY_ASSIGN(parameter.type, read_type(reader));
    if (reader.take({"default"}) || reader.take_sign('=')) {
        DLOG_TRY_ASSIGN(parameter.default_value, read_fragment(reader));
    }
    return parameter;
}

Result<void> read_result(SqlReader& reader, Routine& routine) {
    if (reader.take({"table"})) {
        DLOG_TRY_ASSIGN(auto columns, read_parameters(reader));
        if (columns.empty() || !routine.outputs().empty())
            return invalid("a TABLE function needs columns, and cannot have OUT arguments");
        for (Parameter& column : columns)
            routine.parameters.push_back({column.name, column.type, 't'});
        routine.returns_set = true;
        return {};
    }
    routine.returns_set = reader.take({"setof"});
    // Only the stored form has this keyword. In a statement, the name alone may mean a table.
    if (reader.take({"rowtype"})) {
        routine.result_table = schema::take_identifier(reader).value_or("");
        return {};
    }
    DLOG_TRY_ASSIGN(routine.result, read_type(reader));
    return {};
}

Result<void> read_option(SqlReader& reader, Options& options) {
    const std::string word = reader.peek().value();
    reader.take({"external"});
    if (reader.take({"immutable"}) || reader.take({"stable"}) || reader.take({"volatile"})) {
        options.volatility = word[0];
    } else if (reader.take({"strict"}) || reader.take({"returns", "null", "on", "null", "input"}) ||
               reader.take({"called", "on", "null", "input"})) {
        options.is_strict = word != "called";
    } else if (reader.take({"leakproof"}) || reader.take({"not", "leakproof"})) {
        options.is_leakproof = word != "not";
    } else if (reader.take({"parallel"})) {
        if (!is_among(reader.peek(), {"safe", "restricted", "unsafe"})) return syntax_error(reader);
        options.parallel = reader.peek().value()[0];
        reader.skip();
    } else if (reader.take({"cost"}) || reader.take({"rows"})) {
        if (!schema::take_integer(reader)) return syntax_error(reader);
        if (reader.take_sign('.')) reader.skip();
    } else if (reader.take({"security", "definer"})) {
        return unsupported("SECURITY DEFINER is", "A function has the privileges of its caller.");
    } else if (is_among(reader.peek(), {"set", "reset", "window", "support", "transform"})) {
        return unsupported("the function option " + std::string(reader.peek().text) + " is");
    } else if (!reader.take({"security", "invoker"})) {
        return syntax_error(reader);
    }
    return {};
}

/// Looks ahead, because the language is the reason to report even if other clauses precede it.
Result<void> check_language(SqlReader reader) {
    while (!reader.is_at_end() && !reader.peek().is_sign(';') && !reader.peek().is("return")) {
        if (reader.take({"language"})) {
            const std::string language = reader.peek().value();
            if (language == "sql" || language == "SQL") return {};
            return unsupported(
                language == "plpgsql" ? "PL/pgSQL is" : "the language \"" + language + "\" is",
                "Use LANGUAGE sql, or deploy WebAssembly with `dlog function deploy --sql`.");
        }
        if (!reader.peek().is_sign('('))
            reader.skip();
        else if (!schema::take_bracketed(reader))
            break;
    }
    return {};
}

Result<void> check_signature(const Routine& routine) {
    std::vector<Parameter> all = routine.parameters;
    all.push_back({.type = routine.result});
    for (const Parameter& each : all) {
        if (each.mode == 'v') return unsupported("VARIADIC is", "Pass an array.");
        if (is_among(SqlLexer(each.type).next(),
                     {"void", "trigger", "record", "anyelement", "anyarray", "anynonarray",
                      "anyenum", "anycompatible", "anycompatiblearray"}))
            return unsupported("functions with the type " + each.type + " are",
                               "Name a data type, or use RETURNS TABLE (...).");
    }
    std::set<std::string> names;
    bool has_default = false;
    for (const Parameter& input : routine.inputs()) {
        if (!input.name.empty() && !names.insert(input.name).second)
            return invalid("parameter name \"" + input.name + "\" used more than once");
        if (std::exchange(has_default, !input.default_value.empty()) && !has_default)
            return invalid(
                "input parameters after one with a default value must also have defaults");
    }
    if (routine.result.empty() && routine.result_table.empty() && routine.outputs().empty())
        return invalid("function result type must be specified");
    return {};
}

Result<void> check_body(const Routine& routine) {
    if (trim(routine.body).empty()) return invalid("no function body specified");
    const std::string query = routine.query();
    const auto statements = split_statements(query);
    const SqlToken first = statements.size() == 1 ? SqlLexer(statements[0]).next() : SqlToken();
    if (first.is_sign('(') || is_among(first, {"select", "with", "values", "table"})) return {};
    return unsupported("a function body other than one query is",
                       "A function cannot write. Run such statements in a transaction.");
}

std::string parameters_text(const std::vector<Parameter>& parameters) {
    return '(' +
           joined(
               parameters, ", ",
               [](const Parameter& each) {
                   std::string text = each.mode == 'o' ? "OUT " : each.mode == 'b' ? "INOUT " : "";
                   if (!each.name.empty()) text += in_quotes(each.name, '"') + ' ';
                   text += each.type;
                   return each.default_value.empty() ? text
                                                     : text + " DEFAULT " + each.default_value;
               }) +
           ')';
}

std::vector<Parameter> with_modes(const std::vector<Parameter>& all, std::string_view modes) {
    std::vector<Parameter> found;
    std::ranges::copy_if(all, std::back_inserter(found),
                         [&](const Parameter& each) { return modes.contains(each.mode); });
    return found;
}

std::string routine_text(const Routine& routine) {
    std::string text = parameters_text(with_modes(routine.parameters, "iob"));
    const std::string returns = routine.returns_set ? " RETURNS SETOF " : " RETURNS ";
    if (const auto columns = with_modes(routine.parameters, "t"); !columns.empty())
        text += " RETURNS TABLE " + parameters_text(columns);
    else if (!routine.result_table.empty())
        text += returns + "ROWTYPE " + in_quotes(routine.result_table, '"');
    else
        text += returns + (routine.result.empty() ? "record" : routine.result);
    text += " LANGUAGE sql" + options_of(routine);
    if (!routine.comment.empty()) text += " COMMENT " + in_quotes(routine.comment, '\'');
    return text + (routine.is_standard ? " RETURN " + routine.body
                                       : " AS " + in_quotes(routine.body, '\''));
}

}  // namespace

void Routine::apply(const Options& options) {
    volatility = options.volatility.value_or(volatility);
    parallel = options.parallel.value_or(parallel);
    is_strict = options.is_strict.value_or(is_strict);
    is_leakproof = options.is_leakproof.value_or(is_leakproof);
}

std::vector<Parameter> Routine::inputs() const {
    return with_modes(parameters, "ib");
}

std::vector<Parameter> Routine::outputs() const {
    return with_modes(parameters, "obt");
}

Result<std::vector<Parameter>> read_parameters(SqlReader& reader) {
    std::vector<Parameter> parameters;
    if (!reader.take_sign('(')) return syntax_error(reader);
    while (!reader.take_sign(')')) {
        if (!parameters.empty() && !reader.take_sign(',')) return syntax_error(reader);
        if (parameters.size() == kParametersMax)
            return fail(sqlstate::kProgramLimitExceeded,
                        "functions cannot have more than 100 arguments");
        DLOG_TRY_ASSIGN(parameters.emplace_back(), read_parameter(reader));
    }
    return parameters;
}

Result<Options> read_options(SqlReader& reader) {
    Options options;
    do DLOG_TRY(read_option(reader, options));
    while (!reader.take({"restrict"}) && !reader.is_at_end() && !reader.peek().is_sign(';'));
    return options;
}

Result<Routine> read_routine(SqlReader& reader) {
    DLOG_TRY(check_language(reader));
    Routine routine;
    DLOG_TRY_ASSIGN(routine.parameters, read_parameters(reader));
    Options options;
    while (!reader.is_at_end() && !reader.peek().is_sign(';') && !routine.is_standard) {
        if (!routine.body.empty() && is_among(reader.peek(), {"as", "return"}))
            return invalid("duplicate function body specified");
        if (reader.take({"language"})) {
            reader.skip();
        } else if (reader.take({"as"})) {
            const auto body = schema::take_string(reader);
            if (!body) return syntax_error(reader);
            routine.body = *body;
        } else if (reader.take({"return"})) {
            routine.is_standard = true;
            DLOG_TRY_ASSIGN(routine.body, read_fragment(reader));
        } else if (reader.take({"begin", "atomic"})) {
            return unsupported("BEGIN ATOMIC is",
                               "Write AS $$ SELECT ... $$, or RETURN expression.");
        } else if (reader.take({"comment"})) {
            routine.comment = schema::take_string(reader).value_or("");
        } else if (!SqlReader(reader).take({"returns", "null"}) && reader.take({"returns"})) {
            DLOG_TRY(read_result(reader, routine));
        } else {
            DLOG_TRY(read_option(reader, options));
        }
    }
    routine.apply(options);
    if (!routine.outputs().empty()) routine.result = routine.result_table = "";
    DLOG_TRY(check_body(routine));
    DLOG_TRY(check_signature(routine));
    return routine;
}

Result<std::vector<Routine>> parse_overloads(std::string_view definition) {
    std::vector<Routine> overloads;
    std::set<std::size_t> counts;
    SqlReader reader(definition);
    do {
        DLOG_TRY_ASSIGN(overloads.emplace_back(), read_routine(reader));
        const Routine& added = overloads.back();
        const auto inputs = added.inputs();
        const auto required =
            static_cast<std::size_t>(std::ranges::count(inputs, "", &Parameter::default_value));
        for (std::size_t count = required; count <= inputs.size(); ++count)
            if (!counts.insert(count).second)
                return unsupported("overloads that accept the same number of arguments are",
                                   "Give the functions different names.");
        if (added.returns_set != overloads[0].returns_set ||
            added.returns_row() != overloads[0].returns_row())
            return unsupported("overloads that differ in whether they return a set or a row are",
                               "Give the functions different names.");
    } while (reader.take_sign(';'));
    if (!reader.is_at_end()) return syntax_error(reader);
    return overloads;
}

std::string options_of(const Routine& routine) {
    std::string text;
    if (routine.volatility != 'v') text += routine.volatility == 'i' ? " IMMUTABLE" : " STABLE";
    if (routine.parallel != 'u')
        text += routine.parallel == 's' ? " PARALLEL SAFE" : " PARALLEL RESTRICTED";
    if (routine.is_strict) text += " STRICT";
    return routine.is_leakproof ? text + " LEAKPROOF" : text;
}

std::string setting_of(const std::vector<Routine>& overloads) {
    return "function " + joined(overloads, ";\n", routine_text);
}

}  // namespace dlog::routines
