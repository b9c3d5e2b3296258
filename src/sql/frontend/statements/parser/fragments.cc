#include "statements/parser/fragments.h"

#include <algorithm>
#include <utility>

#include "base/joined.h"
#include "base/trim.h"
#include "schema/sql_parts.h"
#include "statements/parser/grammar.h"

namespace dlog::parser {
namespace {

bool take_modifiers(SqlReader& reader, std::vector<std::int64_t>& modifiers) {
    do {
        const auto number = schema::take_integer(reader);
        if (!number || modifiers.size() == 2) return false;
        modifiers.push_back(*number);
    } while (reader.take_sign(','));
    return reader.take_sign(')');
}

/// Reads one qualifier, word, list of modifiers or dimension. Returns false for anything else.
bool take_type_part(SqlReader& reader, TypeName& type) {
    const bool is_quoted = reader.peek().kind == SqlToken::Kind::kName;
    if (!type.name.empty()) {
        if (reader.take_sign('(')) return take_modifiers(reader, type.modifiers);
        const bool has_keyword = reader.take({"array"});
        if (const bool has_bracket = reader.take_sign('['); has_bracket || has_keyword) {
            ++type.dimensions;
            if (has_bracket) (void)schema::take_integer(reader);
            return !has_bracket || reader.take_sign(']');
        }
        if (reader.take_sign('.')) {
            type.schema += (type.schema.empty() ? "" : ".") + std::exchange(type.name, "");
            return true;
        }
        if (is_quoted || type.is_quoted) return false;
        type.name += ' ';
    }
    const auto word = schema::take_identifier(reader);
    type.name += word.value_or("");
    type.is_quoted = is_quoted;
    return word.has_value();
}

/// Whether the next token starts an index key's order, collation or operator class.
bool ends_key_expression(const SqlReader& reader) {
    const SqlToken& token = reader.peek();
    SqlReader ahead = reader;
    return token.is("asc") || token.is("desc") || token.is("nulls") || token.is("collate") ||
           (ahead.take({"pg_catalog"}) && ahead.take_sign('.') &&
            ahead.peek().value().ends_with("_ops")) ||
           (token.kind != SqlToken::Kind::kString && token.value().ends_with("_ops"));
}

}  // namespace

contract::Result<std::string> parse_relation(std::string_view text) {
    Tokens tokens(text);
    std::string name = tokens.unbound_name();
    if (!tokens.error()) return name;
    contract::Error error = tokens.error().value();
    error.position = 0;  // The text is no statement.
    return std::unexpected(std::move(error));
}

bool TypeName::may_be_stored() const {
    const bool is_public = schema.empty() || schema == "public" || schema == "main" ||
                           schema == "dlog" || schema == "dlog.public" || schema == "dlog.main";
    return is_public && modifiers.empty() && (is_quoted || !name.contains(' '));
}

std::string TypeName::brackets() const {
    std::string text;
    for (std::size_t i = 0; i < dimensions; ++i) text += "[]";
    return text;
}

std::optional<TypeName> parse_type_name(std::string_view text) {
    TypeName type;
    for (SqlReader reader(text); !reader.is_at_end();)
        if (!take_type_part(reader, type)) return std::nullopt;
    return type.name.empty() ? std::nullopt : std::optional(std::move(type));
}

std::vector<std::string> type_names_in(std::string_view type) {
    std::vector<std::string> names;
    // A type is first, or follows a field's name. Later words, as in WITH TIME ZONE, are no names.
    int candidates = 1;
    for (SqlReader reader(type); !reader.is_at_end(); reader.skip()) {
        if (reader.peek().is_sign('(') || reader.peek().is_sign(',')) candidates = 3;
        if (candidates-- <= 0) continue;
        SqlReader rest = reader;
        auto name = schema::take_relation(rest);
        // A word follows the name of a STRUCT's field, unlike that of a type.
        const auto is_next = [&](char sign) { return rest.peek().is_sign(sign); };
        if (name && (rest.is_at_end() || rest.peek().is("array") ||
                     std::ranges::any_of(std::string_view(",)["), is_next)))
            names.push_back(*std::move(name));
    }
    return names;
}

bool has_constraint(std::string_view type) {
    int depth = 0;
    for (SqlReader reader(type); !reader.is_at_end(); reader.skip()) {
        const SqlToken& token = reader.peek();
        depth += static_cast<int>(token.is_sign('(')) - static_cast<int>(token.is_sign(')'));
        if (depth == 0 && (is_at_constraint(reader) || token.is("references"))) return true;
    }
    return false;
}

IndexKey parse_index_key(std::string_view text) {
    Tokens tokens(text);
    IndexKey key{.expression = schema::take_until(tokens, ends_key_expression)};
    const std::size_t begin = tokens.offset();
    std::size_t end = begin;
    for (;; tokens.skip()) {
        end = tokens.offset();
        SqlReader order = tokens.ahead();
        schema::read_index_order(order, key.column);
        if (order.is_at_end()) break;
    }
    key.operators = trim(text.substr(begin, end - begin));

    SqlReader expression(key.expression);
    key.is_quoted = expression.peek().kind == SqlToken::Kind::kName;
    if (SqlReader column = expression; const auto name = column.take_name())
        if (column.is_at_end()) key.column.name = *name;
    do key.function = schema::take_identifier(expression).value_or("");
    while (expression.take_sign('.'));
    if (!expression.peek().is_sign('(')) key.function.clear();
    return key;
}

std::string_view without_parentheses(std::string_view text) {
    SqlReader reader(text);
    const auto inner = schema::take_bracketed(reader);
    return trim(inner && reader.is_at_end() ? *inner : text);
}

bool is_operand(std::string_view text) {
    SqlReader reader(text);
    if (reader.is_at_end() || reader.peek().kind == SqlToken::Kind::kSign ||
        reader.peek().is("not"))
        return false;
    reader.skip();
    (void)schema::take_bracketed(reader);
    return reader.is_at_end();
}

std::optional<std::string> constant_in(std::string_view text) {
    using enum SqlToken::Kind;
    SqlReader reader(without_parentheses(text));
    const bool is_cast = reader.take({"cast"}) && reader.take_sign('(');
    std::optional<std::string> value = schema::take_string(reader);
    if (!value) {
        const bool is_negative = reader.take_sign('-');
        const std::string word = reader.peek().value();
        const bool is_number = !word.empty() && word.find_first_not_of("0123456789.") == word.npos;
        if (reader.peek().kind != kWord ||
            !(is_number || (!is_negative && (word == "true" || word == "false"))))
            return std::nullopt;
        value = (is_negative ? "-" : "") + word;
        reader.skip();
    }
    if (reader.is_at_end()) return value;
    if (is_cast ? !reader.take({"as"}) : !(reader.take_sign(':') && reader.take_sign(':')))
        return std::nullopt;
    // Only a type name may follow the cast.
    for (; !reader.is_at_end(); reader.skip())
        if (const SqlToken& token = reader.peek();
            token.kind == kString ||
            (token.kind == kSign && !std::string_view("(),[]").contains(token.text[0])))
            return std::nullopt;
    return value;
}

std::optional<std::string_view> arguments_of(std::string_view text, std::string_view function) {
    SqlReader reader(text);
    const auto arguments = reader.take({function}) ? schema::take_bracketed(reader) : std::nullopt;
    return reader.is_at_end() ? arguments : std::nullopt;
}

std::string_view without_cast_to(std::string_view text, std::string_view type) {
    SqlReader reader(text);
    const SqlToken literal = reader.peek();
    reader.skip();
    const bool is_cast = literal.kind == SqlToken::Kind::kString && reader.take_sign(':') &&
                         reader.take_sign(':') && schema::take_relation(reader) == type;
    while (reader.take_sign('[')) reader.take_sign(']');
    return is_cast && reader.is_at_end() ? literal.text : text;
}

std::vector<std::string> operand_names_in(std::string_view text) {
    std::vector<std::string> names;
    for (SqlReader reader(text); !reader.is_at_end();) {
        auto name = schema::take_identifier(reader);
        if (!name)
            reader.skip();
        else if (!reader.peek().is_sign('('))
            names.push_back(*std::move(name));
    }
    return names;
}

std::string with_tokens_replaced(std::string_view text, const std::set<std::size_t>& numbers,
                                 std::string_view replacement) {
    std::string replaced;
    std::size_t copied = 0;
    Tokens tokens(text);
    for (std::size_t number = 0; !tokens.is_at_end(); tokens.skip(), ++number) {
        if (!numbers.contains(number)) continue;
        replaced.append(text.substr(copied, tokens.offset() - copied)).append(replacement);
        copied = tokens.offset() + tokens.peek().text.size();
    }
    return replaced.append(text.substr(copied));
}

bool begins_query(std::string_view text) {
    Tokens tokens(text);
    return tokens.take_any({"select", "with", "values", "from", "table"}) || tokens.take_sign('(');
}

std::optional<SelectAll> parse_select_all(std::string_view query) {
    Tokens tokens(query);
    if (!tokens.take({"select"}) || !tokens.take_sign('*') || !tokens.take({"from"}))
        return std::nullopt;
    const std::string_view from = Tokens(tokens).rest();
    auto table = schema::take_relation(tokens);
    if (!table) return std::nullopt;
    return SelectAll{*std::move(table), from, tokens.is_at_end()};
}

std::optional<std::string> insert_alias(std::string_view statement) {
    SqlReader reader(statement);
    while (!reader.is_at_end() && !reader.take({"insert", "into"})) reader.skip();
    do {
        reader.skip();
    } while (reader.take_sign('.'));
    return reader.take({"as"}) ? reader.take_name() : std::nullopt;
}

std::string with_definitions(const std::vector<std::string>& definitions,
                             std::string_view statement) {
    if (definitions.empty()) return std::string(statement);
    Tokens tokens(statement);
    const bool has_own = tokens.take({"with"});
    std::string text = has_own && tokens.take({"recursive"}) ? "WITH RECURSIVE " : "WITH ";
    return text.append(joined(definitions))
        .append(has_own ? ", " : " ")
        .append(statement.substr(tokens.offset()));
}

}  // namespace dlog::parser
