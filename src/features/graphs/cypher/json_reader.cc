#include "graphs/cypher/json_reader.h"

#include <algorithm>
#include <charconv>
#include <limits>
#include <system_error>

#include "base/result.h"
#include "base/utf8.h"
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
    return fail(Reason::kStorage, at_,
                "invalid JSON at byte " + std::to_string(at_) + ": " + std::string(what));
}

void JsonReader::skip_whitespace() {
    while (at_ < text_.size() && std::string_view(" \t\r\n").contains(text_[at_])) ++at_;
}

bool JsonReader::take(char c) {
    skip_whitespace();
    if (at_ == text_.size() || text_[at_] != c) return false;
    ++at_;
    return true;
}

Result<Value> JsonReader::read(bool may_have_tag) {
    DLOG_TRY_ASSIGN(Value value, read_value(may_have_tag));
    skip_whitespace();
    if (at_ < text_.size()) return fail_here("unexpected data after the value");
    return value;
}

Result<Value> JsonReader::read_value(bool may_have_tag) {
    if (take('"')) {
        DLOG_TRY_ASSIGN(std::string text, read_text());
        return Value(std::move(text));
    }
    if (depth_ == kDepthMax) return fail_here("nested too deeply");
    if (take('[')) return read_list();
    if (take('{')) return read_object(may_have_tag);
    const auto word = [&](std::string_view name) {
        if (!text_.substr(at_).starts_with(name)) return false;
        at_ += name.size();
        return true;
    };
    if (word("null")) return Value();
    if (word("true")) return Value(true);
    if (word("false")) return Value(false);
    return read_number();
}

Result<Value> JsonReader::read_number() {
    const char* const begin = text_.data() + at_;
    const char* const end = text_.data() + text_.size();
    std::int64_t integer = 0;
    const auto whole = std::from_chars(begin, end, integer);
    const bool is_whole =
        whole.ec == std::errc() &&
        (whole.ptr == end || (*whole.ptr != '.' && *whole.ptr != 'e' && *whole.ptr != 'E'));
    double number = 0;
    const auto any = is_whole ? whole : std::from_chars(begin, end, number);
    if (any.ec != std::errc()) return fail_here("expected a value");
    at_ += static_cast<std::size_t>(any.ptr - begin);
    return is_whole ? Value(integer) : Value(number);
}

Result<Value> JsonReader::read_list() {
    ++depth_;
    List list;
    if (!take(']')) {
        do {
            DLOG_TRY_ASSIGN(Value value, read_value());
            list.push_back(std::move(value));
        } while (take(','));
        if (!take(']')) return fail_here("a comma or ] is missing");
    }
    --depth_;
    return Value(std::move(list));
}

Result<Value> JsonReader::read_object(bool may_have_tag) {
    ++depth_;
    Map members;
    std::string tag;
    if (!take('}')) {
        do {
            if (!take('"')) return fail_here("expected a member name");
            DLOG_TRY_ASSIGN(std::string name, read_text());
            if (!take(':')) return fail_here("a colon is missing");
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
        } while (take(','));
        if (!take('}')) return fail_here("a comma or } is missing");
    }
    --depth_;
    if (!tag.empty()) return tagged(tag, std::move(members));
    return Value(std::move(members));
}

Result<std::string> JsonReader::read_text() {
    std::string text;
    for (;;) {
        const std::size_t plain = std::min(text_.find_first_of("\"\\", at_), text_.size());
        text += text_.substr(at_, plain - at_);
        at_ = plain;
        if (at_ == text_.size()) return fail_here("unterminated string");
        if (text_[at_++] == '"') return text;
        DLOG_TRY(read_escape(text));
    }
}

Result<char32_t> JsonReader::read_unit() {
    std::uint32_t value = 0;
    const char* const begin = text_.data() + at_;
    if (at_ + 4 > text_.size() || std::from_chars(begin, begin + 4, value, 16).ptr != begin + 4)
        return fail_here("\\u needs four hexadecimal digits");
    at_ += 4;
    return value;
}

Result<void> JsonReader::read_escape(std::string& to) {
    constexpr std::string_view kLetters = "\"\\/bfnrt";
    constexpr std::string_view kMeaning = "\"\\/\b\f\n\r\t";
    const char c = at_ < text_.size() ? text_[at_++] : '\0';
    if (const auto letter = kLetters.find(c); letter != kLetters.npos && c != '\0') {
        to += kMeaning[letter];
        return {};
    }
    if (c != 'u') return fail_here("invalid escape sequence");
    DLOG_TRY_ASSIGN(char32_t character, read_unit());
    const std::size_t end = at_;
    if (!is_character(character) && text_.substr(at_).starts_with("\\u")) {
        at_ += 2;
        DLOG_TRY_ASSIGN(const char32_t low, read_unit());
        character = join_surrogates(character, low);
        // The two escapes are not a surrogate pair, so the second is read separately.
        if (character == kNoCharacter) at_ = end;
    }
    append_utf8(to, character);
    return {};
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
