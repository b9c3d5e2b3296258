/// Functions that read and change access rules, users and roles (KIP-140, KIP-554).
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "access/principal.h"
#include "access/rule.h"
#include "access/rules.h"
#include "base/time.h"
#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"
#include "sasl/scram_credential.h"

namespace dlog::client {

[[nodiscard]] port::Task<Result<std::vector<access::Rule>>> describe_rules(
    Cluster& cluster, access::RuleFilter filter, Instant deadline);

/// Returns the node's remarks, for example that these were the first rules. A rule that exists
/// already is no error. If a rule is refused, returns its error; other rules may have been added.
[[nodiscard]] port::Task<Result<std::vector<std::string>>> create_rules(
    Cluster& cluster, std::vector<access::Rule> rules, Instant deadline);

struct DeletedRules {
    std::vector<access::Rule> rules;
    std::vector<std::string> remarks;  ///< like those of `create_rules`
};
[[nodiscard]] port::Task<Result<DeletedRules>> delete_rules(Cluster& cluster,
                                                            std::vector<access::RuleFilter> filters,
                                                            Instant deadline);

struct User {
    std::string name;
    /// Each mechanism with its number of iterations.
    std::vector<std::pair<sasl::ScramMechanism, std::int32_t>> mechanisms;
};

/// All users who have a password at the cluster.
[[nodiscard]] port::Task<Result<std::vector<User>>> describe_users(Cluster& cluster,
                                                                   Instant deadline);

/// Gives the user this password for every mechanism; creates the user if necessary. The password
/// itself is not sent.
[[nodiscard]] port::Task<Result<void>> set_password(Cluster& cluster, std::string user,
                                                    std::string password, Instant deadline);
[[nodiscard]] port::Task<Result<void>> delete_user(Cluster& cluster, User user, Instant deadline);

struct Role {
    std::string name;
    std::vector<std::string> members;  ///< as `User:ann`
};

[[nodiscard]] port::Task<Result<std::vector<Role>>> describe_roles(Cluster& cluster,
                                                                   Instant deadline);

/// The identity and the rights that the node sees for this client.
struct CallerReport {
    access::Caller caller;
    std::string proof;  ///< For example `SCRAM-SHA-256`; empty if the client is anonymous.
    std::vector<std::string> roles;
    /// kNoRule: the rules decide about each request.
    access::Reason rights = access::Reason::kNoRule;
};
[[nodiscard]] port::Task<Result<CallerReport>> describe_caller(Cluster& cluster, Instant deadline);

/// Whether this client may do the operation. Every client may ask this, unlike for the rules.
[[nodiscard]] port::Task<Result<bool>> is_allowed(Cluster& cluster, access::Operation operation,
                                                  access::ResourceType type, std::string name,
                                                  Instant deadline);

/// The numbers are the protocol's: config_operation of IncrementalAlterConfigs.
enum class RoleChange : std::int8_t { kCreate = 0, kDelete = 1, kGrant = 2, kRevoke = 3 };

/// `member` is used only to grant and to revoke. Sent once, so that no role is created twice.
[[nodiscard]] port::Task<Result<void>> alter_role(Cluster& cluster, RoleChange change,
                                                  std::string role, std::string member,
                                                  Instant deadline);

}  // namespace dlog::client
