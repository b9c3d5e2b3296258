/// Proves that a reader's schema accepts every instance of a writer's. The writer's side is a
/// *shape*: a conjunction of its nodes, and a set of types. A reader's node covers a shape if:
///
/// 1. the shape has no instance, or has an equal node; or the same goal is already open, which
///    makes this a proof by induction over the depth of the instance;
/// 2. the shape lists its values (`const`, `enum`), and the reader accepts each;
/// 3. each of the reader's keywords follows from a keyword of the shape; or
/// 4. it covers each case of the shape: each branch of an `anyOf` or `oneOf`, or each type.
///
/// Ignoring a keyword of the writer only enlarges the shape, so an unproven change is reported, and
/// an unsafe one never passes. For example, a new property is unsafe if the writer allowed
/// additional properties, since an old instance may have that member with another type.
#include <algorithm>
#include <bit>
#include <functional>
#include <set>
#include <tuple>
#include <utility>

#include "base/json.h"
#include "serde/jsonschema/schema.h"
#include "serde/jsonschema/validator.h"

namespace dlog::jsonschema {
namespace {

constexpr std::int64_t kProofStepsMax = 5'000'000;
constexpr int kProofDepthMax = 200;
constexpr std::size_t kReasonsMax = 20;

struct Conjunction {
    const Program* program = nullptr;
    std::vector<NodeId> nodes = {};
    Types types = kAnyType;
    /// The `anyOf` and `oneOf` of which one branch is among the nodes.
    std::set<const Constraint*> decided = {};

    void add(NodeId node) {
        add_conjuncts(*program, node, nodes);
        for (const Constraint* const type : find_all(Keyword::kType)) types &= type->types;
    }
    [[nodiscard]] std::vector<const Constraint*> find_all(Keyword keyword) const {
        std::vector<const Constraint*> found;
        for (const NodeId node : nodes)
            if (const Constraint* const one = program->nodes[node].find(keyword))
                found.push_back(one);
        return found;
    }
    /// Returns the first of the two keywords that is not decided, or null.
    [[nodiscard]] const Constraint* find_either(Keyword one, Keyword other) const {
        for (const Keyword keyword : {one, other})
            for (const Constraint* const found : find_all(keyword))
                if (!decided.contains(found)) return found;
        return nullptr;
    }
    [[nodiscard]] std::set<std::string_view> required() const {
        std::set<std::string_view> names;
        for (const Constraint* const list : find_all(Keyword::kRequired))
            for (const JsonValue& name : list->operand->children) names.insert(name.text);
        return names;
    }
};

using Reasons = std::vector<std::string>;

class Proof {
  public:
    Proof(const Program& reader, const Program& writer)
        : reader_(reader),
          writer_(writer),
          reads_(reader, kProofStepsMax),
          writes_(writer, kProofStepsMax) {}

    Reasons run() {
        Reasons reasons = check(0, conjunction(writer_, {0}), "#");
        if (steps_ > kProofStepsMax || reads_.is_exhausted() || writes_.is_exhausted())
            return {"the schemas are too complex to compare"};
        return reasons;
    }

  private:
    Conjunction conjunction(const Program& program, const std::vector<NodeId>& nodes) {
        Conjunction all{.program = &program};
        for (const NodeId node : nodes) all.add(node);
        steps_ += 1 + std::ssize(all.nodes);
        return all;
    }

    Validator& validator_of(const Conjunction& all) {
        return all.program == &reader_ ? reads_ : writes_;
    }

    Conjunction member_of(const Conjunction& all, std::string_view name) {
        std::vector<NodeId> nodes;
        for (const NodeId node : all.nodes)
            std::ranges::copy(validator_of(all).member_schemas(all.program->nodes[node], name),
                              back_inserter(nodes));
        return conjunction(*all.program, nodes);
    }

    Conjunction element_of(const Conjunction& shape, std::size_t index) {
        std::vector<NodeId> nodes;
        for (const NodeId node : shape.nodes)
            if (const auto schema = element_schema(writer_.nodes[node], index))
                nodes.push_back(*schema);
        return conjunction(writer_, nodes);
    }

    static std::optional<NodeId> element_schema(const Node& node, std::size_t index) {
        const Constraint* const prefix = node.find(Keyword::kPrefixItems);
        if (prefix != nullptr && index < prefix->schemas.size()) return prefix->schemas[index];
        const Constraint* const rest = node.find(Keyword::kItems);
        return rest == nullptr ? std::nullopt : std::optional(rest->schemas[0]);
    }

    // ---- Equality

    using Pairs = std::vector<std::pair<NodeId, NodeId>>;

