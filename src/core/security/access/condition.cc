#include "access/condition.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "access/host.h"
#include "access/rule.h"
#include "base/json.h"
#include "base/sorted.h"

namespace dlog::access {

namespace {

using cel::Evaluation;
using cel::Value;

constexpr std::string_view kConditionVariables[] = {"user", "resource"};
constexpr std::size_t kResourceVariable = 1;
constexpr std::string_view kUserAttributes[] = {"name", "groups", "address", "claims"};
/// About 0.2 ms. That suffices to search the groups of the largest token.
constexpr std::uint64_t kConditionStepsMax = 20'000;

constexpr std::string_view kAttributesHint =
    "a condition can read user.name, user.groups, user.address, user.claims.NAME, "
    "user.claims['NAME'] and resource.name";
constexpr std::string_view kPresenceError =
    "has() cannot test an attribute of the user: one that is missing always denies access";

std::string_view take_identifier(std::string_view& rest) {
    const auto is_part = [](char c) {
        return c == '_' || (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') ||
               (c >= 'A' && c <= 'Z');
    };
    const std::string_view name(rest.begin(), std::ranges::find_if_not(rest, is_part));
    rest.remove_prefix(name.size());
    return name;
}

/// Consumes the string literal at the start of `rest`, and returns its text with any escapes.
std::string_view take_literal(std::string_view& rest) {
    std::size_t end = 1;
    while (end < rest.size() && rest[end] != rest[0]) end += rest[end] == '\\' ? 2 : 1;
    const std::string_view text = rest.substr(1, end - 1);
    rest.remove_prefix(std::min(end + 1, rest.size()));
    return text;
}

/// Consumes `.name` or `['name']`, and returns the name. Returns "" if neither follows.
std::string_view take_member(std::string_view& rest) {
    const bool is_index = rest.starts_with("['") || rest.starts_with("[\"");
    if (!is_index && !rest.starts_with('.')) return {};
    rest.remove_prefix(1);
    const std::string_view name = is_index ? take_literal(rest) : take_identifier(rest);
    if (is_index && rest.starts_with(']')) rest.remove_prefix(1);
    return rest.starts_with('(') ? std::string_view() : name;
}

/// A map in which every key exists, if only as an error, and that cannot be listed.
template <class Get>
class Attributes final : public cel::Object {
  public:
    explicit Attributes(Get get) : get_(std::move(get)) {}
    bool find(std::string_view key, Value& found, Evaluation& evaluation) const override {
        found = get_(key, evaluation);
        return true;
    }
    Value keys(Evaluation& /*evaluation*/) const override { return Value::error(kAttributesHint); }

  private:
    Get get_;
};

/// Lists of grants authorize a role or `User:*`, which stand for users with any name.
Value name_value(const Principal& principal) {
    if (principal.type != kUserType || principal.name == kWildcard)
        return Value::error("the user's name is unknown");
    return Value::string_or_bytes(principal.name);
}

Value groups_value(const Caller& caller, Evaluation& evaluation) {
    if (std::ranges::count(caller.groups, kUnknownGroups) > 0)
        return Value::error("the user's groups are unknown");
    const std::span<Value> names = evaluation.allocate<Value>(caller.groups.size());
    std::ranges::transform(caller.groups, names.begin(), Value::string_or_bytes);
    return Value::list(names);
}

}  // namespace

std::string claim_key(std::string_view name) {
    return json_string(name) + ':';
}

/// Serves only the attributes that `find_attributes` has recorded. So `inputs` is complete even for
/// an expression that misleads that simple scanner.
class Condition::Scope final : public cel::Variables {
  public:
    Scope(const Condition& condition, const Caller& caller,
          std::optional<std::string_view> resource)
        : condition_(condition), caller_(caller), resource_name_(resource) {}

    Value get(std::size_t index, Evaluation& /*evaluation*/) const override {
        return Value::object(index == kResourceVariable ? resource_ : user_);
    }

  private:
    struct Getter {
        const Scope* scope;
        Value (Scope::*member)(std::string_view, Evaluation&) const;
        Value operator()(std::string_view key, Evaluation& evaluation) const {
            return (scope->*member)(key, evaluation);
        }
    };

