#include "translate/scopes/source_text.h"

#include <algorithm>
#include <array>
#include <optional>

#include "base/ascii.h"
#include "duck/sql_trees.h"
#include "duck/statement_walk.h"
#include "schema/sql_parts.h"
#include "statements/parser/placeholders.h"
#include "statements/parser/tokens.h"

namespace dlog::duck {

SourceText::SourceText(std::string_view text) : text_(text) {
    // For each open parenthesis, its place in `laterals_`.
    std::vector<std::optional<std::size_t>> open;
    SqlLexer lexer(text);
    for (SqlToken previous, token = lexer.next(); token.kind != SqlToken::Kind::kEnd;
         previous = std::exchange(token, lexer.next())) {
        if (token.kind == SqlToken::Kind::kName) quoted_.insert(token.value());
        if (token.kind == SqlToken::Kind::kWord && !is_digit(token.text[0]))
            words_.insert(token.text);
        if (token.is_sign('(')) {
            open.emplace_back();
            if (!previous.is("lateral")) continue;
            open.back() = laterals_.size();
            laterals_.push_back({offset_of(token.text.data()), text.size()});
        } else if (token.is_sign(')') && !open.empty()) {
            if (open.back()) laterals_[*open.back()].end = offset_of(token.text.data());
            open.pop_back();
        }
    }
}

std::size_t SourceText::offset_of(const char* place) const {
    return static_cast<std::size_t>(place - text_.data());
}

Identifier SourceText::identifier(const std::string& name) const {
    const bool is_word = words_.contains(name);
    if (quoted_.contains(name)) return {name, !is_word};
    return {is_word ? lower_ascii(name) : name, false};
}

std::vector<Identifier> SourceText::identifiers(const std::vector<std::string>& parts,
                                                duckdb::optional_idx at) const {
    std::vector<Identifier> found;
    for (const std::string& part : parts) found.push_back(identifier(part));
    const auto has_both_forms = [&](const std::string& part) {
        return quoted_.contains(part) && words_.contains(part);
    };
    if (!at.IsValid() || at.GetIndex() >= text_.size() ||
        std::ranges::none_of(parts, has_both_forms))
        return found;
    SqlReader reader(text_.substr(at.GetIndex()));
    for (std::size_t i = 0; i < parts.size(); ++i) {
        const SqlToken token = reader.peek();
        if (reader.take_name() != parts[i]) break;
        found[i] = {token.value(), token.kind == SqlToken::Kind::kName};
        reader.take_sign('.');
    }
    return found;
}

Identifier SourceText::identifier_where(const std::string& name,
                                        bool (*is_it)(const SqlToken&, SqlReader)) const {
    if (!quoted_.contains(name) || !words_.contains(name)) return identifier(name);
    SqlToken before;
    for (SqlReader reader(text_); !reader.is_at_end();) {
        const SqlToken token = reader.peek();
        const auto read = reader.take_name();
        if (!read) reader.skip();
        if (read == name && is_it(before, reader))
            return {token.value(), token.kind == SqlToken::Kind::kName};
        // A qualified name counts from its start.
        if (!token.is_sign('.') && !reader.peek().is_sign('.')) before = token;
    }
    return identifier(name);
}

Identifier SourceText::with_query_name(const std::string& name) const {
    return identifier_where(name, [](const SqlToken& before, SqlReader after) {
        if (!parser::is_any(before, {"with", "recursive"}) && !before.is_sign(',')) return false;
        (void)schema::take_identifiers(after);
        return after.take({"as"}) &&
               (after.take_sign('(') || after.take({"materialized"}) || after.take({"not"}));
    });
}

Identifier SourceText::target_name(const std::string& name) const {
    return identifier_where(name, [](const SqlToken& before, SqlReader /*after*/) {
        return parser::is_any(before, {"into", "table", "view", "exists"});
    });
}

Identifier SourceText::table_name(const std::vector<std::string>& parts,
                                  duckdb::optional_idx at) const {
    const std::string& name = parts.back();
    if (words_.contains(name) || quoted_.contains(name)) return identifiers(parts, at).back();
    const std::string object = name.substr(name.rfind('.') + 1);
    return {name, object != name ? identifier(object).is_quoted : name.contains("_x")};
}

bool SourceText::mentions(std::string_view name) const {
    const auto is_it = [&](std::string_view each) { return equal_ignoring_case(each, name); };
    return std::ranges::any_of(words_, is_it) || std::ranges::any_of(quoted_, is_it);
}

duckdb::optional_idx SourceText::find_lateral(duckdb::SQLStatement& query, std::size_t from) const {
    if (laterals_.empty()) return {};
    Range used{text_.size(), 0};
    const auto add = [&](duckdb::optional_idx at) {
        if (at.IsValid())
            used = {std::min<std::size_t>(used.begin, at.GetIndex()),
                    std::max<std::size_t>(used.end, at.GetIndex())};
    };
    StatementWalk walk;
    walk.at_expression = [&](const ExpressionTree& part) { add(part->GetQueryLocation()); };
    walk.at_table = [&](const TableTree& table) { add(table->query_location); };
    walk.visit(query);
    for (auto range = std::ranges::lower_bound(laterals_, from, {}, &Range::begin);
         range != laterals_.end() && range->begin <= used.begin; ++range)
        if (used.end < range->end) return range->begin;
    return {};
}

std::optional<std::string> SourceText::starred_table(duckdb::optional_idx at) const {
    return at.IsValid() ? parser::starred_table_at(text_, at.GetIndex()) : std::nullopt;
}

std::size_t SourceText::end_of_name(std::size_t at) const {
    SqlReader reader(text_.substr(at));
    do {
        at = offset_of(reader.peek().text.data()) + reader.peek().text.size();
        reader.skip();
    } while (reader.take_sign('.'));
    return at;
}

std::size_t SourceText::end_of_join(std::size_t at) const {
    constexpr std::array kFollowers = {
        "join",  "inner", "left",   "right",  "full",    "cross",     "natural",    "asof", "semi",
        "anti",  "on",    "using",  "where",  "group",   "having",    "window",     "for",  "order",
        "limit", "fetch", "offset", "except", "qualify", "intersect", "positional", "union"};
    SqlReader reader(text_.substr(at));
    while (!reader.is_at_end() && !reader.take({"join"})) reader.skip();
    for (std::size_t depth = 0; !reader.is_at_end(); reader.skip()) {
        const SqlToken& token = reader.peek();
        const auto is_token = [&](const char* word) { return token.is(word); };
        if (depth == 0 && (token.is_sign(',') || token.is_sign(')') || token.is_sign(';') ||
                           std::ranges::any_of(kFollowers, is_token)))
            break;
        if (token.is_sign('(')) ++depth;
        if (token.is_sign(')')) --depth;
        at = offset_of(token.text.data()) + token.text.size();
    }
    return at;
}

}  // namespace dlog::duck
