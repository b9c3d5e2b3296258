/// Changing the settings of topics, nodes and groups while they work (AlterConfigs; KIP-339,
/// KIP-226, KIP-848).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/ids.h"
#include "metadata/config_definition.h"
#include "metadata/controller.h"

namespace dlog::metadata {

/// The numbers are those of IncrementalAlterConfigs' config_operation field.
enum class ConfigOperation : std::int8_t { kSet = 0, kDelete = 1, kAppend = 2, kSubtract = 3 };

/// Kafka's ConfigResource types that have settings here, and two of ours. A role's only setting is
/// kMembersSetting: whoever alters it changes what others may do, and needs the right to that. The
/// settings of kCaller cannot be altered: they tell the client whom the node takes it for.
enum class ConfigResource : std::int8_t {
    kTopic = 2,
    kBroker = 4,
    kGroup = 32,
    kRole = 100,
    kCaller = 101,
};

struct ConfigChange {
    std::string name;
    ConfigOperation operation = ConfigOperation::kSet;  ///< As the client sent it: any number.
    std::optional<std::string> value = {};              ///< Must be set except for kDelete.
};

/// The changes to one topic, node or group. A node is named by its number; "" means all nodes. The
/// group need not exist.
struct AlteredResource {
    ConfigResource type = ConfigResource::kTopic;  ///< As the client sent it: any number.
    std::string name;
    std::vector<ConfigChange> changes;
};

struct AlterConfigs {
    std::vector<AlteredResource> resources;
    /// Settings that are not named are taken back (AlterConfigs); else only what is named changes
    /// (IncrementalAlterConfigs).
    bool replaces_all = false;
    bool validate_only = false;
    Author author = {};
};

/// The node that decides: its settings, and the definition of each setting.
struct BrokerRules {
    NodeId node;
    const ConfigMap& at_start;
    std::span<const BrokerSetting> settings;
    bool is_clustered = false;  ///< See Defaults::is_clustered.
};

/// One refusal for each resource, in order; kNone if the resource was altered.
using AlterConfigsReply = std::vector<Refusal>;

/// Each resource is altered completely or not at all, independently of the others.
[[nodiscard]] Decision<AlterConfigsReply> decide(const State& state, const AlterConfigs& request,
                                                 const BrokerRules& rules);

/// The settings of `node`, which was started with `at_start`.
[[nodiscard]] BrokerConfigs broker_configs(const State& state, NodeId node,
                                           const ConfigMap& at_start);

}  // namespace dlog::metadata
