/// A cluster's state apart from topics and offsets: users, ACLs, roles, quotas, settings, and the
/// signing keys of verified topics.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "access/rule.h"
#include "base/time.h"
#include "client/admin/access.h"
#include "client/admin/quotas.h"
#include "client/cluster.h"
#include "port/task.h"
#include "sasl/scram_credential.h"
#include "transfer/results.h"
#include "transfer/topics.h"

namespace dlog::transfer {

/// A user's SCRAM credential (RFC 5802 §3), which verifies the password but does not contain it.
struct Credential {
    std::string user;
    sasl::ScramMechanism mechanism = sasl::ScramMechanism::kSha256;
    sasl::ScramCredential scram;
    bool operator==(const Credential&) const = default;
};

/// The key that signs the checkpoints of all topics that originated in one cluster.
struct SigningKey {
    /// All public keys so far, in the format of `merkle::KeyChain::text`.
    std::string chain;
    /// The newest private key, in the format of `merkle::SignerKey::text`.
    std::string private_key;
    bool operator==(const SigningKey&) const = default;
};

/// An unset part could not be read, and `notes` says why. Reset a part to exclude it from a backup
/// or a target. Delegation tokens, and the cluster secret from which they derive, are never read.
struct ClusterState {
    std::string cluster_id;
    /// These two fields are secrets, which DLog returns only to super users.
    std::optional<std::vector<Credential>> credentials = {};
    std::optional<std::vector<SigningKey>> signing_keys = {};

    std::optional<std::vector<access::Rule>> rules = {};
    std::optional<std::vector<client::Role>> roles = {};
    std::optional<std::vector<client::Quota>> quotas = {};
    /// The dynamic, cluster-wide node settings.
    std::optional<Settings> node_settings = {};
    /// Keyed by group id.
    std::optional<std::map<std::string, Settings>> group_settings = {};
    /// The client metrics subscriptions (KIP-714), by name.
    std::optional<std::map<std::string, Settings>> client_metrics = {};
    /// The settings of each tenant, which may be empty.
    std::optional<std::map<std::string, Settings>> tenants = {};
    Notes notes = {};

    [[nodiscard]] bool has_secrets() const { return credentials || signing_keys; }
};

/// Reads the state from DLog or Apache Kafka. A part that the cluster denies or lacks is not an
/// error. Secrets are requested only with `wants_secrets`, and DLog's audit log records each such
/// request.
[[nodiscard]] port::Task<Result<ClusterState>> read_cluster_state(client::Cluster& cluster,
                                                                  Instant deadline,
                                                                  bool wants_secrets = true);

/// Returns indented JSON that is identical for equal states. `parse_cluster_state` accepts
/// untrusted input.
[[nodiscard]] std::string cluster_state_json(const ClusterState& state);
[[nodiscard]] Result<ClusterState> parse_cluster_state(std::string_view json);

struct AppliedState {
    /// The number of users, keys, ACLs, roles, members, quotas and settings that were changed.
    std::int32_t changes = 0;
    Notes notes = {};
    /// The cluster has rejected a change, or the caller lacks a privilege. `notes` has the details.
    bool is_incomplete = false;
};

/// Adds everything in `state` to the cluster, and replaces values that differ. It removes only what
/// is in `earlier` but not in `state`. As `earlier`, pass `copied_part` (inventory.h) to follow a
/// source, or the target's own state to make the two identical. Safe to retry.
///
/// It never locks out the calling client, whose own password is left unchanged. If the new ACLs and
/// roles would cost the client a privilege, none of them is applied, and a note says so. Each
/// change of a role renews the deadline.
[[nodiscard]] port::Task<Result<AppliedState>> apply_cluster_state(client::Cluster& cluster,
                                                                   ClusterState state,
                                                                   Instant deadline,
                                                                   ClusterState earlier = {});

}  // namespace dlog::transfer
