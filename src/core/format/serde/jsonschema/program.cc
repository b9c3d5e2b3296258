#include "serde/jsonschema/program.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>

#include "base/parse_number.h"
#include "serde/jsonschema/schema.h"

namespace dlog::jsonschema {
namespace {

constexpr KeywordInfo kKeywords[] = {
    {"type", Shape::kTypes},
    {"const", Shape::kValue, kAnyType, 6},
    {"enum", Shape::kValues},
    {"minimum", Shape::kNumber, kNumber},
    {"exclusiveMinimum", Shape::kNumber, kNumber, 6},
    {"maximum", Shape::kNumber, kNumber},
    {"exclusiveMaximum", Shape::kNumber, kNumber, 6},
    {"multipleOf", Shape::kDivisor, kNumber},
    {"minLength", Shape::kCount, kString},
    {"maxLength", Shape::kCount, kString},
    {"pattern", Shape::kPattern, kString},
    {"minItems", Shape::kCount, kArray},
    {"maxItems", Shape::kCount, kArray},
    {"uniqueItems", Shape::kFlag, kArray},
    {"prefixItems", Shape::kSchemas, kArray, 9},
    {"items", Shape::kSchema, kArray},
    {"contains", Shape::kSchema, kArray, 6},
    {"minContains", Shape::kCount, kArray, 8},
    {"maxContains", Shape::kCount, kArray, 8},
    {"minProperties", Shape::kCount, kObject},
    {"maxProperties", Shape::kCount, kObject},
    {"required", Shape::kNames, kObject},
    {"dependentRequired", Shape::kNamesByName, kObject, 8},
    {"propertyNames", Shape::kSchema, kObject, 6},
    {"properties", Shape::kSchemasByName, kObject},
    {"patternProperties", Shape::kSchemasByName, kObject},
    {"additionalProperties", Shape::kSchema, kObject},
    {"dependentSchemas", Shape::kSchemasByName, kObject, 8},
    {"$ref", Shape::kSchemas},
    {"allOf", Shape::kSchemas},
    {"anyOf", Shape::kSchemas},
    {"oneOf", Shape::kSchemas},
    {"not", Shape::kSchema},
    {"if", Shape::kSchema, kAnyType, 7},
    {"then", Shape::kSchema, kAnyType, 7},
    {"else", Shape::kSchema, kAnyType, 7},
    {"unevaluatedItems", Shape::kSchema, kArray, 8},
    {"unevaluatedProperties", Shape::kSchema, kObject, 8},
};
static_assert(std::size(kKeywords) == std::size_t(Keyword::kUnevaluatedProperties) + 1);

constexpr std::pair<std::string_view, Types> kTypeNames[] = {
    {"null", kNull},     {"boolean", kBoolean}, {"integer", kInteger}, {"number", kNumber},
    {"string", kString}, {"array", kArray},     {"object", kObject}};

/// The limits on a schema's regular expressions: their number, and their instructions in all.
constexpr std::size_t kPatternsMax = 256;
constexpr std::size_t kInstructionsMax = 50'000;
constexpr std::size_t kPatternBytesMax = 16 << 10;
constexpr std::size_t kProgramBytesMax = 32 << 20;

/// Translates what RE2 reads differently from ECMA-262: `\uXXXX`, `\s`, `\S` and the dot.
std::string re2_syntax_of(std::string_view pattern) {
    const std::string spaces = R"(\s\v\p{Z}\x{FEFF})";
    std::string text;
    bool is_in_class = false;
    for (std::size_t i = 0; i < pattern.size(); ++i) {
        const std::string_view token = pattern.substr(i, pattern[i] == '\\' ? 2 : 1);
        i += token.size() - 1;
        if (token == "\\u") {
            const bool has_braces = pattern.substr(i + 1).starts_with('{');
            text += has_braces ? "\\x" : "\\x{" + std::string(pattern.substr(i + 1, 4)) + '}';
            if (!has_braces) i += 4;
        } else if (token == "\\s") {
            text += is_in_class ? spaces : '[' + spaces + ']';
        } else if (token == "\\S" && !is_in_class) {
            text += "[^" + spaces + ']';
        } else if (token == "." && !is_in_class) {
            text += R"([^\n\r\x{2028}\x{2029}])";
        } else {
            text += token == "[" && is_in_class ? "\\[" : token;
            if (token == "[" || token == "]") is_in_class = token == "[";
        }
    }
    return text;
}

/// A counted repetition is many instructions. In the common form `^.{1,255}`, only those of one
/// character run at a time, because no choice precedes it.
std::size_t width_of(std::string_view pattern, const pattern::Search& search) {
    constexpr std::size_t kCharacterWidth = 32;
    const std::string atom =
        R"((?:\[\^?(?:[^\]\\^]|\\.)(?:[^\]\\]|\\.)*\]|\\[dDsSwW.-]|[\w.@:/ -]))";
    static const auto kStart = pattern::Search::make(
        R"(^\^(?:)" + atom + R"((?:\{\d+\})?)*)" + atom + R"(\{[\d,]+\})", false);
    const std::size_t size = search.program_size();
    std::string_view start;
    if (pattern.contains('|') || !kStart.value().find(pattern, 0, {&start, 1})) return size;
    const auto fixed = pattern::Search::make(re2_syntax_of(start), false);
    return fixed ? size - std::min(size, fixed->program_size()) + kCharacterWidth : size;
}

std::expected<void, std::string> add_pattern(std::string_view pattern, Constraint& constraint) {
    if (pattern.size() > kPatternBytesMax)
        return std::unexpected("a regular expression of at most 16 KiB");
    const std::string text = re2_syntax_of(pattern);
    auto search = pattern::Search::make(text, false);
    // RE2 fills the rest of its memory limit with cached states, and works without them too.
    const std::size_t memory_bytes = (48 << 10) + (search ? 256 * search->program_size() : 0);
    if (search) search = pattern::Search::make(text, false, memory_bytes);
    if (!search)
        return std::unexpected("a regular expression without lookaround or backreferences (" +
                               search.error() + ')');
    constraint.patterns.push_back({*search, width_of(pattern, *search)});
    // It also keeps the syntax tree, in which a Unicode class has hundreds of ranges.
    constraint.pattern_bytes += memory_bytes + 128 * text.size();
    for (std::size_t at = 1; at < text.size(); ++at)
        if (text[at - 1] == '\\' && (text[at] == 'p' || text[at] == 'P'))
            constraint.pattern_bytes += 8 << 10;
    return {};
}

std::size_t memory_of(const JsonValue& value) {
    std::size_t bytes = sizeof value + value.name.size() + value.text.size();
    for (const JsonValue& item : value.children) bytes += memory_of(item);
    return bytes;
}

bool is_list_of_names(const JsonValue& value) {
    return value.kind == JsonValue::Kind::kArray &&
           std::ranges::all_of(value.children, [](const JsonValue& item) {
               return item.kind == JsonValue::Kind::kString;
           });
}

std::optional<Types> types_named(const JsonValue& operand) {
    if (operand.kind != JsonValue::Kind::kString && !is_list_of_names(operand)) return std::nullopt;
    Types types = 0;
    for (const JsonValue& name :
         operand.kind == JsonValue::Kind::kString ? std::span(&operand, 1) : operand.children) {
        const auto* const found = std::ranges::find_if(
            kTypeNames, [&](const auto& type) { return type.first == name.text; });
        if (found == std::end(kTypeNames)) return std::nullopt;
        types |= found->second;
    }
    return types;
}

/// Returns what the operand must be, or nothing if it is that.
std::string_view find_shape_error(Shape shape, const JsonValue& operand, const Number& number) {
    const auto unless = [](bool is_valid, std::string_view text) { return is_valid ? "" : text; };
    const bool is_number = operand.kind == JsonValue::Kind::kNumber;
    const bool is_object = operand.kind == JsonValue::Kind::kObject;
    switch (shape) {
        case Shape::kTypes:
            return unless(types_named(operand).has_value(), "a type name, or an array of them");
        case Shape::kValues:
        case Shape::kSchemas:
            return unless(operand.kind == JsonValue::Kind::kArray, "an array");
        case Shape::kNumber:
            return unless(is_number, "a number");
        case Shape::kDivisor:
            return unless(number > Number() && number.digits.size() <= Number::kDivisorDigitsMax,
                          "a positive number with at most 18 significant digits");
        case Shape::kCount:
            return unless(is_number && number.is_whole() && !number.is_negative,
                          "a non-negative integer");
        case Shape::kFlag:
            return unless(operand.kind == JsonValue::Kind::kBoolean, "true or false");
        case Shape::kPattern:
            return unless(operand.kind == JsonValue::Kind::kString, "a string");
        case Shape::kNames:
            return unless(is_list_of_names(operand), "an array of strings");
        case Shape::kNamesByName:
            return unless(is_object && std::ranges::all_of(operand.children, is_list_of_names),
                          "an object of arrays of strings");
        case Shape::kSchemasByName:
            return unless(is_object, "an object");
        default:
            return {};
    }
}

class ProgramLoader {
  public:
    explicit ProgramLoader(Program& program) : program_(program) {}

