#include "answers/catalog_words.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

#include "base/ascii.h"

namespace dlog::answers {

namespace {

using Kind = SqlToken::Kind;
using Pair = std::pair<std::string_view, std::string_view>;

/// Functions that the engine has with another meaning. Those on the right are duck/pg_catalog.cc's.
constexpr std::array<Pair, 4> kFunctions = {{
    {"version", "pg_version"},
    {"current_schema", "pg_current_schema"},
    {"current_schemas", "pg_current_schemas"},
    {"generate_subscripts", "pg_subscripts"},
}};

/// Views of `information_schema` that have PostgreSQL's names of schemas and types.
constexpr std::array<Pair, 3> kInformation = {{
    {"tables", "information_tables"},
    {"columns", "information_columns"},
    {"schemata", "information_schemata"},
}};

/// Types whose values are numbers that stand for names, and what finds the number.
constexpr std::array<Pair, 5> kNumberedNames = {{
    {"regclass", "to_regclass"},
    {"regtype", "to_regtype"},
    {"regproc", "to_regproc"},
    {"regnamespace", ""},
    {"regrole", ""},
}};

template <class Table>
const Pair* find(const Table& table, const SqlToken& token) {
    const auto found =
        std::ranges::find_if(table, [&](const auto& row) { return token.is(row.first); });
    return found == table.end() ? nullptr : &*found;
}

bool is_name(const SqlToken& token, std::string_view name) {
    return token.is(name) || (token.kind == Kind::kName && token.value() == name);
}

/// 'events'::regclass, or CAST('events' AS REGCLASS)
bool look_up_name(Rewriter& words) {
    const bool is_cast = words.at(0).is("cast") && words.at(1).is_sign('(') &&
                         words.at(3).is("as") && words.at(5).is_sign(')');
    const SqlToken& name = words.at(is_cast ? 2 : 0);
    if (name.kind != Kind::kString) return false;
    if (!is_cast && !(words.at(1).is_sign(':') && words.at(2).is_sign(':'))) return false;
    const auto* const type = find(kNumberedNames, words.at(is_cast ? 4 : 3));
    if (type == nullptr || type->second.empty()) return false;
    return words.replace(is_cast ? 6 : 4,
                         std::string(type->second) + "(" + std::string(name.text) + ")");
}

/// The engine's texts have no order but that of their bytes.
bool leave_out_collation(Rewriter& words) {
    const std::string value = words.at(1).value();
    return (value == "default" || value == "C" || value == "c") && words.replace(2, "");
}

/// `pg_index.indoption` is a list here. In PostgreSQL it is a vector, which JDBC counts from 0
/// and SQLAlchemy reads as numbers with blanks between them.
bool read_index_options(Rewriter& words) {
    if (words.at(0).is("i_indoption") && words.at(1).is_sign('['))
        return words.replace(2, std::string(words.at(0).text) + "[1 + ");
    return words.at(2).is("indoption") && words.at(3).is_sign(',') &&
           words.at(6).is("reloptions") &&
           words.replace(3, "array_to_string(pg_index.indoption, ' ') AS indoption");
}

/// Grafana finds out which schemas the search path has, with an array as a table.
bool read_search_path(Rewriter& words) {
    if (!words.at(1).is("case") || !words.at(3).is("trim") || !words.at(5).is("s") ||
        !words.at(7).is("i"))
        return false;
    std::size_t end = 1;
    for (int depth = 0; depth >= 0 && words.at(end).kind != Kind::kEnd; ++end)
        depth += words.at(end).is_sign('(') ? 1 : words.at(end).is_sign(')') ? -1 : 0;
    return words.replace(end - 1, "SELECT 'public'");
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

bool say_name(Rewriter& words) {
    const SqlToken& token = words.at(0);
    if (look_up_name(words)) return true;
    if (token.kind != Kind::kWord) return false;
    if (token.is("information_schema") && words.at(1).is_sign('.')) {
        if (words.at(2).is("_pg_expandarray")) return words.replace(2, "");
        const auto* const view = find(kInformation, words.at(2));
        return view != nullptr && words.replace(3, view->second);
    }
    if (token.is("select")) return read_search_path(words);
    if (token.is("pg_index") || token.is("i_indoption")) return read_index_options(words);
    if (token.is("collate")) return leave_out_collation(words);
    if (const auto* const function = words.at(1).is_sign('(') ? find(kFunctions, token) : nullptr)
        return words.replace(1, function->second);
    // A number that is made a name: only as something to show.
    return find(kNumberedNames, token) != nullptr &&
           (words.before(1).is_sign(':') || words.before(1).is("as")) &&
           words.replace(1, "VARCHAR");
}

}  // namespace dlog::answers
