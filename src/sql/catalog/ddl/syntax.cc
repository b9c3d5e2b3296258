#include "ddl/syntax.h"

#include <utility>

#include "base/ascii.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "schema/sql_parts.h"

namespace dlog::ddl {

namespace {

/// PostgreSQL truncates generated names to this length.
constexpr std::size_t kNameBytesMax = 63;

/// Removes the last UTF-8 character.
void shorten(std::string& text) {
    while (text.size() > 1 && (text.back() & 0xC0) == 0x80) text.pop_back();
    text.pop_back();
}

bool is_name(const SqlToken& token, std::string_view name) {
    const bool is_any = token.kind == SqlToken::Kind::kWord || token.kind == SqlToken::Kind::kName;
    return is_any && equal_ignoring_case(token.value(), name);
}

}  // namespace

Failure reject(std::string message, std::string hint) {
    return fail(sqlstate::kFeatureNotSupported, std::move(message), std::move(hint));
}

Failure syntax_error(const SqlReader& reader) {
    constexpr std::size_t kShownMax = 100;
    if (reader.is_at_end()) return fail(sqlstate::kSyntaxError, "syntax error at end of input");
    std::string token(reader.peek().text);
    if (token.size() > kShownMax) {
        token.resize(kShownMax);
        shorten(token);
    }
    return fail(sqlstate::kSyntaxError, "syntax error at or near \"" + token + '"');
}

Done expect_end(SqlReader& reader) {
    while (reader.take_sign(';')) {
    }
    if (!reader.is_at_end()) return syntax_error(reader);
    return {};
}

Result<std::string> read_name(SqlReader& reader) {
    auto name = schema::take_identifier(reader);
    if (!name) return syntax_error(reader);
    return *std::move(name);
}

Result<std::string> read_relation(SqlReader& reader) {
    auto name = schema::take_relation(reader);
    if ((name == "pg_temp" || name == "temp") && reader.take_sign('.'))
        name = schema::take_relation(reader);
    if (!name) return syntax_error(reader);
    if (reader.peek().is_sign('.'))
        return fail(sqlstate::kInvalidSchemaName, "schema " + quoted(*name) + " does not exist");
    return *std::move(name);
}

Result<std::vector<std::string>> read_relations(SqlReader& reader) {
    std::vector<std::string> names;
    do {
        reader.take({"only"});
        DLOG_TRY_ASSIGN(names.emplace_back(), read_relation(reader));
    } while (reader.take_sign(','));
    return names;
}

bool take_cascade(SqlReader& reader) {
    return !reader.take({"restrict"}) && reader.take({"cascade"});
}

std::string quoted(std::string_view name) {
    return in_quotes(name, '"');
}

std::string choose_name(std::string table, const std::vector<std::string>& columns,
                        std::string_view ending,
                        const std::function<bool(const std::string&)>& is_taken) {
    std::string middle;
    for (const std::string& column : columns) middle += '_' + (column.empty() ? "expr" : column);
    for (int number = 0;; ++number) {
        const std::string end =
            '_' + std::string(ending) + (number == 0 ? "" : std::to_string(number));
        while (table.size() + middle.size() + end.size() > kNameBytesMax)
            shorten(table.size() >= middle.size() ? table : middle);
        std::string name = table + middle + end;
        if (!is_taken(name)) return name;
    }
}

bool mentions(std::string_view sql, std::string_view name) {
    for (SqlReader reader(sql); !reader.is_at_end(); reader.skip())
        if (is_name(reader.peek(), name)) return true;
    return false;
}

}  // namespace dlog::ddl