    std::expected<void, std::string> load() {
        const JsonValue& source = program_.source;
        if (source.kind != JsonValue::Kind::kArray || source.children.empty()) return malformed();
        for (const JsonValue& keywords : source.children)
            if (auto added = add_node(keywords); !added) return added;
        program_.memory_bytes += memory_of(source);
        heights_.resize(source.children.size());
        for (NodeId node = 0; node < heights_.size(); ++node)
            if (!has_bounded_height(node, Program::kInPlaceDepthMax))
                return std::unexpected(
                    "a subschema refers to itself without descending into the instance, or through "
                    "more than " +
                    std::to_string(Program::kInPlaceDepthMax) + " others");
        return {};
    }

  private:
    static std::expected<void, std::string> malformed() {
        return std::unexpected("the compiled JSON Schema is malformed");
    }

    std::expected<void, std::string> add_node(const JsonValue& keywords) {
        Node& node = program_.nodes.emplace_back();
        for (std::size_t i = 0; i < std::size(kKeywords); ++i) {
            const JsonValue* const operand = keywords.find(kKeywords[i].name);
            if (operand == nullptr) continue;
            auto constraint = make_constraint(static_cast<Keyword>(i), *operand);
            if (!constraint || !link(*constraint)) return malformed();
            program_.memory_bytes += sizeof(Constraint) + constraint->pattern_bytes;
            for (const Pattern& pattern : constraint->patterns) {
                instructions_ += pattern.search.program_size();
                if (++patterns_ > kPatternsMax || instructions_ > kInstructionsMax ||
                    program_.memory_bytes > kProgramBytesMax)
                    return std::unexpected("it has too many or too large regular expressions");
            }
            node.constraints.push_back(*std::move(constraint));
        }
        if (node.constraints.size() != keywords.children.size()) return malformed();
        return {};
    }

