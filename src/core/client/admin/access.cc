#include "client/admin/access.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <string_view>

#include "access/caller_settings.h"
#include "base/bytes.h"
#include "base/random_bytes.h"
#include "base/result.h"
#include "client/outcome.h"
#include "port/entropy.h"
#include "port/ports.h"
#include "port/spawn.h"
#include "protocol/messages/alter_user_scram_credentials.h"
#include "protocol/messages/api_versions.h"
#include "protocol/messages/create_acls.h"
#include "protocol/messages/delete_acls.h"
#include "protocol/messages/describe_acls.h"
#include "protocol/messages/describe_configs.h"
#include "protocol/messages/describe_user_scram_credentials.h"
#include "protocol/messages/incremental_alter_configs.h"
#include "protocol/messages/list_config_resources.h"
#include "sasl/mock_credentials.h"
#include "sasl/saslprep.h"

namespace dlog::client {

using sasl::ScramMechanism;

namespace {

constexpr ScramMechanism kMechanisms[] = {ScramMechanism::kSha256, ScramMechanism::kSha512};
/// DLog's own ConfigResource types (metadata/alter_configs.h). A role's only setting is "members".
constexpr std::int8_t kRoleResource = 100;
constexpr std::int8_t kCallerResource = 101;
constexpr std::string_view kMembers = "members";

/// Collects the message of a successful result. Several results may carry the same message.
void add_remark(std::vector<std::string>& remarks, const std::optional<std::string>& message) {
    if (message.value_or("").empty()) return;
    if (std::ranges::find(remarks, *message) == remarks.end()) remarks.push_back(*message);
}

template <class Number>
std::int8_t number(Number value) {
    return static_cast<std::int8_t>(value);
}

Result<access::Rule> rule_in(access::Rule names, access::RuleNumbers numbers) {
    auto rule = access::make_rule(std::move(names), numbers);
    if (!rule) return unexpected(Error{.kind = ErrorKind::kBadResponse, .detail = rule.error()});
    return *std::move(rule);
}

std::vector<std::string> lines_in(std::string_view text) {
    std::vector<std::string> lines;
    while (!text.empty()) {
        const std::size_t end = std::min(text.find('\n'), text.size());
        lines.emplace_back(text.substr(0, end));
        text.remove_prefix(std::min(end + 1, text.size()));
    }
    return lines;
}

/// Apache Kafka would accept a conditional DENY, and never apply it.
port::Task<Result<void>> check_conditions_supported(Cluster& cluster, Instant deadline) {
    protocol::ApiVersionsRequest request;
    request.client_software_name = "dlog";
    request.client_software_version = "1";
    DLOG_CO_TRY_ASSIGN(const auto answer, co_await cluster.call_any(std::move(request), deadline));
    for (const auto& feature : answer->finalized_features) {
        if (feature.name == "dlog.version") co_return Result<void>();
    }
    co_return outcome(protocol::ErrorCode::kUnsupportedVersion,
                      "An ACL with a condition needs a DLog cluster.");
}

port::Task<Result<void>> send_alteration(Cluster& cluster,
                                         protocol::AlterUserScramCredentialsRequest request,
                                         Instant deadline) {
    DLOG_CO_TRY_ASSIGN(const auto answer, co_await cluster.call_any(std::move(request), deadline));
    for (const auto& result : answer->results) {
        DLOG_CO_TRY(outcome(result.error_code, result.error_message));
    }
    co_return Result<void>();
}

}  // namespace

// ---- ACLs ----

port::Task<Result<std::vector<access::Rule>>> describe_rules(Cluster& cluster,
                                                             access::RuleFilter filter,
                                                             Instant deadline) {
    protocol::DescribeAclsRequest request;
    request.resource_type_filter = number(filter.resource_type);
    request.resource_name_filter = std::move(filter.resource_name);
    request.pattern_type_filter = number(filter.pattern_type);
    request.principal_filter = std::move(filter.principal);
    request.host_filter = std::move(filter.host);
    request.operation = number(filter.operation);
    request.permission_type = number(filter.permission);
    DLOG_CO_TRY_ASSIGN(const auto answer, co_await cluster.call_any(std::move(request), deadline));
    DLOG_CO_TRY(outcome(answer->error_code, answer->error_message));
    std::vector<access::Rule> rules;
    for (const auto& resource : answer->resources) {
        for (const auto& acl : resource.acls) {
            DLOG_CO_TRY_ASSIGN(rules.emplace_back(),
                               rule_in({.resource_name = resource.resource_name,
                                        .principal = acl.principal,
                                        .host = acl.host},
                                       {.resource_type = resource.resource_type,
                                        .pattern_type = resource.pattern_type,
                                        .operation = acl.operation,
                                        .permission = acl.permission_type}));
        }
    }
    co_return rules;
}

port::Task<Result<std::vector<std::string>>> create_rules(Cluster& cluster,
                                                          std::vector<access::Rule> rules,
                                                          Instant deadline) {
    if (std::ranges::any_of(rules, &access::Rule::is_conditional))
        DLOG_CO_TRY(co_await check_conditions_supported(cluster, deadline));
    protocol::CreateAclsRequest request;
    for (access::Rule& rule : rules) {
        request.creations.push_back({.resource_type = number(rule.resource_type),
                                     .resource_name = std::move(rule.resource_name),
                                     .resource_pattern_type = number(rule.pattern_type),
                                     .principal = std::move(rule.principal),
                                     .host = std::move(rule.host),
                                     .operation = number(rule.operation),
                                     .permission_type = number(rule.permission)});
    }
    DLOG_CO_TRY_ASSIGN(const auto answer, co_await cluster.call_any(std::move(request), deadline));
    std::vector<std::string> remarks;
    for (const auto& result : answer->results) {
        DLOG_CO_TRY(outcome(result.error_code, result.error_message));
        add_remark(remarks, result.error_message);
    }
    co_return remarks;
}

port::Task<Result<DeletedRules>> delete_rules(Cluster& cluster,
                                              std::vector<access::RuleFilter> filters,
                                              Instant deadline) {
    protocol::DeleteAclsRequest request;
    for (access::RuleFilter& filter : filters) {
        request.filters.push_back({.resource_type_filter = number(filter.resource_type),
                                   .resource_name_filter = std::move(filter.resource_name),
                                   .pattern_type_filter = number(filter.pattern_type),
                                   .principal_filter = std::move(filter.principal),
                                   .host_filter = std::move(filter.host),
                                   .operation = number(filter.operation),
                                   .permission_type = number(filter.permission)});
    }
    DLOG_CO_TRY_ASSIGN(const auto answer, co_await cluster.call_any(std::move(request), deadline));
    DeletedRules deleted;
    std::vector<access::Rule>& rules = deleted.rules;
    for (const auto& result : answer->filter_results) {
        DLOG_CO_TRY(outcome(result.error_code, result.error_message));
        add_remark(deleted.remarks, result.error_message);
        for (const auto& acl : result.matching_acls) {
            DLOG_CO_TRY(outcome(acl.error_code, acl.error_message));
            DLOG_CO_TRY_ASSIGN(access::Rule rule, rule_in({.resource_name = acl.resource_name,
                                                           .principal = acl.principal,
                                                           .host = acl.host},
                                                          {.resource_type = acl.resource_type,
                                                           .pattern_type = acl.pattern_type,
                                                           .operation = acl.operation,
                                                           .permission = acl.permission_type}));
            // Several filters may match the same ACL.
            if (std::ranges::find(rules, rule) == rules.end()) rules.push_back(std::move(rule));
        }
    }
    co_return deleted;
}

// ---- users ----

port::Task<Result<std::vector<User>>> describe_users(Cluster& cluster, Instant deadline) {
    protocol::DescribeUserScramCredentialsRequest request;
    request.users.reset();
    DLOG_CO_TRY_ASSIGN(const auto answer, co_await cluster.call_any(std::move(request), deadline));
    DLOG_CO_TRY(outcome(answer->error_code, answer->error_message));
    std::vector<User> users;
    for (const auto& result : answer->results) {
        DLOG_CO_TRY(outcome(result.error_code, result.error_message));
        User& user = users.emplace_back(User{.name = result.user, .mechanisms = {}});
        for (const auto& info : result.credential_infos) {
            for (const ScramMechanism mechanism : kMechanisms) {
                if (number(mechanism) != info.mechanism) continue;
                user.mechanisms.emplace_back(mechanism, info.iterations);
            }
        }
    }
    co_return users;
}

port::Task<Result<void>> set_password(Cluster& cluster, std::string user, std::string password,
                                      Instant deadline) {
    protocol::AlterUserScramCredentialsRequest request;
    // Owns the bytes that the request refers to.
    std::vector<digest::Bytes> kept;
    kept.reserve(2 * std::size(kMechanisms));
    for (const ScramMechanism mechanism : kMechanisms) {
        digest::Bytes& salt = kept.emplace_back(sasl::kSaltBytes);
        fill_random(salt, cluster.ports().entropy);
        digest::Bytes& salted = kept.emplace_back();
        // Hashing takes milliseconds, and the console calls this on a node's event loop.
        co_await cluster.ports().spawn.offload([&] {
            salted = sasl::salt_password(mechanism, password, salt, sasl::kScramIterationsMin);
        });
        const bool is_dual = sasl::is_dual(mechanism, salted);
        request.upsertions.push_back({.name = user,
                                      .mechanism = is_dual ? sasl::kDualSha256 : number(mechanism),
                                      .iterations = sasl::kScramIterationsMin,
                                      .salt = ByteView(salt),
                                      .salted_password = ByteView(salted)});
    }
    co_return co_await send_alteration(cluster, std::move(request), deadline);
}

port::Task<Result<void>> delete_user(Cluster& cluster, User user, Instant deadline) {
    protocol::AlterUserScramCredentialsRequest request;
    for (const auto& [mechanism, iterations] : user.mechanisms) {
        request.deletions.push_back({.name = user.name, .mechanism = number(mechanism)});
    }
    co_return co_await send_alteration(cluster, std::move(request), deadline);
}

// ---- roles ----

port::Task<Result<std::vector<Role>>> describe_roles(Cluster& cluster, Instant deadline) {
    protocol::ListConfigResourcesRequest list;
    list.resource_types = {kRoleResource};
    DLOG_CO_TRY_ASSIGN(const auto names, co_await cluster.call_any(std::move(list), deadline));
    DLOG_CO_TRY(outcome(names->error_code, std::nullopt));
    protocol::DescribeConfigsRequest request;
    for (const auto& resource : names->config_resources) {
        request.resources.push_back({.resource_type = kRoleResource,
                                     .resource_name = resource.resource_name,
                                     .configuration_keys = std::nullopt});
    }
    std::vector<Role> roles;
    if (request.resources.empty()) co_return roles;
    DLOG_CO_TRY_ASSIGN(const auto answer, co_await cluster.call_any(std::move(request), deadline));
    for (const auto& result : answer->results) {
        // The role may have been deleted since it was listed.
        if (result.error_code == protocol::ErrorCode::kResourceNotFound) continue;
        DLOG_CO_TRY(outcome(result.error_code, result.error_message));
        Role& role = roles.emplace_back(Role{.name = result.resource_name, .members = {}});
        for (const auto& setting : result.configs) {
            role.members = lines_in(setting.value ? *setting.value : std::string_view());
        }
    }
    co_return roles;
}

namespace {

access::Reason privileges_in(std::string_view text) {
    if (text == access::kPrivilegesOfOwner) return access::Reason::kOwner;
    if (text == access::kPrivilegesOfSuperUser) return access::Reason::kSuperUser;
    return text == access::kPrivilegesOfAll ? access::Reason::kNoRulesAtAll
                                            : access::Reason::kNoRule;
}

void read_setting(CallerReport& report, std::string_view name, const std::string& value) {
    access::Caller& caller = report.caller;
    if (name == access::kCallerPrincipal) {
        caller.principal = access::parse_principal(value).value_or(access::Principal());
    } else if (name == access::kCallerMechanism) {
        report.proof = value;
    } else if (name == access::kCallerEncryption) {
        report.encryption = value;
    } else if (name == access::kCallerHost) {
        caller.host = value;
    } else if (name == access::kCallerGroups) {
        caller.groups = lines_in(value);
    } else if (name == access::kCallerClaims) {
        caller.claims = lines_in(value);
    } else if (name == access::kCallerRoles) {
        report.roles = lines_in(value);
    } else if (name == access::kCallerPrivileges) {
        report.privileges = privileges_in(value);
        caller.is_owner = report.privileges == access::Reason::kOwner;
    }
}

}  // namespace

port::Task<Result<CallerReport>> describe_caller(Cluster& cluster, Instant deadline) {
    protocol::DescribeConfigsRequest request;
    request.resources.push_back({.resource_type = kCallerResource,
                                 .resource_name = "",
                                 .configuration_keys = std::nullopt});
    DLOG_CO_TRY_ASSIGN(const auto answer, co_await cluster.call_any(std::move(request), deadline));
    CallerReport report;
    for (const auto& result : answer->results) {
        DLOG_CO_TRY(outcome(result.error_code, result.error_message));
        for (const auto& setting : result.configs) {
            read_setting(report, setting.name, setting.value.value_or(""));
        }
    }
    co_return report;
}

port::Task<Result<bool>> is_allowed(Cluster& cluster, access::Operation operation,
                                    access::ResourceType type, std::string name, Instant deadline) {
    const std::string question =
        std::string(name_of(operation)) + " " + std::string(name_of(type)) + " " + name;
    protocol::DescribeConfigsRequest request;
    request.resources.push_back({.resource_type = kCallerResource,
                                 .resource_name = question,
                                 .configuration_keys = std::nullopt});
    DLOG_CO_TRY_ASSIGN(const auto answer, co_await cluster.call_any(std::move(request), deadline));
    for (const auto& result : answer->results) {
        DLOG_CO_TRY(outcome(result.error_code, result.error_message));
        for (const auto& setting : result.configs) {
            if (setting.name == access::kCallerMay) co_return setting.value == "true";
        }
    }
    co_return unexpected(
        Error{.kind = ErrorKind::kBadResponse,
              .detail = "the node did not report whether the operation is allowed"});
}

port::Task<Result<void>> alter_role(Cluster& cluster, RoleChange change, std::string role,
                                    std::string member, Instant deadline) {
    protocol::IncrementalAlterConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = kRoleResource;
    resource.resource_name = std::move(role);
    resource.configs.push_back({.name = std::string(kMembers),
                                .config_operation = number(change),
                                .value = std::move(member)});
    DLOG_CO_TRY_ASSIGN(const ConnectionPtr connection, co_await cluster.any_connection());
    DLOG_CO_TRY_ASSIGN(const auto answer,
                       co_await connection->call(std::move(request), {.deadline = deadline}));
    for (const auto& result : answer->responses) {
        DLOG_CO_TRY(outcome(result.error_code, result.error_message));
    }
    co_return Result<void>();
}

}  // namespace dlog::client
