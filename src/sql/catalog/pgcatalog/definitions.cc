#include "pgcatalog/definitions.h"

#include <algorithm>
#include <array>
#include <charconv>

#include "base/ascii.h"
#include "base/joined.h"
#include "base/quotes.h"
#include "base/trim.h"
#include "pgcatalog/object_names.h"
#include "schema/names.h"
#include "schema/sql_parts.h"
#include "statements/parser/fragments.h"

namespace dlog::pgcatalog {
namespace {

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
    return parser::arguments_of(text, "nextval").and_then(parser::constant_in);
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
    const std::string_view text = parser::without_parentheses(written);
    const std::string lower = lower_ascii(text);
    if (lower == "null" || lower.starts_with("null::") || lower.starts_with("cast(null "))
        return {};
    if (const auto value = parser::constant_in(text)) return constant_text(*value, type);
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
    const parser::IndexKey parsed = parser::parse_index_key(text);
    const std::string& name = parsed.column.name;
    IndexKey key{.text = std::string(parsed.expression),
                 .operators = std::string(parsed.operators),
                 .is_descending = parsed.column.is_descending,
                 .has_nulls_first = parsed.column.has_nulls_first};
    if (!name.empty())
        key.column = table.column_number(parsed.is_quoted ? name : lower_ascii(name));
    if (key.column != 0) key.text = schema::quoted_name(table.column(key.column)->name);
    return key;
}

std::string expression_text(std::string_view expression, bool is_pretty) {
    const std::string inner(parser::without_parentheses(expression));
    return is_pretty || parser::is_operand(inner) ? inner : '(' + inner + ')';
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
