#include "schema/columns.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <set>
#include <span>
#include <utility>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/text.h"
#include "base/trim.h"
#include "schema/generated.h"
#include "schema/names.h"
#include "schema/sql_parts.h"
#include "schema/user_types.h"

namespace dlog::schema {

namespace {

constexpr std::string_view kWhitespace = " \t\r\n";
constexpr std::string_view kPrimary = "PRIMARY";
constexpr std::string_view kKey = "KEY";
constexpr std::string_view kNot = "NOT";
constexpr std::string_view kNull = "NULL";
constexpr std::string_view kDefault = "DEFAULT";
constexpr std::string_view kMember = "MEMBER";
constexpr std::string_view kDropped = "DROPPED";

/// Returns the first position outside quotes and brackets that satisfies `is_it`, or the size.
template <class Condition>
std::size_t find_outside(std::string_view text, const Condition& is_it) {
    // An apostrophe inside a word, as in the name it's, does not start a string.
    constexpr std::string_view kBeforeText = " \t\r\n(,'";
    char quote = 0;
    int depth = 0;
    for (std::size_t at = 0; at < text.size(); ++at) {
        const char c = text[at];
        if (quote != 0) {
            if (c == quote) quote = 0;
            continue;
        }
        if (c == '"' || (c == '\'' && at > 0 && kBeforeText.contains(text[at - 1]))) quote = c;
        if (c == '(' || c == '[') ++depth;
        if (c == ')' || c == ']') --depth;
        if (quote == 0 && depth <= 0 && is_it(at)) return at;
    }
    return text.size();
}

/// Returns the end of the first column definition.
std::size_t end_of_column(std::string_view text) {
    return find_outside(text, [&](std::size_t at) { return text[at] == ','; });
}

/// Consumes the column name at the start of `text`. Returns an empty string if there is none.
std::string take_name(std::string_view& text) {
    std::string name;
    if (!text.starts_with('"')) {
        const std::size_t end = std::min(text.find_first_of(kWhitespace), text.size());
        name = text.substr(0, end);
        text.remove_prefix(end);
        return name;
    }
    std::size_t at = 1;
    for (; at < text.size(); ++at) {
        // A doubled quote is an escaped quote.
        if (text[at] == '"' && (at + 1 == text.size() || text[at + 1] != '"')) break;
        if (text[at] == '"') ++at;
        name += text[at];
    }
    text.remove_prefix(std::min(at + 1, text.size()));
    return name;
}

/// Removes these keywords from the end of `text` if they match as whole words, ignoring case.
bool take_last_words(std::string_view& text, std::span<const std::string_view> words) {
    std::string_view rest = text;
    for (std::size_t i = words.size(); i-- > 0;) {
        const std::string_view word = words[i];
        if (rest.size() < word.size() ||
            !equal_ignoring_case(rest.substr(rest.size() - word.size()), word))
            return false;
        rest.remove_suffix(word.size());
        if (!rest.empty() && kWhitespace.find(rest.back()) == std::string_view::npos) return false;
        rest = trim(rest);
    }
    text = rest;
    return true;
}

/// Moves the clause `MEMBER 'cost'` from `text` to the column, and returns the remaining text.
std::string take_member_clause(std::string_view text, Column& column) {
    std::string_view after;
    const std::size_t begin = find_outside(text, [&](std::size_t at) {
        if (at == 0 || !kWhitespace.contains(text[at - 1])) return false;
        if (!equal_ignoring_case(text.substr(at, kMember.size()), kMember)) return false;
        SqlReader reader(text.substr(at));
        if (!reader.take({"member"})) return false;
        const std::string_view literal = reader.peek().text;
        column.member_clause = take_string(reader).value_or("");
        if (column.member_clause.empty()) return false;
        after = {literal.data() + literal.size(), text.data() + text.size()};
        return true;
    });
    if (begin == text.size()) return std::string(text);
    return std::string(trim(text.substr(0, begin))).append(after);
}

/// Parses `user_id BIGINT DEFAULT 0 NOT NULL`. A missing name or type is left empty.
Column read_column(std::string_view text) {
    Column read;
    read.name = take_name(text);
    const std::string rest = take_member_clause(text, read);
    text = trim(rest);
    const auto take_constraints = [&] {
        for (bool has_more = true; has_more;) {
            const bool is_key = take_last_words(text, std::array{kPrimary, kKey});
            const bool is_not_null = take_last_words(text, std::array{kNot, kNull});
            read.is_key = read.is_key || is_key;
            read.is_required = read.is_required || is_not_null;
            has_more = is_key || is_not_null;
        }
    };
    take_constraints();
    const std::size_t end = find_outside(text, [&](std::size_t at) {
        return (at == 0 || kWhitespace.contains(text[at - 1])) &&
               equal_ignoring_case(text.substr(at, kDefault.size()), kDefault);
    });
    if (end < text.size()) read.default_value = trim(text.substr(end + kDefault.size()));
    text = trim(text.substr(0, end));
    take_constraints();
    read.type = text;
    Generation generation = split_generation(read.type);
    read.generation = std::move(generation.expression);
    read.is_stored = generation.is_stored;
    read.domain = split_domain(read.type);
    if (read.is_key) read.is_required = false;
    return read;
}

/// Returns the column list of `PRIMARY KEY (a, b)`, or nothing for a column definition.
std::optional<std::string_view> key_list(std::string_view text) {
    if (!text.ends_with(')')) return std::nullopt;
    const std::size_t open = text.find('(');
    std::string_view words = trim(text.substr(0, open));
    if (!equal_ignoring_case(words.substr(0, kPrimary.size()), kPrimary)) return std::nullopt;
    words.remove_prefix(kPrimary.size());
    if (words.empty() || kWhitespace.find(words.front()) == std::string_view::npos ||
        !equal_ignoring_case(trim(words), kKey))
        return std::nullopt;
    // There must be an opening parenthesis, or `words` would end in ')' and not in KEY.
    DLOG_ASSERT(open != std::string_view::npos, text);
    return text.substr(open + 1, text.size() - open - 2);
}

/// Marks the columns listed in `names` as the primary key.
std::expected<void, std::string> set_key(std::vector<Column>& columns, std::string_view names) {
    if (has_key(columns)) return std::unexpected("there is more than one PRIMARY KEY");
    for (bool has_more = true; has_more;) {
        const std::size_t end = end_of_column(names);
        std::string_view item = trim(names.substr(0, end));
        const std::string name = take_name(item);
        const auto column = std::ranges::find_if(
            columns, [&](const Column& other) { return equal_ignoring_case(other.name, name); });
        if (column == columns.end() || !trim(item).empty())
            return std::unexpected("the PRIMARY KEY names \"" + name + "\", which is not a column");
        column->is_key = true;
        column->is_required = false;
        has_more = end < names.size();
        names.remove_prefix(std::min(end + 1, names.size()));
    }
    return {};
}

bool is_dropped_entry(const Column& entry) {
    return equal_ignoring_case(entry.name, kDropped) && !entry.member_clause.empty() &&
           entry == Column{.name = entry.name, .type = "", .member_clause = entry.member_clause};
}

/// Case is ignored, as in the names of a column file's columns.
std::expected<void, std::string> check_members_distinct(const std::vector<Column>& columns) {
    std::set<std::string> members;
    for (const Column& column : columns)
        if (!members.insert(lower_ascii(column.member())).second)
            return std::unexpected("two columns have the member " + column.member());
    return {};
}

std::string member_clause_text(std::string_view member) {
    return ' ' + std::string(kMember) + ' ' + in_quotes(member, '\'');
}

}  // namespace

std::vector<Column> key_columns_of(std::span<const Column> columns) {
    std::vector<Column> key;
    std::ranges::copy_if(columns, std::back_inserter(key), &Column::is_key);
    return key;
}

bool has_key(const std::vector<Column>& columns) {
    return std::ranges::any_of(columns, &Column::is_key);
}

std::expected<Schema, std::string> parse_schema(std::string_view text) {
    if (!is_utf8(text)) return std::unexpected("the columns are not valid UTF-8");
    Schema schema;
    std::vector<Column>& columns = schema.columns;
    text = trim(text);
    for (bool has_more = !text.empty(); has_more;) {
        const std::size_t end = end_of_column(text);
        const std::string_view declared = trim(text.substr(0, end));
        has_more = end < text.size();
        text.remove_prefix(std::min(end + 1, text.size()));
        if (const auto key = key_list(declared)) {
            if (auto set = set_key(columns, *key); !set) return std::unexpected(set.error());
            continue;
        }
        Column column = read_column(declared);
        if (is_dropped_entry(column)) {
            const auto id = static_cast<std::int32_t>(columns.size() + schema.dropped.size() + 1);
            schema.dropped.emplace(id, std::move(column.member_clause));
            continue;
        }
        if (column.member_clause == column.name) column.member_clause.clear();
        if (column.is_key && has_key(columns)) {
            return std::unexpected("there is more than one PRIMARY KEY");
        }
        if (column.name.empty() || column.type.empty()) {
            return std::unexpected("\"" + std::string(declared) +
                                   "\" is not a column with its type, such as user_id BIGINT");
        }
        const bool is_known = std::ranges::any_of(columns, [&](const Column& other) {
            return equal_ignoring_case(other.name, column.name);
        });
        if (is_known) {
            return std::unexpected("the column " + column.name + " is declared twice");
        }
        columns.push_back(std::move(column));
    }
    if (auto distinct = check_members_distinct(columns); !distinct)
        return std::unexpected(distinct.error());
    return schema;
}

std::expected<std::vector<Column>, std::string> parse_columns(std::string_view text) {
    auto schema = parse_schema(text);
    if (!schema) return std::unexpected(schema.error());
    return std::move(schema->columns);
}

std::string columns_text(const std::vector<Column>& columns) {
    return schema_text({.columns = columns});
}

std::string schema_text(const Schema& schema) {
    const auto key_count = std::ranges::count_if(schema.columns, &Column::is_key);
    std::string text;
    std::string key;
    auto next = schema.columns.begin();
    auto dropped = schema.dropped.begin();
    for (std::int32_t id = 1; next != schema.columns.end() || dropped != schema.dropped.end();
         ++id) {
        if (!text.empty()) text += ", ";
        if (next == schema.columns.end() ||
            (dropped != schema.dropped.end() && dropped->first <= id)) {
            text += std::string(kDropped) + member_clause_text((dropped++)->second);
            continue;
        }
        const Column& column = *next++;
        const std::string name = quoted_if_needed(column.name);
        text += name + ' ' +
                with_generation(with_domain(column.type, column.domain),
                                {column.generation, column.is_stored});
        if (column.member() != column.name) text += member_clause_text(column.member());
        if (!column.default_value.empty()) text += " DEFAULT " + column.default_value;
        if (column.is_required) text += " NOT NULL";
        if (!column.is_key) continue;
        if (key_count == 1) text += " PRIMARY KEY";
        key += (key.empty() ? "" : ", ") + name;
    }
    if (key_count > 1) text += ", PRIMARY KEY (" + key + ")";
    return text;
}

}  // namespace dlog::schema
