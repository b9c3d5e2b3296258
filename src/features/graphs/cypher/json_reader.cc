#include "graphs/cypher/json_reader.h"

#include <algorithm>
#include <charconv>
#include <limits>
#include <system_error>

#include "base/ascii.h"
#include "base/result.h"
#include "graphs/cypher/temporal.h"

namespace dlog::cypher {

namespace {

const Value& member(const Map& members, std::string_view name) {
    static const Value kNone;
    const auto found = members.find(name);
    return found == members.end() ? kNone : found->second;
}

std::int64_t id_of(const Value& value) {
    return value.kind() == Kind::kInteger ? value.integer() : -1;
}

/// Drops null members. Other clients may write them, but a property is never null.
Map non_null_properties(const Value& value) {
    if (value.kind() != Kind::kMap) return {};
    Map properties = value.map();
    std::erase_if(properties, [](const auto& each) { return each.second.is_null(); });
    return properties;
}

bool is_element(std::string_view tag) {
    return tag == "node" || tag == "relationship" || tag == "path";
}

/// Decodes a temporal value, a duration, NaN or an infinity.
std::optional<Value> plain_value(std::string_view tag, const Value& value) {
    if (value.kind() != Kind::kString) return std::nullopt;
    const std::string& text = value.text();
    constexpr double kInfinity = std::numeric_limits<double>::infinity();
    if (tag == "number") {
        if (text == "NaN") return Value(std::numeric_limits<double>::quiet_NaN());
        if (text == "Infinity") return Value(kInfinity);
        if (text == "-Infinity") return Value(-kInfinity);
    } else if (tag == "duration") {
        if (const auto duration = parse_duration(text)) return Value(*duration);
    } else if (const auto kind = temporal_kind(tag)) {
        if (auto temporal = parse_temporal(*kind, text, nullptr))
            return Value(*std::move(temporal));
    }
    return std::nullopt;
}

}  // namespace

std::unexpected<Error> JsonReader::fail_here(std::string_view what) const {
    const std::size_t at = cursor_.position();
    return fail(Reason::kStorage, at,
                "invalid JSON at byte " + std::to_string(at) + ": " + std::string(what));
}

Result<Value> JsonReader::read(bool may_have_tag) {
    DLOG_TRY_ASSIGN(Value value, read_value(may_have_tag));
    if (!cursor_.is_at_end()) return fail_here("unexpected data after the value");
    return value;
}

Result<Value> JsonReader::read_value(bool may_have_tag) {
    const char first = cursor_.peek();
    if (first == '"') {
        DLOG_TRY_ASSIGN(std::string text, read_text());
        return Value(std::move(text));
    }
    if (depth_ == kDepthMax) return fail_here("nested too deeply");
    if (is_digit(first)) return read_number();
    if (cursor_.take('[')) return read_list();
    if (cursor_.take('{')) return read_object(may_have_tag);
    if (cursor_.take("null")) return Value();
    if (cursor_.take("true")) return Value(true);
    if (cursor_.take("false")) return Value(false);
    return read_number();
}

/// Also accepts NaN and Infinity, which DuckDB writes as bare words.
Result<Value> JsonReader::read_number() {
    const char* const begin = cursor_.rest().begin();
    const char* const end = cursor_.rest().end();
    std::int64_t integer = 0;
    const auto whole = std::from_chars(begin, end, integer);
    const bool is_whole =
        whole.ec == std::errc() &&
        (whole.ptr == end || (*whole.ptr != '.' && *whole.ptr != 'e' && *whole.ptr != 'E'));
    double number = 0;
    const auto any = is_whole ? whole : std::from_chars(begin, end, number);
    if (any.ec != std::errc()) return fail_here("expected a value");
    cursor_.skip_to(any.ptr);
    return is_whole ? Value(integer) : Value(number);
}

Result<Value> JsonReader::read_list() {
    ++depth_;
    List list;
    if (!cursor_.take(']')) {
        do {
            DLOG_TRY_ASSIGN(Value value, read_value());
            list.push_back(std::move(value));
        } while (cursor_.take(','));
        if (!cursor_.take(']')) return fail_here("a comma or ] is missing");
    }
    --depth_;
    return Value(std::move(list));
}

Result<Value> JsonReader::read_object(bool may_have_tag) {
    ++depth_;
    Map members;
    std::string tag;
    if (!cursor_.take('}')) {
        do {
            if (cursor_.peek() != '"') return fail_here("expected a member name");
            DLOG_TRY_ASSIGN(std::string name, read_text());
            if (!cursor_.take(':')) return fail_here("a colon is missing");
            if (name.starts_with("~~"))
                name.erase(0, 1);
            else if (may_have_tag && members.empty() && name.starts_with('~'))
                tag = name.substr(1);
            // An element's properties may have been written by other clients.
            const bool has_properties = is_element(tag) && name == "props";
            const Content outer = content_;
            if (has_properties) content_ = Content::kProperties;
            DLOG_TRY_ASSIGN(Value value, read_value(!has_properties));
            content_ = outer;
            members.insert_or_assign(std::move(name), std::move(value));
        } while (cursor_.take(','));
        if (!cursor_.take('}')) return fail_here("a comma or } is missing");
    }
    --depth_;
    if (!tag.empty()) return tagged(tag, std::move(members));
    return Value(std::move(members));
}

Result<std::string> JsonReader::read_text() {
    const std::string_view quoted = cursor_.take_string();
    if (quoted.empty())
        return fail_here(cursor_.is_at_end() ? "unterminated string" : "invalid escape sequence");
    if (cursor_.has_escapes()) return string_in(quoted);
    return std::string(quoted.substr(1, quoted.size() - 2));
}

Result<Value> JsonReader::tagged(const std::string& tag, Map members) {
    const Value& value = member(members, '~' + tag);
    if (auto plain = plain_value(tag, value)) return *std::move(plain);
    if (content_ == Content::kProperties) return Value(std::move(members));
    if (!is_element(tag)) return fail_here("invalid tagged value");
    if (content_ == Content::kParameters)
        return fail_here("a parameter cannot be a node, a relationship or a path");
    if (tag == "node") return node_of(members);
    if (tag == "relationship") return relationship_of(std::move(members));
    return path_of(value);
}

Result<Value> JsonReader::node_of(const Map& members) {
    Node node{.id = id_of(member(members, "~node")),
              .properties = non_null_properties(member(members, "props"))};
    if (const Value& labels = member(members, "labels"); labels.kind() == Kind::kList)
        for (const Value& label : labels.list())
            if (label.kind() == Kind::kString) node.labels.push_back(label.text());
    std::ranges::sort(node.labels);
    if (graph_ != nullptr) return Value(graph_->add(std::move(node)));
    return Value(std::make_shared<Node>(std::move(node)));
}

Result<Value> JsonReader::relationship_of(Map members) {
    const auto end = [&](std::size_t which, std::string_view name) -> NodePtr {
        const Value& ends = member(members, "ends");
        if (ends.kind() == Kind::kList && ends.list().size() == 2 &&
            ends.list()[which].kind() == Kind::kNode)
            return ends.list()[which].node();
        return std::make_shared<Node>(Node{.id = id_of(member(members, name)), .is_stub = true});
    };
    const Value& type = member(members, "type");
    Relationship relationship{.id = id_of(member(members, "~relationship")),
                              .type = type.kind() == Kind::kString ? type.text() : "",
                              .from = end(0, "from"),
                              .to = end(1, "to"),
                              .properties = non_null_properties(member(members, "props"))};
    if (graph_ != nullptr) return Value(graph_->add(std::move(relationship)));
    return Value(std::make_shared<Relationship>(std::move(relationship)));
}

Result<Value> JsonReader::path_of(const Value& elements) {
    Path path;
    if (elements.kind() != Kind::kList) return fail_here("a path must be a list");
    for (const Value& element : elements.list()) {
        if (element.kind() == Kind::kNode)
            path.nodes.push_back(element.node());
        else if (element.kind() == Kind::kRelationship)
            path.relationships.push_back(element.relationship());
    }
    if (path.nodes.size() != path.relationships.size() + 1)
        return fail_here("a path must alternate nodes and relationships");
    return Value(std::move(path));
}

}  // namespace dlog::cypher
