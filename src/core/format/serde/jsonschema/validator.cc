#include "serde/jsonschema/validator.h"

#include <algorithm>
#include <optional>

#include "base/assert.h"
#include "base/json.h"
#include "base/utf8.h"
#include "serde/jsonschema/schema.h"

namespace dlog::jsonschema {
namespace {

constexpr int kRecursionMax = 400;
/// The steps for an instance: a fixed number, and more for each byte.
constexpr std::int64_t kStepsMin = 500;
constexpr std::int64_t kStepsPerByte = 32;
constexpr std::int64_t kStepsMax = 100'000'000;
constexpr std::size_t kParseStepsPerByte = 3;
constexpr std::size_t kQuotedBytesMax = 100;

Number number_of(std::size_t count) {
    return Number::of(std::to_string(count));
}

bool is_within(const Constraint& bound, const Number& number) {
    switch (bound.keyword) {
        case Keyword::kExclusiveMinimum:
            return number > bound.number;
        case Keyword::kExclusiveMaximum:
            return number < bound.number;
        default:
            return info_of(bound.keyword).name.starts_with("min") ? number >= bound.number
                                                                  : number <= bound.number;
    }
}

}  // namespace

bool Validator::reject(const Constraint& constraint, const JsonValue* member) {
    violated_ = &constraint;
    missing_ = member;
    path_.clear();
    return false;
}

std::string Validator::error() const {
    DLOG_ASSERT(violated_ != nullptr);
    std::string place;
    for (auto step = path_.rbegin(); step != path_.rend(); ++step) {
        const auto& [parent, item] = *step;
        place +=
            '/' + (parent->kind == JsonValue::Kind::kObject ? item->name.substr(0, kQuotedBytesMax)
                                                            : std::to_string(item->position));
    }
    place = place.empty() ? "the value" : json_string(place);
    if (missing_ != nullptr)
        return place + " lacks the member " +
               json_string(missing_->text.substr(0, kQuotedBytesMax));
    if (violated_->types == 0) return place + " is not allowed";
    const KeywordInfo& info = info_of(violated_->keyword);
    std::string operand;
    if (info.shape < Shape::kSchema) append_json(operand = ": ", *violated_->operand);
    if (operand.size() > kQuotedBytesMax) operand.clear();
    return place + " violates " + json_string(info.name) + operand;
}

bool Validator::evaluate(NodeId id, const JsonValue& instance, Evaluated* evaluated) {
    if (depth_ == kRecursionMax) steps_ = steps_max_;
    steps_ += 1 + std::ssize(instance.text) / 8;
    if (is_exhausted()) return false;
    const Node& node = program_.nodes[id];
    // A subschema sees only its own annotations, and passes them on only if it accepts.
    Evaluated own;
    if (evaluated != nullptr || (!node.constraints.empty() &&
                                 node.constraints.back().keyword >= Keyword::kUnevaluatedItems)) {
        own.resize(instance.children.size());
        steps_ += std::ssize(own) / 4;
    }
    const Frame frame{node, instance, own.empty() ? nullptr : &own};
    const Types type = type_of(instance);
    ++depth_;
    const bool is_valid = std::ranges::all_of(node.constraints, [&](const Constraint& constraint) {
        ++steps_;
        if ((info_of(constraint.keyword).applies_to & type) == 0) return true;
        if (constraint.keyword != Keyword::kType) return check(constraint, frame);
        return (constraint.types & type) != 0 || reject(constraint);
    });
    --depth_;
    for (std::size_t i = 0; is_valid && evaluated != nullptr && i < own.size(); ++i)
        if (own[i]) (*evaluated)[i] = true;
    return is_valid;
}

bool Validator::evaluate_item(NodeId node, const Frame& frame, std::size_t index) {
    const JsonValue& item = frame.instance.children[index];
    if (!evaluate(node, item, nullptr)) {
        if (!is_exhausted()) path_.emplace_back(&frame.instance, &item);
        return false;
    }
    if (frame.evaluated != nullptr) (*frame.evaluated)[index] = true;
    return true;
}

bool Validator::check(const Constraint& constraint, const Frame& frame) {
    if (is_in_place(constraint.keyword)) return check_in_place(constraint, frame);
    if (constraint.keyword >= Keyword::kUnevaluatedItems) {
        for (std::size_t i = 0; i < frame.instance.children.size(); ++i)
            if (!(*frame.evaluated)[i] && !evaluate_item(constraint.schemas[0], frame, i))
                return false;
        return true;
    }
    if (constraint.keyword >= Keyword::kMinProperties) return check_object(constraint, frame);
    if (constraint.keyword >= Keyword::kMinItems) return check_array(constraint, frame);
    return check_scalar(constraint, frame.instance) || reject(constraint);
}

bool Validator::matches(const Pattern& pattern, std::string_view text) {
    const std::int64_t size = std::ssize(text) + 8;
    const std::int64_t worst = size * static_cast<std::int64_t>(pattern.width / 2);
    if (pattern_steps_ + worst > kStepsMax) steps_ = std::max(steps_, steps_max_);
    steps_ += size;
    if (!is_exhausted()) pattern_steps_ += worst;
    return !is_exhausted() && pattern.search.find(text, 0, {});
}

bool Validator::check_scalar(const Constraint& constraint, const JsonValue& instance) {
    steps_ += std::ssize(instance.text) / 8;
    switch (constraint.keyword) {
        case Keyword::kConst:
        case Keyword::kEnum:
            return std::ranges::binary_search(constraint.values, &instance,
                                              [&](const JsonValue* one, const JsonValue* other) {
                                                  return compare(*one, *other, steps_) < 0;
                                              });
        case Keyword::kMultipleOf:
            steps_ += std::ssize(instance.text) + 16;
            return Number::of(instance.text).is_multiple_of(constraint.number);
        case Keyword::kMinLength:
        case Keyword::kMaxLength:
            return is_within(constraint, number_of(count_characters(instance.text)));
        case Keyword::kPattern:
            return matches(constraint.patterns[0], instance.text);
        default:
            return is_within(constraint, Number::of(instance.text));
    }
}

bool Validator::has_unique_items(const JsonValue& instance) {
    std::vector<const JsonValue*> items = instance.in_written_order();
    std::ranges::sort(items, [&](const JsonValue* one, const JsonValue* other) {
        return compare(*one, *other, steps_) < 0;
    });
    return std::ranges::adjacent_find(items, [&](const JsonValue* one, const JsonValue* other) {
               return compare(*one, *other, steps_) == 0;
           }) == items.end();
}

bool Validator::check_contains(const Constraint& constraint, const Frame& frame) {
    std::size_t count = 0;
    for (std::size_t i = 0; i < frame.instance.children.size() && !is_exhausted(); ++i) {
        path_.clear();
        if (evaluate_item(constraint.schemas[0], frame, i)) ++count;
    }
    for (const Keyword keyword : {Keyword::kMinContains, Keyword::kMaxContains})
        if (const Constraint* const bound = frame.node.find(keyword))
            if (!is_within(*bound, number_of(count))) return reject(*bound);
    return count > 0 || frame.node.find(Keyword::kMinContains) != nullptr || reject(constraint);
}

bool Validator::check_array(const Constraint& constraint, const Frame& frame) {
    const std::size_t size = frame.instance.children.size();
    switch (constraint.keyword) {
        case Keyword::kMinItems:
        case Keyword::kMaxItems:
            return is_within(constraint, number_of(size)) || reject(constraint);
        case Keyword::kUniqueItems:
            return !constraint.operand->is_true() || has_unique_items(frame.instance) ||
                   reject(constraint);
        case Keyword::kPrefixItems:
            for (std::size_t i = 0; i < std::min(size, constraint.schemas.size()); ++i)
                if (!evaluate_item(constraint.schemas[i], frame, i)) return false;
            return true;
        case Keyword::kItems: {
            const Constraint* const prefix = frame.node.find(Keyword::kPrefixItems);
            for (std::size_t i = prefix == nullptr ? 0 : prefix->schemas.size(); i < size; ++i)
                if (!evaluate_item(constraint.schemas[0], frame, i)) return false;
            return true;
        }
        case Keyword::kContains:
            return check_contains(constraint, frame);
        default:
            return true;  // `contains` checks its bounds.
    }
}

std::vector<NodeId> Validator::member_schemas(const Node& node, std::string_view name) {
    steps_ += 4 + std::ssize(name) / 16;
    std::vector<NodeId> schemas;
    if (const Constraint* const named = node.find(Keyword::kProperties))
        if (const auto schema = named->schema_named(name)) schemas.push_back(*schema);
    if (const Constraint* const matched = node.find(Keyword::kPatternProperties))
        for (std::size_t i = 0; i < matched->patterns.size(); ++i)
            if (matches(matched->patterns[i], name)) schemas.push_back(matched->schemas[i]);
    if (const Constraint* const rest = node.find(Keyword::kAdditionalProperties))
        if (schemas.empty()) schemas = rest->schemas;
    return schemas;
}

bool Validator::check_members(const Frame& frame) {
    for (std::size_t i = 0; i < frame.instance.children.size(); ++i) {
        for (const NodeId schema : member_schemas(frame.node, frame.instance.children[i].name))
            if (!evaluate_item(schema, frame, i)) return false;
        if (is_exhausted()) return false;
    }
    return true;
}

bool Validator::has_members(const Constraint& constraint, const JsonValue& names,
                            const JsonValue& instance) {
    for (const JsonValue& name : names.children) {
        steps_ += 1 + std::ssize(name.text) / 16;
        if (is_exhausted() || instance.find(name.text) == nullptr) return reject(constraint, &name);
    }
    return true;
}

bool Validator::check_object(const Constraint& constraint, const Frame& frame) {
    const JsonValue& instance = frame.instance;
    switch (constraint.keyword) {
        case Keyword::kMinProperties:
        case Keyword::kMaxProperties:
            return is_within(constraint, number_of(instance.children.size())) || reject(constraint);
        case Keyword::kRequired:
            return has_members(constraint, *constraint.operand, instance);
        case Keyword::kDependentRequired:
            steps_ += std::ssize(constraint.operand->children);
            return std::ranges::all_of(constraint.operand->children, [&](const JsonValue& names) {
                return !instance.find(names.name) || has_members(constraint, names, instance);
            });
        case Keyword::kPropertyNames:
            return std::ranges::all_of(instance.children, [&](const JsonValue& member) {
                const JsonValue name{.kind = JsonValue::Kind::kString, .text = member.name};
                return evaluate(constraint.schemas[0], name, nullptr) || reject(constraint);
            });
        default: {
            // The first of the three keywords for members checks them all.
            const bool is_first = &constraint == frame.node.constraints.data() ||
                                  (&constraint)[-1].keyword < Keyword::kProperties;
            return !is_first || check_members(frame);
        }
    }
}

bool Validator::check_in_place(const Constraint& constraint, const Frame& frame) {
    const auto holds = [&](NodeId node) { return evaluate(node, frame.instance, frame.evaluated); };
    switch (constraint.keyword) {
        case Keyword::kDependentSchemas:
            steps_ += std::ssize(constraint.schemas);
            for (std::size_t i = 0; i < constraint.schemas.size(); ++i)
                if (frame.instance.find(constraint.operand->children[i].name) != nullptr &&
                    !holds(constraint.schemas[i]))
                    return false;
            return true;
        case Keyword::kRef:
        case Keyword::kAllOf:
            return std::ranges::all_of(constraint.schemas, holds);
        case Keyword::kAnyOf:
            if (frame.evaluated == nullptr)
                return std::ranges::any_of(constraint.schemas, holds) || reject(constraint);
            return std::ranges::count_if(constraint.schemas, holds) > 0 || reject(constraint);
        case Keyword::kOneOf:
            return std::ranges::count_if(constraint.schemas, holds) == 1 || reject(constraint);
        case Keyword::kNot:
            return !evaluate(constraint.schemas[0], frame.instance, nullptr) || reject(constraint);
        case Keyword::kIf: {
            const Constraint* const branch =
                frame.node.find(holds(constraint.schemas[0]) ? Keyword::kThen : Keyword::kElse);
            return branch == nullptr || holds(branch->schemas[0]);
        }
        default:
            return true;  // `if` checks its branches.
    }
}

std::optional<std::string> Schema::find_error(std::string_view json, std::size_t* work) const {
    if (work != nullptr) *work += kParseStepsPerByte * json.size();
    const auto instance = parse_strict_json(json);
    if (!instance) return instance.error();
    Validator validator(*program_,
                        std::min(kStepsMin + kStepsPerByte * std::ssize(json), kStepsMax));
    const bool is_valid = validator.accepts(0, *instance);
    if (work != nullptr) *work += static_cast<std::size_t>(validator.steps());
    if (validator.is_exhausted()) return "the schema needs too many steps for a value of this size";
    return is_valid ? std::nullopt : std::optional(validator.error());
}

}  // namespace dlog::jsonschema
