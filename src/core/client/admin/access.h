/// Reads and changes ACLs, users and roles (KIP-140, KIP-554).
#pragma once

#include <cstddef>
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

/// Returns the node's notices, for example that these are the first ACLs. An existing ACL is not an
/// error. If an ACL is rejected, returns its error; other ACLs may have been added.
[[nodiscard]] port::Task<Result<std::vector<std::string>>> create_rules(
    Cluster& cluster, std::vector<access::Rule> rules, Instant deadline);

struct DeletedRules {
    std::vector<access::Rule> rules;
    std::vector<std::string> remarks;  ///< The node's notices, as from `create_rules`.
};
[[nodiscard]] port::Task<Result<DeletedRules>> delete_rules(Cluster& cluster,
                                                            std::vector<access::RuleFilter> filters,
                                                            Instant deadline);

struct User {
    std::string name;
    /// Each mechanism with its number of iterations.
    std::vector<std::pair<sasl::ScramMechanism, std::int32_t>> mechanisms;
};

/// Returns all users that have SCRAM credentials.
[[nodiscard]] port::Task<Result<std::vector<User>>> describe_users(Cluster& cluster,
                                                                   Instant deadline);

inline constexpr std::size_t kPasswordBytesMax = 4'096;

/// Sets the user's password for every SCRAM mechanism, and creates the user if necessary. Only the
/// salted password is sent.
[[nodiscard]] port::Task<Result<void>> set_password(Cluster& cluster, std::string user,
                                                    std::string password, Instant deadline);
[[nodiscard]] port::Task<Result<void>> delete_user(Cluster& cluster, User user, Instant deadline);

struct Role {
    std::string name;
    std::vector<std::string> members;  ///< Principals such as `User:ann`.
};

[[nodiscard]] port::Task<Result<std::vector<Role>>> describe_roles(Cluster& cluster,
                                                                   Instant deadline);

/// The identity and privileges of this client, as the node sees them.
struct CallerReport {
    access::Caller caller;
    std::string proof;  ///< The authentication method, such as `SCRAM-SHA-256`; empty if anonymous.
    std::string encryption;  ///< The negotiated algorithms; empty if the node reports none.
    std::vector<std::string> roles;
    /// kNoRule: each request is checked against the ACLs.
    access::Reason privileges = access::Reason::kNoRule;
};
[[nodiscard]] port::Task<Result<CallerReport>> describe_caller(Cluster& cluster, Instant deadline);

/// Returns whether this client may perform the operation. Unlike listing ACLs, this needs no
/// privilege.
[[nodiscard]] port::Task<Result<bool>> is_allowed(Cluster& cluster, access::Operation operation,
                                                  access::ResourceType type, std::string name,
                                                  Instant deadline);

/// The values are those of config_operation in IncrementalAlterConfigs.
enum class RoleChange : std::int8_t { kCreate = 0, kDelete = 1, kGrant = 2, kRevoke = 3 };

/// `member` applies only to kGrant and kRevoke. Not retried, so that no role is created twice.
[[nodiscard]] port::Task<Result<void>> alter_role(Cluster& cluster, RoleChange change,
                                                  std::string role, std::string member,
                                                  Instant deadline);

}  // namespace dlog::client
