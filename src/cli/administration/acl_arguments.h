/// Parses the arguments of `dlog acl` into principals, resources and operations.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "access/rule.h"
#include "access/rule_input.h"

namespace dlog::cli {

struct Invocation;

using access::principal_text;

/// One operation on one resource, or on all resources that match a pattern.
struct Action {
    access::ResourceType type = access::ResourceType::kTopic;
    access::PatternType pattern = access::PatternType::kLiteral;
    std::string name;
    access::Operation operation = access::Operation::kAll;
};

/// Returns the resources on the command line, each with the operation kAny.
[[nodiscard]] std::vector<Action> named_resources(const Invocation& invocation);

/// Returns the operations selected by --produce, --consume and --operation, or a usage error.
[[nodiscard]] std::expected<std::vector<Action>, std::string> named_actions(
    const Invocation& invocation);

/// Returns the ACLs to add: one per combination of principal, operation and host.
[[nodiscard]] std::expected<std::vector<access::Rule>, std::string> named_rules(
    const Invocation& invocation);

/// Returns filters that match the ACLs `named_rules` would add. An omitted option matches any
/// value.
[[nodiscard]] std::expected<std::vector<access::RuleFilter>, std::string> named_filters(
    const Invocation& invocation);

}  // namespace dlog::cli
