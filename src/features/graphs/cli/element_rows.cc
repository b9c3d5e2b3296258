#include "graphs/cli/element_rows.h"

#include <algorithm>
#include <cmath>
#include <set>
#include <string_view>
#include <utility>

#include "base/ascii.h"
#include "base/json.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "graphs/cypher/interpreter/interpreter.h"
#include "graphs/cypher/json.h"

namespace dlog::cli {

namespace {

using cypher::hash_of;
using cypher::Ids;

std::optional<double> parse_finite(std::string_view text) {
    const auto number = parse_as<double>(text);
    return number && std::isfinite(*number) ? number : std::nullopt;
}

/// Whether the string round-trips as a number. "89014103211118510720", "1.10" and "1E5" do not, so
/// converting them would lose information.
bool is_number(std::string_view text) {
    if (const auto whole = parse_as<std::int64_t>(text)) return std::to_string(*whole) == text;
    const auto number = parse_finite(text);
    return number && cypher::text_of(*number) == text;
}

/// Splits the elements of a list at semicolons. `\;` is a semicolon within an element.
std::vector<std::string> list_elements(std::string_view text) {
    std::vector<std::string> elements(1);
    for (std::size_t i = 0; i < text.size(); ++i) {
        if (text[i] == ';')
            elements.emplace_back();
        else
            elements.back() += text[text.substr(i).starts_with("\\;") ? ++i : i];
    }
    return elements;
}

bool has_column(const std::vector<std::string>& names,
                std::initializer_list<std::string_view> wanted) {
    return std::ranges::any_of(names, [&](const std::string& name) {
        return std::ranges::count(wanted, lower_ascii(name)) > 0;
    });
}

}  // namespace

bool is_gremlin_header(std::string_view line) {
    return line.contains("~id") || line.contains("~from");
}

bool has_edge_columns(const std::vector<std::string>& names) {
    if (has_column(names, {"~id", "~from"})) return has_column(names, {"~from"});
    return has_column(names, {"from", "source", ":start_id"}) &&
           has_column(names, {"to", "target", ":end_id"});
}

std::int64_t node_id(std::string_view name) {
    return static_cast<std::int64_t>(hash_of(name) & Ids::kMask);
}

/// Finds the first column with one of these names, and removes it from the properties.
std::size_t ElementColumns::take(std::initializer_list<std::string_view> names) {
    for (std::size_t i = 0; i < names_.size(); ++i) {
        // In Gremlin's format, columns such as `type` and `label` are properties.
        if (names_[i].starts_with('~') != is_gremlin_) continue;
        if (std::ranges::find(names, lower_ascii(names_[i])) == names.end()) continue;
        std::erase_if(properties_, [&](const Property& property) { return property.column == i; });
        return i;
    }
    return kNone;
}

void ElementColumns::read(const std::vector<std::string>& names) {
    names_ = names;
    is_gremlin_ = has_column(names, {"~id", "~from"});
    for (std::size_t i = 0; i < names.size(); ++i) {
        const std::size_t colon = names[i].rfind(':');
        const std::string type =
            colon == std::string::npos ? "" : lower_ascii(names[i].substr(colon + 1));
        properties_.push_back({.column = i,
                               .prefix = json_string(names[i].substr(0, colon)) + ':',
                               .type_name = type});
    }
}

const std::array<ElementColumns::NamedType, 14> ElementColumns::kTypes = {{
    {"string", Type::kText},
    {"char", Type::kText},
    {"date", Type::kText},
    {"datetime", Type::kText},
    {"int", Type::kInteger},
    {"integer", Type::kInteger},
    {"long", Type::kInteger},
    {"short", Type::kInteger},
    {"byte", Type::kInteger},
    {"float", Type::kFloat},
    {"double", Type::kFloat},
    {"boolean", Type::kBoolean},
    {"bool", Type::kBoolean},
    {"", Type::kGuessed},
}};

std::expected<void, std::string> ElementColumns::read_types() {
    for (Property& property : properties_) {
        std::string_view name = property.type_name;
        property.is_list = name.ends_with("[]");
        if (property.is_list) name.remove_suffix(2);
        // Gremlin's cardinality says how repeated ids are merged, and those are rejected.
        for (const std::string_view cardinality : {"(single)", "(set)"})
            if (name.ends_with(cardinality)) name.remove_suffix(cardinality.size());
        if (name.empty() && is_gremlin_) name = "string";
        const auto* const known = std::ranges::find(kTypes, name, &NamedType::name);
        if (known == kTypes.end()) {
            return unexpected("column " + names_[property.column] + ": unknown type " +
                              property.type_name +
                              "; use string, int, float or boolean, or omit the type to infer it");
        }
        property.type = known->type;
    }
    return {};
}

std::optional<std::string> ElementColumns::json_of(const std::string& text, Type type) {
    const auto is_boolean = [](std::string_view word) { return word == "true" || word == "false"; };
    switch (type) {
        case Type::kText:
            return json_string(text);
        case Type::kInteger: {
            const auto number = parse_as<std::int64_t>(text);
            return number ? std::optional(std::to_string(*number)) : std::nullopt;
        }
        case Type::kFloat: {
            const auto number = parse_finite(text);
            return number ? std::optional(cypher::text_of(*number)) : std::nullopt;
        }
        case Type::kBoolean: {
            const std::string word = lower_ascii(text);
            return is_boolean(word) ? std::optional(word) : std::nullopt;
        }
        case Type::kGuessed:
            return is_boolean(text) || is_number(text) ? text : json_string(text);
    }
    return std::nullopt;
}

/// Rejects duplicate property names, because JSON parsers disagree on duplicate keys.
std::expected<void, std::string> ElementColumns::expect_distinct() const {
    std::set<std::string_view> known;
    for (const Property& property : properties_) {
        const std::string& name = names_[property.column];
        // Spreadsheet exports often end with unnamed, empty columns.
        if (!name.empty() && !known.insert(property.prefix).second)
            return unexpected("two columns are named " + name.substr(0, name.rfind(':')));
    }
    return {};
}

std::expected<ElementColumns, std::string> ElementColumns::of_nodes(
    const std::vector<std::string>& names, std::string otherwise) {
    ElementColumns columns;
    columns.read(names);
    columns.otherwise_ = std::move(otherwise);
    columns.id_ = columns.take({"id", ":id", "id:id", "~id"});
    columns.kind_ = columns.take({"label", "labels", ":label", "~label"});
    if (columns.id_ == kNone) return unexpected<std::string>("no column is named id");
    DLOG_TRY(columns.expect_distinct());
    DLOG_TRY(columns.read_types());
    return columns;
}

std::expected<ElementColumns, std::string> ElementColumns::of_edges(
    const std::vector<std::string>& names, std::string otherwise) {
    ElementColumns columns;
    columns.read(names);
    columns.otherwise_ = std::move(otherwise);
    columns.id_ = columns.take({"~id"});
    columns.from_ = columns.take({"from", "source", ":start_id", "~from"});
    columns.to_ = columns.take({"to", "target", ":end_id", "~to"});
    columns.kind_ = columns.take({"type", ":type", "~label"});
    if (columns.from_ == kNone || columns.to_ == kNone)
        return unexpected<std::string>("the columns from and to are required");
    if (columns.kind_ == kNone && columns.otherwise_.empty())
        return unexpected<std::string>("no column is named type; add one or use --type TYPE");
    DLOG_TRY(columns.expect_distinct());
    DLOG_TRY(columns.read_types());
    return columns;
}

std::expected<std::string, std::string> ElementColumns::properties(
    const std::vector<std::string>& values) const {
    std::string text = "{";
    for (const Property& property : properties_) {
        const std::string& value = values[property.column];
        if (value.empty()) continue;
        std::vector<std::string> parts =
            property.is_list ? list_elements(value) : std::vector{value};
        for (std::string& part : parts) {
            auto json = json_of(part, property.type);
            if (!json) return unexpected(value + " is not a valid " + property.type_name);
            part = *std::move(json);
        }
        if (text.size() > 1) text += ',';
        text += property.prefix + (property.is_list ? json_array(parts) : parts[0]);
    }
    return text + '}';
}

std::expected<ElementRecord, std::string> ElementColumns::node(
    const std::vector<std::string>& values) const {
    if (values.size() != names_.size())
        return unexpected<std::string>("wrong number of values in the row");
    // Rows with an empty id would otherwise all be merged into one node.
    if (values[id_].empty()) return unexpected<std::string>("the row has no id");
    const std::string labels = kind_ == kNone || values[kind_].empty() ? otherwise_ : values[kind_];
    std::string text = "{\"labels\":[";
    // Multiple labels are separated by semicolons, and outside Gremlin's format also by colons.
    const char* const separators = is_gremlin_ ? ";" : ";:";
    for (std::size_t at = 0; at < labels.size();) {
        const std::size_t end = std::min(labels.find_first_of(separators, at), labels.size());
        if (end > at)
            text += (text.back() == '[' ? "" : ",") + json_string(labels.substr(at, end - at));
        at = end + 1;
    }
    DLOG_TRY_ASSIGN(const std::string members, properties(values));
    text += "],\"props\":" + members + '}';
    return ElementRecord{
        .id = node_id(values[id_]), .check = hash_of(values[id_] + '#'), .value = std::move(text)};
}

std::expected<ElementRecord, std::string> ElementColumns::edge(
    const std::vector<std::string>& values,
    std::unordered_map<std::uint64_t, std::uint32_t>& parallel) const {
    if (values.size() != names_.size())
        return unexpected<std::string>("wrong number of values in the row");
    const std::string& type = kind_ == kNone || values[kind_].empty() ? otherwise_ : values[kind_];
    if (type.empty()) return unexpected<std::string>("the row has no type");
    const std::int64_t from = node_id(values[from_]);
    const std::int64_t to = node_id(values[to_]);
    const std::string ends = "\"from\":" + std::to_string(from) + ",\"to\":" + std::to_string(to);
    const std::uint64_t hash = hash_of(type + ends);
    DLOG_TRY_ASSIGN(const std::string members, properties(values));
    std::uint64_t id = hash;
    if (id_ != kNone && !values[id_].empty()) {
        // A node may have the same name as a relationship.
        id = hash_of("~id:" + values[id_]);
        if (parallel[id]++ > 0) return unexpected("the ~id " + values[id_] + " is repeated");
    } else if (const std::uint32_t number = parallel[hash]++; number > 0) {
        id = hash_of(type + ends + '#' + std::to_string(number));
    }
    return ElementRecord{
        .id = static_cast<std::int64_t>(id & Ids::kMask),
        .from = from,
        .to = to,
        .value = "{\"type\":" + json_string(type) + ',' + ends + ",\"props\":" + members + '}'};
}

}  // namespace dlog::cli
