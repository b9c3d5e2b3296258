#include "ddl/syntax.h"

#include <utility>

#include "base/quotes.h"
#include "base/sqlstate.h"

namespace dlog::ddl {

namespace {

/// PostgreSQL truncates generated names to this length.
constexpr std::size_t kNameBytesMax = 63;

/// Removes the last UTF-8 character.
void shorten(std::string& text) {
    while (text.size() > 1 && (text.back() & 0xC0) == 0x80) text.pop_back();
    text.pop_back();
}

}  // namespace

Failure reject(std::string message, std::string hint) {
    return fail(sqlstate::kFeatureNotSupported, std::move(message), std::move(hint));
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

}  // namespace dlog::ddl