    Value user(std::string_view key, Evaluation& evaluation) const {
        if (std::ranges::count(condition_.attributes_, key) == 0)
            return Value::error(kAttributesHint);
        if (key == "name") return name_value(caller_.principal);
        if (key == "groups") return groups_value(caller_, evaluation);
        if (key == "claims") return Value::object(claims_);
        if (caller_.host.empty()) return Value::error("the user's address is unknown");
        return Value::string_or_bytes(evaluation.join({normal_host(caller_.host)}));
    }

    Value claim(std::string_view name, Evaluation& evaluation) const {
        const std::string key = claim_key(name);
        if (std::ranges::count(condition_.claim_keys_, key) == 0)
            return Value::error(kAttributesHint);
        for (const std::string_view claim : caller_.claims) {
            if (claim.starts_with(key)) return Value::json(claim.substr(key.size()), evaluation);
        }
        return Value::error(evaluation.join({"the user has no claim '", name, "'"}));
    }

    Value resource(std::string_view key, Evaluation& /*evaluation*/) const {
        if (key != "name" || !resource_name_) return Value::error(kAttributesHint);
        return Value::string_or_bytes(*resource_name_);
    }

    const Condition& condition_;
    const Caller& caller_;
    const std::optional<std::string_view> resource_name_;
    const Attributes<Getter> user_{{this, &Scope::user}};
    const Attributes<Getter> claims_{{this, &Scope::claim}};
    const Attributes<Getter> resource_{{this, &Scope::resource}};
};

Condition::Condition(std::string_view text) {
    auto program = cel::Program::compile(text, kConditionVariables);
    if (!program) {
        error_ = std::move(program).error();
    } else if (!program->may_be_bool()) {
        error_ = "its result is not a bool";
    } else if (auto found = find_attributes(text); !found) {
        error_ = std::move(found).error();
    } else {
        program_ = *std::move(program);
    }
}

std::expected<void, std::string> Condition::find_attributes(std::string_view text) {
    for (std::string_view rest = text; !rest.empty();) {
        if (rest[0] == '"' || rest[0] == '\'') {
            take_literal(rest);
            continue;
        }
        const std::string_view before = text.substr(0, text.size() - rest.size());
        const std::string_view variable = take_identifier(rest);
        if (variable.empty()) rest.remove_prefix(1);
        if (before.ends_with('.') || std::ranges::count(kConditionVariables, variable) == 0)
            continue;
        const bool is_user = variable != kConditionVariables[kResourceVariable];
        const std::string_view attribute = take_member(rest);
        const bool is_claim = is_user && attribute == "claims";
        const std::string_view claim = is_claim ? take_member(rest) : "";
        if (is_claim  ? claim.empty() || claim.contains('\\')
            : is_user ? std::ranges::count(kUserAttributes, attribute) == 0
                      : attribute != "name")
            return std::unexpected(std::string(kAttributesHint));
        if (before.ends_with("has(") && rest.starts_with(')'))
            return std::unexpected(std::string(kPresenceError));
        if (is_user) attributes_.emplace_back(attribute);
        if (is_claim) claim_keys_.push_back(claim_key(claim));
    }
    sort_unique(claim_keys_);
    return {};
}

std::expected<bool, std::string> Condition::test(const Caller& caller,
                                                 std::optional<std::string_view> resource) const {
    if (!program_) return std::unexpected(error_);
    Evaluation evaluation(kConditionStepsMax);
    return program_->test(Scope(*this, caller, resource), evaluation);
}

bool Condition::reads_resource() const {
    return program_ && program_->uses(kResourceVariable);
}

Caller Condition::inputs(const Caller& caller) const {
    const auto reads = [&](std::string_view attribute) {
        return std::ranges::count(attributes_, attribute) > 0;
    };
    Caller read;
    if (reads("name")) read.principal = caller.principal;
    if (reads("groups")) read.groups = caller.groups;
    if (reads("address")) read.host = caller.host;
    for (const std::string& claim : caller.claims) {
        const auto names_it = [&](const std::string& key) { return claim.starts_with(key); };
        if (std::ranges::any_of(claim_keys_, names_it)) read.claims.push_back(claim);
    }
    return read;
}

}  // namespace dlog::access
