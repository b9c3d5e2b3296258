/// Everything of a cluster beside its topics and offsets: users, rules, roles, quotas, settings,
/// and the keys that sign for verified topics.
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
#include "client/cluster.h"
#include "client/admin/quotas.h"
#include "port/task.h"
#include "sasl/scram_credential.h"
#include "transfer/notes.h"
#include "transfer/topics.h"

namespace dlog::transfer {

/// The data that checks a user's password (RFC 5802 §3). It is not the password.
struct Credential {
    std::string user;
    sasl::ScramMechanism mechanism = sasl::ScramMechanism::kSha256;
    sasl::ScramCredential scram;
    bool operator==(const Credential&) const = default;
};

/// The key that signs the checkpoints of the topics that began in one cluster.
struct SigningKey {
    /// The public keys so far, as `proof::KeyChain::text` writes them.
    std::string chain;
    /// The newest private key, as `proof::SignerKey::text` writes it.
    std::string private_key;
    bool operator==(const SigningKey&) const = default;
};

/// A part without a value could not be read, and `notes` says why. Reset a part to keep it out of a
/// backup or a target. Delegation tokens, and the cluster's secret that makes them, are never read.
struct ClusterState {
    std::string cluster_id;
    /// These two are secrets, which only DLog's super users get.
    std::optional<std::vector<Credential>> credentials = {};
    std::optional<std::vector<SigningKey>> signing_keys = {};

    std::optional<std::vector<access::Rule>> rules = {};
    std::optional<std::vector<client::Role>> roles = {};
    std::optional<std::vector<client::Quota>> quotas = {};
    /// The settings that were set for all nodes while they ran.
    std::optional<Settings> node_settings = {};
    /// By group.
    std::optional<std::map<std::string, Settings>> group_settings = {};
    Notes notes = {};

    [[nodiscard]] bool has_secrets() const { return credentials || signing_keys; }
};

/// Reads from DLog or Apache Kafka. A part that the cluster refuses or lacks is no error. Without
/// `wants_secrets` it does not ask for them; DLog's audit log records each such question.
[[nodiscard]] port::Task<Result<ClusterState>> read_cluster_state(client::Cluster& cluster,
                                                                  Instant deadline,
                                                                  bool wants_secrets = true);

/// Indented JSON. Equal states have equal texts. `parse_cluster_state` takes hostile text.
[[nodiscard]] std::string cluster_state_json(const ClusterState& state);
[[nodiscard]] Result<ClusterState> parse_cluster_state(std::string_view json);

struct AppliedState {
    /// The users, keys, rules, roles, members, quotas and settings that were changed.
    std::int32_t changes = 0;
    Notes notes = {};
    /// The cluster has rejected a change, or the caller lacks a privilege. `notes` has the details.
    bool is_incomplete = false;
};

/// Adds to the cluster what `state` has, and replaces values that differ. It removes only what
/// `earlier` has and `state` lacks. Pass the state of the last call to follow a source, or the
/// target's own state to make the two the same. It is safe to repeat.
///
/// It never locks its client out. The client's own password stays. If the new rules and roles would
/// take rights from the client, none of them is applied, and a note says so.
[[nodiscard]] port::Task<Result<AppliedState>> apply_cluster_state(client::Cluster& cluster,
                                                                   ClusterState state,
                                                                   Instant deadline,
                                                                   ClusterState earlier = {});

}  // namespace dlog::transfer
