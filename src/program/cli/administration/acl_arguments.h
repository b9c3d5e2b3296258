/// Reads the arguments of `dlog acl` as principals, resources and operations.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "access/rule.h"

namespace dlog::cli {

struct Invocation;

/// `ann` is `User:ann`; `Role:analyst` stays as it is.
[[nodiscard]] std::string principal_text(std::string_view name);

/// One operation on one resource, or on all resources that match a pattern.
struct Action {
    access::ResourceType type = access::ResourceType::kTopic;
    access::PatternType pattern = access::PatternType::kLiteral;
    std::string name;
    access::Operation operation = access::Operation::kAll;
};

/// The resources that the command line names, each with the operation kAny.
[[nodiscard]] std::vector<Action> named_resources(const Invocation& invocation);

/// The operations of --produce, --consume and --operation. The error is a sentence.
[[nodiscard]] std::expected<std::vector<Action>, std::string> named_actions(
    const Invocation& invocation);

/// The rules to add: one for each combination of principal, operation and host.
[[nodiscard]] std::expected<std::vector<access::Rule>, std::string> named_rules(
    const Invocation& invocation);

/// Filters for the rules to delete: those that `named_rules` would add. If an option is missing,
/// its field matches every rule.
[[nodiscard]] std::expected<std::vector<access::RuleFilter>, std::string> named_filters(
    const Invocation& invocation);

}  // namespace dlog::cli
