#include "statements/parser/member_path.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/ascii.h"
#include "base/sql_reader.h"
#include "schema/indexes.h"
#include "statements/parser/fragments.h"

namespace dlog::parser {
namespace {

/// `read_path_term` is recursive, so the nesting depth is limited.
constexpr int kPathNestingMax = 16;

bool take_signs(SqlReader& reader, std::string_view signs) {
    SqlReader ahead = reader;
    if (!std::ranges::all_of(signs, [&](char sign) { return ahead.take_sign(sign); })) return false;
    reader = ahead;
    return true;
}

/// Parses the name of a signed integer type, and returns its width. Returns 0 for another token.
int read_integer_type(SqlReader& reader) {
    if (reader.take({"smallint"}) || reader.take({"int2"})) return 16;
    if (reader.take({"integer"}) || reader.take({"int"}) || reader.take({"int4"})) return 32;
    return reader.take({"bigint"}) || reader.take({"int8"}) ? 64 : 0;
}

/// Parses a string literal without a prefix, and an optional `::text`.
std::optional<std::string> read_text_literal(SqlReader& reader) {
    const SqlToken token = reader.peek();
    if (token.kind != SqlToken::Kind::kString || !token.text.starts_with('\'')) return std::nullopt;
    reader.skip();
    if (take_signs(reader, "::") && !reader.take({"text"})) return std::nullopt;
    return token.value();
}

/// Accepts an array literal of plain words, such as `{owner,email}`. A number could be an array
/// index, and other elements need the full array syntax.
bool add_path_keys(std::string_view literal, MemberPath& path) {
    if (!literal.starts_with('{') || !literal.ends_with('}') || literal.size() == 2) return false;
    const auto is_letter = [](char c) {
        return c == '_' || (lower_ascii(c) >= 'a' && lower_ascii(c) <= 'z');
    };
    for (const auto part : std::views::split(literal.substr(1, literal.size() - 2), ',')) {
        std::string_view key(part.begin(), part.end());
        while (key.starts_with(' ')) key.remove_prefix(1);
        if (key.empty() || !is_letter(key[0]) || equal_ignoring_case(key, "null") ||
            !std::ranges::all_of(key, [&](char c) { return is_letter(c) || is_digit(c); }))
            return false;
        path.keys.emplace_back(key);
    }
    return true;
}

bool read_path_steps(SqlReader& reader, MemberPath& path) {
    for (;;) {
        const bool is_list = take_signs(reader, "#>");
        if (!is_list && !take_signs(reader, "->")) return true;
        if (path.is_text) return false;
        path.is_text = reader.take_sign('>');
        const auto literal = read_text_literal(reader);
        if (!literal) return false;
        if (!is_list) {
            path.keys.push_back(*literal);
            continue;
        }
        take_signs(reader, "[]");
        if (!add_path_keys(*literal, path)) return false;
    }
}

bool read_path_cast(SqlReader& reader, MemberPath& path) {
    if (!path.is_text || path.integer_bits != 0) return false;
    path.integer_bits = read_integer_type(reader);
    return path.integer_bits != 0;
}

bool read_path_term(SqlReader& reader, MemberPath& path, int depth) {
    if (depth > kPathNestingMax) return false;
    if (reader.take({"cast"}))
        return reader.take_sign('(') && read_path_term(reader, path, depth + 1) &&
               reader.take({"as"}) && read_path_cast(reader, path) && reader.take_sign(')');
    if (reader.take_sign('(')) {
        if (!read_path_term(reader, path, depth + 1) || !reader.take_sign(')')) return false;
        return take_signs(reader, "::") ? read_path_cast(reader, path)
                                        : read_path_steps(reader, path);
    }
    auto name = reader.take_name();
    if (name && reader.take_sign('.')) path.qualifier = *std::exchange(name, reader.take_name());
    if (!name) return false;
    path.column = *std::move(name);
    return read_path_steps(reader, path);
}

}  // namespace

std::optional<MemberPath> parse_member_path(std::string_view text) {
    SqlReader reader(text);
    MemberPath path;
    if (!read_path_term(reader, path, 0) || !reader.is_at_end()) return std::nullopt;
    return path;
}

std::optional<MemberPath> indexed_member(const schema::Constraint& index) {
    const bool is_plain = index.method == schema::kBtreeIndex || index.method == schema::kHashIndex;
    if (index.kind != schema::ConstraintKind::kIndex || !is_plain || !index.condition.empty() ||
        index.keys.empty())
        return std::nullopt;
    const IndexKey key = parse_index_key(index.keys.front());
    auto path = parse_member_path(key.expression);
    return path && path->is_text && key.operators.empty() ? path : std::nullopt;
}

}  // namespace dlog::parser
