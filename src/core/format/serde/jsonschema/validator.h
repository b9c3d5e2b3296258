/// Evaluates a program on an instance (JSON Schema 2020-12: Core §10 and §11, Validation §6).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "serde/jsonschema/program.h"

namespace dlog::jsonschema {

/// A *step* is about 10 ns of work. The program must outlive the validator.
class Validator {
  public:
    Validator(const Program& program, std::int64_t steps_max)
        : program_(program), steps_max_(steps_max) {}

    /// The result is meaningless once `is_exhausted` is true.
    [[nodiscard]] bool accepts(NodeId node, const JsonValue& instance) {
        return evaluate(node, instance, nullptr);
    }
    /// Whether the evaluation has exceeded its steps, or the limit on its recursion.
    [[nodiscard]] bool is_exhausted() const { return steps_ > steps_max_; }
    [[nodiscard]] std::int64_t steps() const { return steps_ + pattern_steps_; }
    /// Describes the last rejection. The instance must still exist.
    [[nodiscard]] std::string error() const;

    /// Returns the subschemas that the node's `properties`, `patternProperties` and
    /// `additionalProperties` apply to a member.
    [[nodiscard]] std::vector<NodeId> member_schemas(const Node& node, std::string_view name);

  private:
    /// For each item of an instance, whether a keyword has evaluated it.
    using Evaluated = std::vector<bool>;
    /// The evaluation of one node. `evaluated` is null unless a keyword needs it.
    struct Frame {
        const Node& node;
        const JsonValue& instance;
        Evaluated* evaluated;
    };

    bool evaluate(NodeId id, const JsonValue& instance, Evaluated* evaluated);
    bool evaluate_item(NodeId node, const Frame& frame, std::size_t index);
    bool check(const Constraint& constraint, const Frame& frame);
    bool check_scalar(const Constraint& constraint, const JsonValue& instance);
    bool check_array(const Constraint& constraint, const Frame& frame);
    bool check_object(const Constraint& constraint, const Frame& frame);
    bool check_in_place(const Constraint& constraint, const Frame& frame);
    bool check_contains(const Constraint& constraint, const Frame& frame);
    bool check_members(const Frame& frame);
    bool has_members(const Constraint& constraint, const JsonValue& names,
                     const JsonValue& instance);
    bool has_unique_items(const JsonValue& instance);
    bool matches(const Pattern& pattern, std::string_view text);
    bool reject(const Constraint& constraint, const JsonValue* member = nullptr);

    const Program& program_;
    const std::int64_t steps_max_;
    std::int64_t steps_ = 0;
    /// The worst case of the regular expressions. It is usually far too high, so it has its own
    /// limit, which does not depend on the instance's size.
    std::int64_t pattern_steps_ = 0;
    int depth_ = 0;

    /// The last rejection: its keyword, a missing member's name, and the path to the rejected
    /// value, innermost first, as pairs of a parent and its item.
    const Constraint* violated_ = nullptr;
    const JsonValue* missing_ = nullptr;
    std::vector<std::pair<const JsonValue*, const JsonValue*>> path_;
};

}  // namespace dlog::jsonschema
