#include "pgcatalog/definitions.h"

#include <algorithm>
#include <array>
#include <charconv>

#include "base/ascii.h"
#include "base/joined.h"
#include "base/quotes.h"
#include "base/sql_reader.h"
#include "base/trim.h"
#include "pgcatalog/object_names.h"
#include "schema/names.h"
#include "schema/sql_parts.h"

namespace dlog::pgcatalog {
namespace {

using TokenKind = SqlToken::Kind;

/// Strips parentheses that enclose the whole text.
std::string_view unbracketed(std::string_view text) {
    SqlReader reader(text);
    const auto inner = schema::take_bracketed(reader);
    return trim(inner && reader.is_at_end() ? *inner : text);
}

/// Consumes a keyword, identifier, string literal or function call.
bool take_operand(SqlReader& reader) {
    if (reader.is_at_end() || reader.peek().kind == TokenKind::kSign || reader.peek().is("not"))
        return false;
    reader.skip();
    (void)schema::take_bracketed(reader);
    return true;
}

/// The text of a constant, with or without a cast: `5`, `'5'::int`, `CAST('5' AS INTEGER)`.
std::optional<std::string> constant_in(std::string_view text) {
    SqlReader reader(unbracketed(text));
    const bool is_cast = reader.take({"cast"}) && reader.take_sign('(');
    std::optional<std::string> value = schema::take_string(reader);
    if (!value) {
        const bool is_negative = reader.take_sign('-');
        const std::string word = reader.peek().value();
        const bool is_number = !word.empty() && word.find_first_not_of("0123456789.") == word.npos;
        if (reader.peek().kind != TokenKind::kWord ||
            !(is_number || (!is_negative && (word == "true" || word == "false"))))
            return std::nullopt;
        value = (is_negative ? "-" : "") + word;
        reader.skip();
    }
    if (reader.is_at_end()) return value;
    if (is_cast ? !reader.take({"as"}) : !(reader.take_sign(':') && reader.take_sign(':')))
        return std::nullopt;
    // Nothing but the name of a type may follow.
    for (; !reader.is_at_end(); reader.skip())
        if (reader.peek().kind == TokenKind::kString ||
            (reader.peek().kind == TokenKind::kSign &&
             !std::string_view("(),[]").contains(reader.peek().text[0])))
            return std::nullopt;
    return value;
}

std::string number_text(const std::string& value) {
    std::int32_t small = 0;
    const bool is_integer = !value.contains('.');
    const bool is_small =
        std::from_chars(value.data(), value.data() + value.size(), small).ec == std::errc();
    if (!value.starts_with('-') && (is_small || !is_integer)) return value;
    return in_quotes(value, '\'') + (!is_integer ? "::numeric"
                                     : is_small  ? "::integer"
                                                 : "::bigint");
}

std::string constant_text(const std::string& value, Type type) {
    if (type.oid == kBool) {
        constexpr std::array<std::string_view, 6> kTrue = {"true", "t", "yes", "y", "on", "1"};
        return std::ranges::count(kTrue, lower_ascii(value)) > 0 ? "true" : "false";
    }
    const bool is_number = !value.empty() && value.find_first_not_of("-0123456789.") == value.npos;
    if (is_number && (type.oid == kNumeric || !numeric_precision(type).is_null()))
        return number_text(value);
    return in_quotes(value, '\'') + "::" + type_name(type.oid, -1).value_or("text");
}

/// The name in `nextval('name')`, whatever casts it has.
std::optional<std::string> sequence_called(std::string_view text) {
    SqlReader reader(text);
    if (!reader.take({"nextval"})) return std::nullopt;
    const auto argument = schema::take_bracketed(reader);
    return argument && reader.is_at_end() ? constant_in(*argument) : std::nullopt;
}

/// Parses an index key's trailing sort options. Returns false if anything else follows.
bool take_order(SqlReader reader, IndexKey& key) {
    key.is_descending = !reader.take({"asc"}) && reader.take({"desc"});
    key.has_nulls_first =
        reader.take({"nulls", "first"}) || (!reader.take({"nulls", "last"}) && key.is_descending);
    return reader.is_at_end();
}

std::string key_text(const IndexKey& key) {
    std::string text = key.text + (key.operators.empty() ? "" : " ") + key.operators;
    if (key.is_descending) text += " DESC";
    if (key.has_nulls_first != key.is_descending)
        text += key.has_nulls_first ? " NULLS FIRST" : " NULLS LAST";
    return text;
}

}  // namespace

std::string default_text(std::string_view written, Type type) {
    if (written.empty()) return {};
    const std::string_view text = unbracketed(written);
    const std::string lower = lower_ascii(text);
    if (lower == "null" || lower.starts_with("null::") || lower.starts_with("cast(null "))
        return {};
    if (const auto value = constant_in(text)) return constant_text(*value, type);
    if (const auto sequence = sequence_called(text)) {
        const std::string_view name = *sequence;
        return "nextval(" + in_quotes(name.substr(name.starts_with("public.") ? 7 : 0), '\'') +
               "::regclass)";
    }
    constexpr std::array<std::string_view, 7> kWords = {
        "current_timestamp", "current_date", "current_time", "localtimestamp",
        "localtime",         "current_user", "session_user"};
    if (std::ranges::count(kWords, lower.substr(0, lower.find('('))) > 0 && !lower.contains(' '))
        return upper_ascii(text);
    return lower.ends_with("()") && !lower.contains('\'') ? expression_text(lower)
                                                          : expression_text(text);
}

std::optional<std::string> sequence_in_default(std::string_view text) {
    return text.starts_with("nextval('") ? sequence_called(text) : std::nullopt;
}

IndexKey read_index_key(const Relation& table, std::string_view text) {
    IndexKey key;
    SqlReader reader(text);
    if (!schema::take_bracketed(reader)) (void)take_operand(reader);
    const char* const end = reader.peek().text.data();
    key.text = trim({text.data(), end});
    SqlReader name(key.text);
    if (const auto column = schema::take_identifier(name); column && name.is_at_end())
        key.column = table.column_number(*column);
    if (key.column != 0) key.text = schema::quoted_name(table.column(key.column)->name);
    while (!take_order(reader, key)) reader.skip();
    key.operators = trim({end, reader.peek().text.data()});
    return key;
}

std::string expression_text(std::string_view expression, bool is_pretty) {
    const std::string inner(unbracketed(expression));
    SqlReader reader(inner);
    return is_pretty || (take_operand(reader) && reader.is_at_end()) ? inner : '(' + inner + ')';
}

std::string index_text(const Viewer& viewer, const Relation& relation, bool is_pretty) {
    const Index& index = relation.index.value();
    const Relation& table = *viewer.catalog.relation(index.table);
    std::string text = index.is_unique ? "CREATE UNIQUE INDEX " : "CREATE INDEX ";
    text += schema::quoted_name(relation.name) + " ON " +
            (is_pretty ? relation_name(viewer, table) : qualified_name(viewer.catalog, table)) +
            " USING " + schema::quoted_name(index.method);
    if (!index.label.empty()) text += ' ' + schema::quoted_name(index.label);
    text += " (" + joined(index.keys, ", ", key_text) + ')';
    if (index.has_equal_nulls) text += " NULLS NOT DISTINCT";
    const auto option_text = [](std::string_view option) {
        const std::size_t equals = option.find('=');
        return schema::quoted_name(option.substr(0, equals)) + '=' +
               in_quotes(option.substr(equals + 1), '\'');
    };
    if (!relation.options.empty())
        text += " WITH (" + joined(relation.options, ", ", option_text) + ')';
    if (!index.condition.empty()) text += " WHERE " + expression_text(index.condition, is_pretty);
    return text;
}

std::string constraint_text(const Viewer& viewer, const Constraint& constraint, bool is_pretty) {
    schema::Constraint rule = constraint.rule;
    if (!rule.condition.empty())
        rule.condition = expression_text(
            viewer.catalog.unbind(rule.condition, !viewer.sees(kPublicSchema)), is_pretty);
    std::string text = schema::constraint_definition(rule);
    if (constraint.other_table == 0) return text;
    const std::string before =
        "FOREIGN KEY (" + schema::identifiers_text(rule.columns) + ") REFERENCES ";
    return text.replace(before.size(), schema::quoted_name(rule.table).size(),
                        relation_name(viewer, *viewer.catalog.relation(constraint.other_table)));
}

std::string view_text(const Viewer& viewer, const Relation& view) {
    const bool starts_with_public = !viewer.path.empty() && viewer.path.front() == kPublicSchema;
    const std::string_view query = starts_with_public ? view.query : view.qualified_query;
    return ' ' + std::string(trim(query, " \t\r\n;")) + ';';
}

}  // namespace dlog::pgcatalog
