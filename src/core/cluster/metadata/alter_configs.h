/// Dynamic changes to the settings of topics, nodes and groups (AlterConfigs; KIP-339, KIP-226,
/// KIP-848).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "metadata/config_definition.h"
#include "metadata/controller.h"
#include "metadata/topic_spec.h"

namespace dlog::metadata {

struct TopicState;

/// The values match the config_operation field of IncrementalAlterConfigs.
enum class ConfigOperation : std::int8_t { kSet = 0, kDelete = 1, kAppend = 2, kSubtract = 3 };

/// The Kafka ConfigResource types that have settings here, plus DLog's extensions. A role's only
/// setting is kMembersSetting; altering it changes other users' privileges and needs the matching
/// privilege. The settings of kCaller are read-only and report the client's authenticated identity.
enum class ConfigResource : std::int8_t {
    kTopic = 2,
    kBroker = 4,
    kClientMetrics = 16,
    kGroup = 32,
    kRole = 100,
    kCaller = 101,
    /// Its read-only settings are `planner::StatusEntries`. Its name is the number of decisions.
    kAutopilot = 102,
    kTenant = 103,  ///< See tenants/changes.h.
};

struct ConfigChange {
    std::string name;
    ConfigOperation operation = ConfigOperation::kSet;  ///< Not yet validated.
    std::optional<std::string> value = {};              ///< Required except for kDelete.
};

/// The changes to one topic, node or group. A node is identified by its id; "" means all nodes. The
/// group need not exist.
struct AlteredResource {
    ConfigResource type = ConfigResource::kTopic;  ///< Not yet validated.
    std::string name;
    std::vector<ConfigChange> changes;
};

struct AlterConfigs {
    std::vector<AlteredResource> resources;
    /// If true, settings missing from the request are reset (AlterConfigs). If false, only the
    /// listed settings change (IncrementalAlterConfigs).
    bool replaces_all = false;
    bool validate_only = false;
    Author author = {};
    HybridTime now = {};  ///< Set by the controller.
};

/// The controller node's startup settings, and the definitions of all broker settings.
struct BrokerRules {
    NodeId node;
    const ConfigMap& at_start;
    std::span<const BrokerSetting> settings;
    bool is_clustered = false;  ///< True if partitions are replicated (see Defaults::is_clustered).
    Timestamp now = {};         ///< The controller's wall clock.
};

/// One result per resource, in request order; kNone if the resource was altered.
using AlterConfigsReply = std::vector<Rejection>;

/// Each resource is altered completely or not at all, independently of the others.
[[nodiscard]] Decision<AlterConfigsReply> decide(const State& state, const AlterConfigs& request,
                                                 const BrokerRules& rules);

/// Returns what the topic is after incremental changes. Validates them as `decide` does, except
/// against the names of other topics (relation_names.h).
[[nodiscard]] std::expected<TopicDraft, Rejection> altered_spec(const State& state,
                                                                const TopicState& topic,
                                                                std::vector<ConfigChange> changes,
                                                                const Author& author,
                                                                const BrokerRules& rules);

/// Returns the settings of `node`, given its startup settings `at_start`.
[[nodiscard]] BrokerConfigs broker_configs(const State& state, NodeId node,
                                           const ConfigMap& at_start);

}  // namespace dlog::metadata
