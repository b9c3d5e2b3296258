#include "metadata/acls.h"

#include <expected>
#include <string>
#include <utility>

#include "access/rule_input.h"
#include "metadata/state.h"

namespace dlog::metadata {

using protocol::ErrorCode;

namespace {

std::expected<access::Rule, std::string> check(const CreateAcls::Creation& creation) {
    auto rule = access::make_rule(creation.names, creation.numbers);
    if (!rule) return rule;
    if (auto checked = access::check_rule(*rule); !checked) {
        return std::unexpected(std::move(checked.error()));
    }
    return rule;
}

/// Replay does not check this, so that it never drops a DENY.
Rejection check_new_condition(const access::Rule& rule) {
    if (!rule.is_conditional()) return {};
    const auto checked = access::check_condition(rule);
    if (checked) return {};
    return {ErrorCode::kInvalidRequest, "The ACL is rejected: " + checked.error() + "."};
}

Rejection reject_too_many() {
    return {ErrorCode::kPolicyViolation, "A request can change at most " +
                                             std::to_string(kAclsPerRequestMax) +
                                             " ACLs: split it into several."};
}

}  // namespace

Decision<CreateAclsReply> decide(const State& state, const CreateAcls& request) {
    Decision<CreateAclsReply> decision;
    access::Rules rules = state.rules();
    for (const CreateAcls::Creation& creation : request.creations) {
        Rejection& rejection = decision.reply.emplace_back();
        const auto rule = check(creation);
        if (!rule) {
            rejection = {ErrorCode::kInvalidRequest, rule.error()};
        } else if (rules.contains(*rule)) {
            continue;
        } else if (decision.records.size() == kAclsPerRequestMax) {
            rejection = reject_too_many();
        } else {
            rejection = check_new_condition(*rule);
            if (rejection.code != ErrorCode::kNone) continue;
            rules.add(*rule);
            decision.records.emplace_back(acl_record(*rule));
        }
    }
    return decision;
}

Decision<DeleteAclsReply> decide(const State& state, const DeleteAcls& request) {
    Decision<DeleteAclsReply> decision;
    access::Rules rules = state.rules();
    for (const DeleteAcls::Filter& asked : request.filters) {
        DeletedAcls& deleted = decision.reply.emplace_back();
        const auto filter = access::make_filter(asked.names, asked.numbers);
        if (!filter) {
            deleted.rejection = {ErrorCode::kInvalidRequest, filter.error()};
            continue;
        }
        std::vector<access::Rule> found = state.rules().matching(*filter);
        if (decision.records.size() + found.size() > kAclsPerRequestMax) {
            deleted.rejection = reject_too_many();
            continue;
        }
        for (const access::Rule& rule : found) {
            if (!rules.contains(rule)) continue;
            rules.remove(rule);
            decision.records.emplace_back(acl_record(rule, true));
        }
        deleted.rules = std::move(found);
    }
    return decision;
}

AclRecord acl_record(const access::Rule& rule, bool is_removed) {
    AclRecord record;
    record.resource_type = static_cast<std::int8_t>(rule.resource_type);
    record.pattern_type = static_cast<std::int8_t>(rule.pattern_type);
    record.resource_name = rule.resource_name;
    record.principal = rule.principal;
    record.host = rule.host;
    record.operation = static_cast<std::int8_t>(rule.operation);
    record.permission = static_cast<std::int8_t>(rule.permission);
    record.is_removed = is_removed;
    return record;
}

std::optional<access::Rule> rule_of(const AclRecord& record) {
    const auto rule = check({.names = {.resource_name = record.resource_name,
                                       .principal = record.principal,
                                       .host = record.host},
                             .numbers = {.resource_type = record.resource_type,
                                         .pattern_type = record.pattern_type,
                                         .operation = record.operation,
                                         .permission = record.permission}});
    return rule ? std::optional(*rule) : std::nullopt;
}

}  // namespace dlog::metadata
