#include "backend/catalog_names.h"

#include <algorithm>

#include "base/ascii.h"

namespace dlog::backend {

namespace {

bool is_name(const SqlToken& token, std::string_view name) {
    return token.is(name) || (token.kind == SqlToken::Kind::kName && token.value() == name);
}

/// The engine sorts strings only in byte order.
bool leave_out_collation(Rewriter& words) {
    const std::string value = words.at(1).value();
    return (value == "default" || value == "C" || value == "c") && words.replace(2, "");
}

/// The engine reserves AT for `AT TIME ZONE` and `AT (VERSION => 7)`. Elsewhere it is a common
/// identifier. It is quoted here because it may be stored in a CHECK or a materialized view.
bool quote_at(Rewriter& words) {
    const bool is_zone = words.at(1).is("time") && words.at(2).is("zone");
    const bool is_past = words.at(1).is_sign('(') && words.at(3).is_sign('=');
    return !is_zone && !is_past && !words.at(1).is("local") && words.replace(1, "\"at\"");
}

}  // namespace

std::string without_catalog_schema(std::string_view text) {
    constexpr std::string_view kSchema = "pg_catalog";
    if (std::ranges::search(text, kSchema, {}, [](char c) { return lower_ascii(c); }).empty())
        return std::string(text);
    return Rewriter(text).rewrite([&](Rewriter& words) {
        if (is_name(words.at(0), kSchema) && words.at(1).is_sign('.')) return words.replace(2, "");
        const bool has_database = words.at(1).is_sign('.') && is_name(words.at(0), "dlog") &&
                                  is_name(words.at(2), kSchema) && words.at(3).is_sign('.');
        return has_database && words.replace(4, "");
    });
}

bool rewrite_name(Rewriter& words) {
    const SqlToken& token = words.at(0);
    if (token.is("collate")) return leave_out_collation(words);
    if (token.is("at")) return quote_at(words);
    // The engine's parser does not accept `public.t.*`.
    return words.at(4).is_sign('*') && words.at(3).is_sign('.') && words.at(1).is_sign('.') &&
           (is_name(token, "public") || is_name(token, "information_schema")) &&
           words.replace(2, "");
}

}  // namespace dlog::backend