    /// Compares two constraints, except for their subschemas, which it appends to `open`.
    bool are_alike(const Constraint* read, const Constraint* written, Pairs& open) {
        if (read == nullptr || written == nullptr) return read == written;
        if (read->keyword != written->keyword) return false;
        if (info_of(read->keyword).shape < Shape::kSchema)
            return compare(*read->operand, *written->operand, steps_) == 0;
        if (!std::ranges::equal(read->operand->children, written->operand->children, {},
                                &JsonValue::name, &JsonValue::name))
            return false;
        for (std::size_t i = 0; i < read->schemas.size(); ++i)
            open.emplace_back(read->schemas[i], written->schemas[i]);
        return true;
    }

    bool are_equal(Pairs open) {
        std::set<std::pair<NodeId, NodeId>> assumed;
        for (std::size_t i = 0; i < open.size(); ++i) {
            if (++steps_ > kProofStepsMax) return false;
            if (equal_.contains(open[i]) || !assumed.insert(open[i]).second) continue;
            if (!std::ranges::equal(reader_.nodes[open[i].first].constraints,
                                    writer_.nodes[open[i].second].constraints,
                                    [&](const Constraint& read, const Constraint& written) {
                                        return are_alike(&read, &written, open);
                                    }))
                return false;
        }
        equal_.merge(assumed);
        return true;
    }

    /// Whether a node of the shape agrees with `node` on all these keywords.
    bool is_unchanged(const Node& node, const Conjunction& shape,
                      std::initializer_list<Keyword> group) {
        return std::ranges::any_of(shape.nodes, [&](NodeId written) {
            Pairs open;
            for (const Keyword keyword : group)
                if (!are_alike(node.find(keyword), writer_.nodes[written].find(keyword), open))
                    return false;
            return are_equal(std::move(open));
        });
    }

    // ---- The four rules

    Reasons check(NodeId node, const Conjunction& shape, const std::string& path) {
        steps_ += std::ssize(shape.nodes);
        if (depth_ == kProofDepthMax) steps_ += kProofStepsMax;
        if (++steps_ > kProofStepsMax || shape.types == 0) return {};
        for (const NodeId written : shape.nodes)
            if (are_equal({{node, written}})) return {};
        // Programs have no in-place cycles, so a goal recurs only for a part of the instance.
        const auto goal = std::tuple(node, shape.nodes, shape.types, shape.decided);
        if (!open_.insert(goal).second) return {};
        ++depth_;
        const Constraint* const list = shape.find_either(Keyword::kConst, Keyword::kEnum);
        Reasons reasons = list ? check_values(node, *list, shape, path)
                               : check_keywords(reader_.nodes[node], shape, path);
        if (!list && !reasons.empty()) reasons = check_cases(node, shape, path, std::move(reasons));
        --depth_;
        open_.erase(goal);
        return reasons;
    }

    bool has_instance(const Conjunction& all, const JsonValue& value) {
        return (all.types & type_of(value)) != 0 &&
               std::ranges::all_of(
                   all.nodes, [&](NodeId node) { return validator_of(all).accepts(node, value); });
    }

    Reasons check_values(NodeId node, const Constraint& list, const Conjunction& shape,
                         const std::string& path) {
        for (const JsonValue* const value : list.values) {
            if (!has_instance(shape, *value) || reads_.accepts(node, *value)) continue;
            std::string text;
            append_json(text, *value);
            return {path + ": the reader rejects the writer's value " + text.substr(0, 100)};
        }
        return {};
    }

    Reasons check_cases(NodeId node, const Conjunction& shape, const std::string& path,
                        Reasons otherwise) {
        Reasons reasons;
        if (const Constraint* const choice = shape.find_either(Keyword::kOneOf, Keyword::kAnyOf)) {
            for (std::size_t i = 0; i < choice->schemas.size() && reasons.empty(); ++i) {
                Conjunction branch = shape;
                branch.decided.insert(choice);
                branch.add(choice->schemas[i]);
                reasons = check(node, branch, path);
            }
            return reasons;
        }
        const Node& read = reader_.nodes[node];
        if (std::has_single_bit(shape.types) ||
            (!read.find(Keyword::kAnyOf) && !read.find(Keyword::kOneOf)))
            return otherwise;
        for (Types type = 1; type <= kObject && reasons.empty(); type *= 2) {
            Conjunction part = shape;
            part.types &= type;
            reasons = check(node, part, path);
        }
        return reasons;
    }

