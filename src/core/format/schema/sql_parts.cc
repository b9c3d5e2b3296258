#include "schema/sql_parts.h"

#include "base/ascii.h"
#include "base/joined.h"
#include "base/parse_number.h"
#include "base/sql_literal.h"
#include "schema/names.h"

namespace dlog::schema {

namespace {

const char* end_of(const SqlToken& token) {
    return token.text.data() + token.text.size();
}

int depth_change(const SqlToken& token) {
    if (token.is_sign('(') || token.is_sign('[') || token.is_sign('{')) return 1;
    return token.is_sign(')') || token.is_sign(']') || token.is_sign('}') ? -1 : 0;
}

}  // namespace

std::optional<std::string> take_identifier(SqlReader& reader) {
    const bool is_word = reader.peek().kind == SqlToken::Kind::kWord;
    const auto name = reader.take_name();
    return name && is_word ? lower_ascii(*name) : name;
}

std::optional<std::string> take_relation(SqlReader& reader) {
    SqlReader ahead = reader;
    auto name = take_identifier(ahead);
    if (name == "dlog" && ahead.take_sign('.')) name = take_identifier(ahead);
    if ((name == "public" || name == "main") && ahead.take_sign('.')) name = take_identifier(ahead);
    if (name) reader = ahead;
    return name;
}

std::vector<std::string> take_dotted_names(SqlReader& reader, std::size_t kept_count) {
    std::vector<std::string> names;
    do {
        auto name = take_identifier(reader);
        if (!name) return {};
        names.push_back(*std::move(name));
    } while (reader.take_sign('.'));
    for (const std::string_view qualifier : {"dlog", "public", "main"})
        if (names.size() > kept_count && names[0] == qualifier) names.erase(names.begin());
    return names;
}

std::optional<std::vector<std::string>> take_identifiers(SqlReader& reader) {
    SqlReader ahead = reader;
    if (!ahead.take_sign('(')) return std::nullopt;
    std::vector<std::string> names;
    do {
        auto name = take_identifier(ahead);
        if (!name) return std::nullopt;
        names.push_back(*std::move(name));
    } while (ahead.take_sign(','));
    if (!ahead.take_sign(')')) return std::nullopt;
    reader = ahead;
    return names;
}

std::optional<std::int64_t> take_integer(SqlReader& reader) {
    SqlReader ahead = reader;
    std::string text = !ahead.take_sign('+') && ahead.take_sign('-') ? "-" : "";
    text += ahead.peek().text;
    const auto number = parse_as<std::int64_t>(text);
    if (!number) return std::nullopt;
    ahead.skip();
    reader = ahead;
    return number;
}

std::optional<std::string> take_string(SqlReader& reader) {
    const SqlToken token = reader.peek();
    if (token.kind != SqlToken::Kind::kString) return std::nullopt;
    auto value = decode_literal(token.text);
    if (value) reader.skip();
    return value;
}

std::optional<std::string_view> take_bracketed(SqlReader& reader) {
    SqlReader ahead = reader;
    if (!ahead.take_sign('(')) return std::nullopt;
    // End at the last token: a trailing comment would swallow any SQL appended to the text.
    const char* const start = ahead.peek().text.data();
    const char* end = start;
    for (int depth = 0; !ahead.is_at_end(); ahead.skip()) {
        depth += depth_change(ahead.peek());
        if (depth < 0) break;
        end = end_of(ahead.peek());
    }
    if (!ahead.take_sign(')')) return std::nullopt;
    reader = ahead;
    return std::string_view(start, end);
}

std::string_view take_until(SqlReader& reader, bool (*is_last)(const SqlReader&)) {
    SqlReader ahead = reader;
    const char* const start = ahead.peek().text.data();
    const char* end = start;
    int depth = 0;
    for (; !ahead.is_at_end(); ahead.skip()) {
        const SqlToken& token = ahead.peek();
        const bool is_sign = token.is_sign(',') || token.is_sign(';') || depth_change(token) < 0;
        if (depth == 0 && (is_sign || (end != start && is_last != nullptr && is_last(ahead))))
            break;
        depth += depth_change(token);
        end = end_of(token);
    }
    if (depth != 0) return {};
    reader = ahead;
    return {start, end};
}

std::string identifiers_text(const std::vector<std::string>& names) {
    return joined(names, ", ", quoted_name);
}

}  // namespace dlog::schema