    bool link(Constraint& constraint) const {
        const Shape shape = info_of(constraint.keyword).shape;
        if (shape < Shape::kSchema) return true;
        for (const JsonValue& index : shape == Shape::kSchema ? std::span(constraint.operand, 1)
                                                              : constraint.operand->children) {
            const auto node = parse_as<NodeId>(index.text);
            if (!node || *node >= program_.source.children.size()) return false;
            constraint.schemas.push_back(*node);
        }
        return true;
    }

    /// Whether each chain of in-place subschemas from the node has at most `limit` of them.
    bool has_bounded_height(NodeId node, int limit) {
        if (heights_[node] > 0 || limit == 0) return limit > 0 && heights_[node] <= limit;
        int height = 1;
        for (const Constraint& constraint : program_.nodes[node].constraints) {
            if (!is_in_place(constraint.keyword)) continue;
            for (const NodeId next : constraint.schemas) {
                if (!has_bounded_height(next, limit - 1)) return false;
                height = std::max(height, heights_[next] + 1);
            }
        }
        heights_[node] = height;
        return true;
    }

    Program& program_;
    std::vector<int> heights_;  ///< 0 until known
    std::size_t patterns_ = 0;
    std::size_t instructions_ = 0;
};

}  // namespace

Types type_of(const JsonValue& value) {
    constexpr Types kByKind[] = {kNull, kBoolean, kInteger, kString, kArray, kObject};
    if (value.kind == JsonValue::Kind::kNumber && !Number::of(value.text).is_whole())
        return kFraction;
    return kByKind[std::to_underlying(value.kind)];
}

std::span<const KeywordInfo> keywords() {
    return kKeywords;
}

const KeywordInfo& info_of(Keyword keyword) {
    return kKeywords[std::to_underlying(keyword)];
}

std::optional<NodeId> Constraint::schema_named(std::string_view name) const {
    const JsonValue* const member = operand->find(name);
    if (member == nullptr) return std::nullopt;
    return schemas[static_cast<std::size_t>(member - operand->children.data())];
}

std::expected<Constraint, std::string> make_constraint(Keyword keyword, const JsonValue& operand) {
    Constraint constraint{.keyword = keyword, .operand = &operand};
    const Shape shape = info_of(keyword).shape;
    if (operand.kind == JsonValue::Kind::kNumber) constraint.number = Number::of(operand.text);
    if (const auto error = find_shape_error(shape, operand, constraint.number); !error.empty())
        return std::unexpected(std::string(error));
    if (shape == Shape::kTypes) constraint.types = *types_named(operand);
    if (shape == Shape::kValue) constraint.values = {&operand};
    if (shape == Shape::kValues) constraint.values = operand.in_written_order();
    std::int64_t steps = 0;
    std::ranges::sort(constraint.values, [&](const JsonValue* one, const JsonValue* other) {
        return compare(*one, *other, steps) < 0;
    });
    std::expected<void, std::string> added;
    if (shape == Shape::kPattern) added = add_pattern(operand.text, constraint);
    if (keyword == Keyword::kPatternProperties) {
        if (operand.children.size() > kPatternsMax) return std::unexpected("fewer patterns");
        for (const JsonValue& member : operand.children)
            if (added) added = add_pattern(member.name, constraint);
    }
    if (!added) return std::unexpected(added.error());
    return constraint;
}

const Constraint* Node::find(Keyword keyword) const {
    const auto found = std::ranges::find(constraints, keyword, &Constraint::keyword);
    return found == constraints.end() ? nullptr : &*found;
}

std::expected<void, std::string> load_program(std::string_view text, Program& program) {
    auto source = parse_strict_json(text);
    if (!source) return std::unexpected(source.error());
    program.source = *std::move(source);
    return ProgramLoader(program).load();
}

void add_conjuncts(const Program& program, NodeId node, std::vector<NodeId>& nodes) {
    if (std::ranges::find(nodes, node) != nodes.end()) return;
    nodes.push_back(node);
    for (const Constraint& constraint : program.nodes[node].constraints)
        if (constraint.keyword == Keyword::kRef || constraint.keyword == Keyword::kAllOf)
            for (const NodeId next : constraint.schemas) add_conjuncts(program, next, nodes);
}

std::expected<Schema, std::string> Schema::load(std::string_view text) {
    auto program = std::make_shared<Program>();
    if (auto loaded = load_program(text, *program); !loaded) return std::unexpected(loaded.error());
    return Schema(std::move(program));
}

std::size_t Schema::memory_bytes() const {
    return program_->memory_bytes;
}

}  // namespace dlog::jsonschema