    Reasons check_keywords(const Node& node, const Conjunction& shape, const std::string& path) {
        Reasons reasons;
        for (const Constraint& constraint : node.constraints) {
            const KeywordInfo& info = info_of(constraint.keyword);
            if ((info.applies_to & shape.types) == 0) continue;
            if (!follows(node, constraint, shape, path, reasons))
                reasons.push_back(path + ": the reader's " + json_string(info.name) +
                                  " may reject a value that the writer allows");
        }
        if (shape.types & kArray) check_elements(node, shape, path, reasons);
        if (shape.types & kObject) check_properties(node, shape, path, reasons);
        return reasons;
    }

    static void add(Reasons& reasons, Reasons more) {
        for (std::string& reason : more)
            if (reasons.size() < kReasonsMax) reasons.push_back(std::move(reason));
    }

    // ---- Rule 3

    /// Returns false, or adds better reasons, unless the constraint follows from the shape.
    bool follows(const Node& node, const Constraint& constraint, const Conjunction& shape,
                 const std::string& path, Reasons& reasons) {
        using enum Keyword;
        switch (constraint.keyword) {
            case kType:
                return (shape.types & ~constraint.types) == 0;
            case kRequired: {
                const std::set<std::string_view> required = shape.required();
                for (const JsonValue& name : constraint.operand->children)
                    if (!required.contains(name.text))
                        add(reasons, {path + ": the reader requires the property " +
                                      json_string(name.text) + ", and the writer does not"});
                return true;
            }
            case kRef:
            case kAllOf:
                for (const NodeId part : constraint.schemas) add(reasons, check(part, shape, path));
                return true;
            case kAnyOf:
            case kOneOf:
                return is_unchanged(node, shape, {constraint.keyword}) ||
                       has_covering_branch(constraint, shape, path);
            case kContains:
                return is_unchanged(node, shape, {kContains, kMinContains, kMaxContains});
            case kIf:
                return is_unchanged(node, shape, {kIf, kThen, kElse});
            case kUniqueItems:
                return !constraint.operand->is_true() || is_unchanged(node, shape, {kUniqueItems});
                // clang-format off
            case kPrefixItems: case kItems: case kProperties: case kPatternProperties:
            case kAdditionalProperties: case kMinContains: case kMaxContains:
            case kThen: case kElse:
                return true;  // These are checked in groups.
            // clang-format on
            case kUnevaluatedItems:
            case kUnevaluatedProperties:
                return reader_.nodes[constraint.schemas[0]].constraints.empty();
            default:
                return has_tighter_bound(constraint, shape) ||
                       is_unchanged(node, shape, {constraint.keyword});
        }
    }

    static bool has_tighter_bound(const Constraint& bound, const Conjunction& shape) {
        using enum Keyword;
        const KeywordInfo& info = info_of(bound.keyword);
        const auto has = [&](Keyword keyword, auto is_tighter) {
            return std::ranges::any_of(shape.find_all(keyword), [&](const Constraint* written) {
                return is_tighter(written->number, bound.number);
            });
        };
        switch (bound.keyword) {
            case kMultipleOf:
                return has(kMultipleOf, std::mem_fn(&Number::is_multiple_of)) ||
                       (!(shape.types & kFraction) && Number::of("1").is_multiple_of(bound.number));
            case kMinimum:
            case kExclusiveMinimum:
                return has(kExclusiveMinimum, std::greater_equal()) ||
                       has(kMinimum, std::greater()) || has(bound.keyword, std::equal_to());
            case kMaximum:
            case kExclusiveMaximum:
                return has(kExclusiveMaximum, std::less_equal()) || has(kMaximum, std::less()) ||
                       has(bound.keyword, std::equal_to());
            default:
                if (info.shape != Shape::kCount) return false;
                if (info.name.starts_with("max")) return has(bound.keyword, std::less_equal());
                return bound.number == Number() || has(bound.keyword, std::greater_equal());
        }
    }

    bool has_covering_branch(const Constraint& choice, const Conjunction& shape,
                             const std::string& path) {
        for (const NodeId& branch : choice.schemas) {
            if (!check(branch, shape, path).empty()) continue;
            return choice.keyword == Keyword::kAnyOf ||
                   std::ranges::all_of(choice.schemas, [&](const NodeId& other) {
                       return &other == &branch ||
                              are_disjoint(conjunction(reader_, {other}), shape, 3);
                   });
        }
        return false;
    }

    /// Proves it by types, by listed values, or by a required member up to `depth` levels down.
    bool are_disjoint(const Conjunction& one, const Conjunction& other, int depth) {
        const Types common = one.types & other.types;
        if (common == 0 || steps_ > kProofStepsMax) return true;
        for (const Conjunction* const side : {&one, &other})
            if (const Constraint* const list = side->find_either(Keyword::kConst, Keyword::kEnum))
                return std::ranges::none_of(list->values, [&](const JsonValue* value) {
                    return has_instance(one, *value) && has_instance(other, *value);
                });
        if (common != kObject || depth == 0) return false;
        std::set<std::string_view> names = one.required();
        names.merge(other.required());
        return std::ranges::any_of(names, [&](std::string_view name) {
            return are_disjoint(member_of(one, name), member_of(other, name), depth - 1);
        });
    }

    void check_elements(const Node& node, const Conjunction& shape, const std::string& path,
                        Reasons& reasons) {
        const Constraint* const own = node.find(Keyword::kPrefixItems);
        std::size_t count = own == nullptr ? 0 : own->schemas.size();
        for (const Constraint* const prefix : shape.find_all(Keyword::kPrefixItems))
            count = std::max(count, prefix->schemas.size());
        // The index `count` stands for all further elements.
        for (std::size_t i = 0; i <= count; ++i)
            if (const auto schema = element_schema(node, i))
                add(reasons, check(*schema, element_of(shape, i),
                                   path + '/' + (i == count ? "*" : std::to_string(i))));
    }

    void check_properties(const Node& node, const Conjunction& shape, const std::string& path,
                          Reasons& reasons) {
        std::set<std::string_view> names;
        for (const Constraint* const named : shape.find_all(Keyword::kProperties))
            for (const JsonValue& member : named->operand->children) names.insert(member.name);
        if (const Constraint* const named = node.find(Keyword::kProperties))
            for (const JsonValue& member : named->operand->children) names.insert(member.name);
        for (const std::string_view name : names) {
            const Conjunction member = member_of(shape, name);
            const std::string place = path + '/' + std::string(name);
            for (const NodeId schema : reads_.member_schemas(node, name)) {
                Reasons more = check(schema, member, place);
                if (!more.empty() && member.nodes.empty())
                    more = {place +
                            ": only the reader declares the property, and the writer allows "
                            "any value, because it lacks \"additionalProperties\": false"};
                add(reasons, std::move(more));
            }
        }
        if (const Constraint* const matched = node.find(Keyword::kPatternProperties))
            for (std::size_t i = 0; i < matched->schemas.size(); ++i)
                check_other_members(node, matched->schemas[i], &matched->operand->children[i].name,
                                    shape, path, reasons);
        if (const Constraint* const rest = node.find(Keyword::kAdditionalProperties))
            check_other_members(node, rest->schemas[0], nullptr, shape, path, reasons);
    }

    /// Checks the members that no `properties` names, and to which the reader applies `schema`:
    /// those that match `pattern`, or else its additional ones. One writer's node must suffice.
    void check_other_members(const Node& node, NodeId schema, const std::string* pattern,
                             const Conjunction& shape, const std::string& path, Reasons& reasons) {
        const std::string place = path + "/*";
        Reasons best = check(schema, conjunction(writer_, {}), place);
        for (std::size_t i = 0; i < shape.nodes.size() && !best.empty(); ++i) {
            const auto cases = member_cases(node, pattern, writer_.nodes[shape.nodes[i]]);
            if (cases.empty()) continue;
            best.clear();
            for (const NodeId one : cases)
                add(best, check(schema, conjunction(writer_, {one}), place));
        }
        add(reasons, std::move(best));
    }

    /// Returns subschemas of `written`, of which at least one applies to each such member. Returns
    /// none if a member may be unconstrained.
    static std::vector<NodeId> member_cases(const Node& read, const std::string* pattern,
                                            const Node& written) {
        const Constraint* const matched = written.find(Keyword::kPatternProperties);
        if (pattern != nullptr && matched != nullptr)
            if (const auto same = matched->schema_named(*pattern)) return {*same};
        const Constraint* const rest = written.find(Keyword::kAdditionalProperties);
        if (rest == nullptr) return {};
        std::vector<NodeId> cases = rest->schemas;
        const Constraint* const own = pattern ? nullptr : read.find(Keyword::kPatternProperties);
        for (std::size_t i = 0; matched != nullptr && i < matched->schemas.size(); ++i)
            if (own == nullptr || !own->schema_named(matched->operand->children[i].name))
                cases.push_back(matched->schemas[i]);
        return cases;
    }

    const Program& reader_;
    const Program& writer_;
    Validator reads_;
    Validator writes_;
    std::set<std::pair<NodeId, NodeId>> equal_;
    std::set<std::tuple<NodeId, std::vector<NodeId>, Types, std::set<const Constraint*>>> open_;
    std::int64_t steps_ = 0;
    int depth_ = 0;
};

}  // namespace

std::vector<std::string> Schema::find_incompatibilities(const Schema& writer) const {
    if (program_ == writer.program_) return {};
    return Proof(*program_, *writer.program_).run();
}

}  // namespace dlog::jsonschema
