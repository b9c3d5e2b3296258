#include "metadata/alter_configs.h"

#include <algorithm>
#include <expected>
#include <iterator>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "base/assert.h"
#include "base/nearest.h"
#include "base/result.h"
#include "base/trim.h"
#include "metadata/catalog/changes.h"
#include "metadata/catalog/history.h"
#include "metadata/controller.h"
#include "metadata/copy_origin.h"
#include "metadata/group_config.h"
#include "metadata/keyed_partitions.h"
#include "metadata/mirror_source.h"
#include "metadata/pipeline_settings.h"
#include "metadata/relation_names.h"
#include "metadata/roles.h"
#include "metadata/settings/client_metrics.h"
#include "metadata/settings/query_settings.h"
#include "metadata/settings/range_partitioning.h"
#include "metadata/settings/retention_lock.h"
#include "metadata/settings/sign_outs.h"
#include "metadata/settings/tiering.h"
#include "metadata/state.h"
#include "metadata/tenants/changes.h"
#include "metadata/topic_config.h"
#include "metadata/topic_name.h"
#include "metadata/value_rules.h"
#include "schema/authors.h"

namespace dlog::metadata {

using protocol::ErrorCode;

namespace {

/// Larger than any reasonable value. The limit exists because every node keeps all settings in
/// memory.
constexpr std::size_t kValueBytesMax = 32'767;

/// The properties of a setting that append and subtract operations need.
struct Setting {
    ConfigType type = ConfigType::kString;
    std::string value_in_effect;
};

std::vector<std::string> parts_of(std::string_view list) {
    std::vector<std::string> parts;
    while (!trim(list).empty()) {
        const std::size_t comma = list.find(',');
        parts.emplace_back(trim(list.substr(0, comma)));
        list = comma == std::string_view::npos ? std::string_view{} : list.substr(comma + 1);
    }
    return parts;
}

/// Returns `list` with the items of `change` appended or removed.
std::string altered_list(std::string_view list, const ConfigChange& change) {
    std::vector<std::string> words = parts_of(list);
    for (std::string& word : parts_of(*change.value)) {
        const auto found = std::ranges::find(words, word);
        if (change.operation == ConfigOperation::kSubtract) {
            if (found != words.end()) words.erase(found);
        } else if (found == words.end()) {
            words.push_back(std::move(word));
        }
    }
    std::string joined;
    for (const std::string& word : words) {
        if (!joined.empty()) joined += ',';
        joined += word;
    }
    return joined;
}

/// Runs the checks that do not depend on the resource's current state.
std::expected<void, Rejection> check_changes(const AlteredResource& resource) {
    std::set<std::string_view> names;
    for (const ConfigChange& change : resource.changes) {
        if (change.operation < ConfigOperation::kSet ||
            change.operation > ConfigOperation::kSubtract) {
            return reject(
                ErrorCode::kInvalidRequest,
                "Unknown operation " + std::to_string(static_cast<int>(change.operation)) +
                    ": valid operations are 0 (set), 1 (delete), 2 (append) and 3 (subtract).");
        }
        if (!names.insert(change.name).second) {
            return reject(ErrorCode::kInvalidRequest,
                          "Error due to duplicate config keys: " + change.name + ".");
        }
        if (change.operation == ConfigOperation::kDelete) continue;
        if (!change.value) {
            return reject(ErrorCode::kInvalidRequest,
                          "Null value not supported for : " + change.name + ".");
        }
        if (change.value->size() > kValueBytesMax) {
            return reject(ErrorCode::kInvalidRequest,
                          "The value of " + change.name + " is longer than " +
                              std::to_string(kValueBytesMax) + " bytes.");
        }
    }
    return {};
}

/// Returns the value that a change sets. `find(name)` returns an optional Setting.
template <class Find>
std::expected<std::string, Rejection> changed_value(const ConfigChange& change, const Find& find) {
    if (change.operation == ConfigOperation::kSet) return *change.value;
    const std::optional<Setting> setting = find(change.name);
    if (!setting || setting->type != ConfigType::kList) {
        return reject(ErrorCode::kInvalidConfig, "Can't append to or subtract from " + change.name +
                                                     " because its type is not LIST.");
    }
    return altered_list(setting->value_in_effect, change);
}

/// Returns the settings of a resource after the changes.
template <class Find>
std::expected<ConfigMap, Rejection> changed(ConfigMap configs, const AlteredResource& resource,
                                            const Find& find) {
    for (const ConfigChange& change : resource.changes) {
        if (change.operation == ConfigOperation::kDelete) {
            configs.erase(change.name);
            continue;
        }
        auto value = changed_value(change, find);
        if (!value) return std::unexpected(std::move(value.error()));
        configs[change.name] = *std::move(value);
    }
    return configs;
}

/// Calls `record(name, value)` for each difference between `now` and `next`.
template <class AddRecord>
void record_difference(const ConfigMap& now, const ConfigMap& next, const AddRecord& record) {
    for (const auto& [name, value] : now) {
        if (!next.contains(name)) record(name, std::optional<std::string>());
    }
    for (const auto& [name, value] : next) {
        const auto found = now.find(name);
        if (found == now.end() || found->second != value) record(name, std::optional(value));
    }
}

/// Returns the smallest replication factor among the current and target assignments of the
/// partitions.
std::size_t smallest_factor(const TopicState& topic) {
    std::size_t factor = kReplicationFactorMax;
    for (const PartitionState& partition : topic.partitions) {
        factor = partition.awaits_replicas()
                     ? std::min(factor, partition.full_replicas.size())
                     : std::min({factor, partition.replicas.size(), partition.wanted().size()});
    }
    return factor;
}

/// Decides one request, resource by resource. Each resource sees the earlier accepted changes.
class ConfigAlteration {
  public:
    ConfigAlteration(const State& state, const AlterConfigs& request, const BrokerRules& rules)
        : state_(state),
          replaces_all_(request.replaces_all),
          is_single_(request.resources.size() == 1),
          author_(request.author),
          now_(request.now),
          rules_(rules),
          broker_(broker_configs(state, rules.node, rules.at_start)) {}

    [[nodiscard]] std::expected<void, Rejection> alter(const AlteredResource& resource) {
        if (auto check = check_changes(resource); !check) return check;
        switch (resource.type) {
            case ConfigResource::kTopic:
                return alter_topic(resource);
            case ConfigResource::kBroker:
                return alter_broker(resource);
            case ConfigResource::kGroup:
                return alter_group(resource);
            case ConfigResource::kRole:
                return alter_role(resource);
            case ConfigResource::kClientMetrics:
                return alter_subscription(resource);
            case ConfigResource::kCaller:
                if (resource.changes.size() != 1 || resource.changes[0].name != kSignOutSetting)
                    break;
                sign_out(state_, resource.name, rules_.now, records_);
                return {};
            case ConfigResource::kTenant:
                // Other changes of the request would be decided on a state that lacks this one.
                if (replaces_all_ || !is_single_)
                    return reject(ErrorCode::kInvalidRequest,
                                  "A tenant needs an IncrementalAlterConfigs request of its own.");
                return alter_tenant(state_, resource, records_);
            case ConfigResource::kAutopilot:
                break;
        }
        return reject(ErrorCode::kInvalidRequest,
                      "Unknown resource type " + std::to_string(static_cast<int>(resource.type)) +
                          ": only topics (2), brokers (4), client metrics (16) and groups (32) can "
                          "be altered.");
    }
    [[nodiscard]] std::vector<Record> take_records() { return std::move(records_); }

    /// Returns what the topic is after the changes, if that is valid.
    [[nodiscard]] std::expected<TopicDraft, Rejection> next_spec(
        const TopicState& topic, const AlteredResource& resource) const {
        DLOG_TRY_ASSIGN(TopicDraft next, changed_draft(topic, resource));
        const ConfigMap broker = broker_.effective();
        DLOG_TRY(check_protection_change(author_, topic.configs, next.configs, rules_.now));
        DLOG_TRY(check_may_change_copy(author_, topic.configs, next.configs));
        const std::size_t factor = smallest_factor(topic);
        auto valid = keep_hash_ranges(topic, next.configs);
        if (valid) valid = check_topic_configs(next, broker);
        if (valid) valid = change_tiering(author_, &topic, next, broker);
        if (valid) valid = check_replication(next.configs, factor, rules_.is_clustered);
        if (valid) valid = check_new_quorum(topic.configs, next.configs, factor);
        if (valid) valid = check_internal_topic(topic.catalog.current.name, next, broker);
        if (valid) valid = check_immutable(topic.spec(), next);
        if (!valid) return reject(ErrorCode::kInvalidConfig, std::move(valid.error()));
        std::string reason = fault_of_checks(next);
        if (reason.empty()) reason = fault_of_rule_columns(topic.spec(), next);
        if (reason.empty())
            reason = fault_of_replaced_query(author_, topic.descriptor(), next.descriptor);
        if (reason.empty())
            reason = fault_of_keyed_partitions(next.descriptor, topic.partitions.size());
        if (!reason.empty()) return reject(ErrorCode::kInvalidConfig, std::move(reason));
        return next;
    }

  private:
    /// Preserves `mirror.origin`. Tools that replace all settings of a topic omit it or send its
    /// default.
    void keep_origin(const ConfigMap& now, ConfigMap& next) const {
        const auto known = now.find(kMirrorOriginSetting);
        if (known != now.end() && replaces_all_) next.insert(*known);
        const auto given = next.find(kMirrorOriginSetting);
        if (known == now.end() && given != next.end() && given->second.empty()) next.erase(given);
    }

    /// Applies the changes, and updates what the cluster derives itself.
    [[nodiscard]] std::expected<TopicDraft, Rejection> changed_draft(
        const TopicState& topic, const AlteredResource& resource) const {
        const auto find = [&](std::string_view name) -> std::optional<Setting> {
            const TopicConfigDefinition* entry = find_topic_config(name);
            if (entry == nullptr) return std::nullopt;
            return Setting{entry->definition.type,
                           describe_topic_config(*entry, topic.spec(), broker_).value};
        };
        TopicDraft next =
            replaces_all_ ? TopicDraft() : TopicDraft{topic.configs, topic.descriptor()};
        // Only by deleting `sql.authors` does a user become the author of all stored SQL.
        bool takes_over = false;
        std::expected<void, std::string> valid;
        for (const ConfigChange& change : resource.changes) {
            if (change.operation == ConfigOperation::kDelete) {
                next.erase(change.name);
                takes_over |= change.name == schema::kAuthorsSetting;
                continue;
            }
            DLOG_TRY_ASSIGN(const std::string value, changed_value(change, find));
            if (valid) valid = next.set(change.name, value);
        }
        keep_origin(topic.configs, next.configs);
        if (valid) valid = record_pipeline_owner(author_, topic.spec(), next);
        if (valid) valid = record_authors(author_, topic.descriptor(), next.descriptor, takes_over);
        if (!valid) return reject(ErrorCode::kInvalidConfig, std::move(valid.error()));
        return next;
    }

    std::expected<void, Rejection> alter_topic(const AlteredResource& resource) {
        if (auto check = check_topic_name(resource.name); !check) {
            return reject(ErrorCode::kInvalidTopicException, std::move(check.error()));
        }
        const TopicPtr topic = state_.topic(resource.name);
        if (topic == nullptr) {
            return reject(ErrorCode::kUnknownTopicOrPartition,
                          "There is no topic named '" + resource.name + "'.");
        }
        DLOG_TRY(check_alterable(*topic));
        DLOG_TRY_ASSIGN(TopicDraft next, next_spec(*topic, resource));
        if (needs_name_check(topic->descriptor(), next.descriptor)) {
            if (auto check = RelationNames(state_).check(topic->name, next.descriptor); !check) {
                return reject(ErrorCode::kInvalidConfig, std::move(check.error()));
            }
        }
        if (next.descriptor != topic->descriptor()) {
            NextVersionRecord record;
            record.topic_id = topic->id;
            record.time = std::max(now_, topic->catalog.current.time + 1).value;
            record.descriptor = schema::SharedDescriptor(std::move(next.descriptor)).stored();
            records_.emplace_back(std::move(record));
        }
        record_difference(topic->configs, next.configs, [&](const std::string& name, auto value) {
            TopicConfigRecord record;
            record.topic_id = topic->id;
            record.name = name;
            record.value = std::move(value);
            records_.emplace_back(std::move(record));
        });
        return {};
    }

    /// Also preserves the setting, so that a tool that replaces all settings does not unfence a
    /// site.
    std::expected<void, Rejection> check_site_lease(NodeId target, const ConfigMap& now,
                                                    ConfigMap& next) const {
        const auto known = now.find(kSiteLeaseSetting);
        if (known != now.end() && replaces_all_) next.insert(*known);
        if (known != now.end() || !next.contains(kSiteLeaseSetting)) return {};
        if (target == kEveryNode) return {};
        return reject(ErrorCode::kInvalidRequest,
                      "Configuration mirror.site.lease cannot be set for one node.");
    }

    std::expected<void, Rejection> alter_broker(const AlteredResource& resource) {
        auto target = target_node(resource.name);
        if (!target) return std::unexpected(std::move(target.error()));
        const ConfigMap now = state_.broker_configs(*target);
        const auto find = [&](std::string_view name) -> std::optional<Setting> {
            const BrokerSetting* setting = find_setting(rules_.settings, name);
            if (setting == nullptr) return std::nullopt;
            const auto places = broker_.places_of(name);
            return Setting{setting->definition.type,
                           places.empty() ? std::string(setting->definition.default_value)
                                          : places.front().value};
        };
        auto next = changed(replaces_all_ ? ConfigMap() : now, resource, find);
        if (!next) return std::unexpected(std::move(next.error()));
        DLOG_TRY(check_site_lease(*target, now, *next));
        // Kafka returns INVALID_REQUEST, not INVALID_CONFIG, for broker settings (KAFKA-13609).
        const auto check = check_broker(*target, *next);
        if (!check) return reject(ErrorCode::kInvalidRequest, check.error());
        record_difference(now, *next, [&](const std::string& name, auto value) {
            BrokerConfigRecord record;
            record.node_id = target->value;
            record.name = name;
            record.value = std::move(value);
            records_.emplace_back(std::move(record));
        });
        return {};
    }

    std::expected<void, Rejection> alter_group(const AlteredResource& resource) {
        if (resource.name.empty()) {
            return reject(ErrorCode::kInvalidRequest, "Default group resources are not allowed.");
        }
        const ConfigMap now = state_.group_configs(resource.name);
        const auto find = [](std::string_view name) -> std::optional<Setting> {
            const GroupConfigDefinition* entry = find_group_config(name);
            if (entry == nullptr) return std::nullopt;
            return Setting{entry->definition.type, {}};
        };
        auto next = changed(replaces_all_ ? ConfigMap() : now, resource, find);
        if (!next) return std::unexpected(std::move(next.error()));
        const auto check =
            check_group_configs(resource.name, *next, broker_.effective(), rules_.settings);
        if (!check) return reject(ErrorCode::kInvalidConfig, check.error());
        record_difference(now, *next, [&](const std::string& name, auto value) {
            GroupConfigRecord record;
            record.group_id = resource.name;
            record.name = name;
            record.value = std::move(value);
            records_.emplace_back(std::move(record));
        });
        return {};
    }

    std::expected<void, Rejection> alter_subscription(const AlteredResource& resource) {
        constexpr std::size_t kNameBytesMax = 249;
        if (resource.name.empty() || resource.name.size() > kNameBytesMax) {
            return reject(ErrorCode::kInvalidRequest, "A subscription name has 1 to 249 bytes.");
        }
        const auto found = state_.client_metrics().find(resource.name);
        const ConfigMap now = found == state_.client_metrics().end() ? ConfigMap() : found->second;
        const auto find = [&now](std::string_view name) -> std::optional<Setting> {
            const auto table = subscription_config_table();
            const auto entry = std::ranges::find(table, name, &ConfigDefinition::name);
            if (entry == table.end()) return std::nullopt;
            const auto value = now.find(name);
            return Setting{entry->type, value == now.end() ? "" : value->second};
        };
        DLOG_TRY_ASSIGN(const ConfigMap next,
                        changed(replaces_all_ ? ConfigMap() : now, resource, find));
        const bool is_new = now.empty() && !next.empty();
        if (is_new && state_.client_metrics().size() + new_subscriptions_ >= kSubscriptionsMax) {
            return reject(ErrorCode::kPolicyViolation,
                          "A cluster has at most 100 client metrics subscriptions: delete one.");
        }
        if (auto valid = parse_subscription(next); !valid) {
            return reject(ErrorCode::kInvalidConfig, std::move(valid.error()));
        }
        if (is_new) ++new_subscriptions_;
        record_difference(now, next, [&](const std::string& name, auto value) {
            records_.emplace_back(ClientMetricsRecord{
                .subscription = resource.name, .name = name, .value = std::move(value)});
        });
        return {};
    }

    std::expected<void, Rejection> alter_role(const AlteredResource& resource) {
        if (replaces_all_ || resource.changes.size() != 1 ||
            resource.changes.front().name != kMembersSetting) {
            return reject(ErrorCode::kInvalidRequest,
                          "Only a role's members can be altered, one change at a time.");
        }
        const ConfigChange& change = resource.changes.front();
        const bool is_of_member = change.operation == ConfigOperation::kAppend ||
                                  change.operation == ConfigOperation::kSubtract;
        if (!is_of_member && !change.value.value_or("").empty()) {
            return reject(ErrorCode::kInvalidRequest,
                          "Role members must be added one at a time, with APPEND.");
        }
        auto decision =
            decide(state_, AlterRole{.change = static_cast<RoleChange>(change.operation),
                                     .role = resource.name,
                                     .member = change.value.value_or("")});
        if (decision.reply.code != ErrorCode::kNone) {
            return std::unexpected(std::move(decision.reply));
        }
        std::ranges::move(decision.records, std::back_inserter(records_));
        return {};
    }

    [[nodiscard]] std::expected<NodeId, Rejection> target_node(const std::string& name) const {
        if (name.empty()) return kEveryNode;
        const auto number = parse_integer(name);
        if (!number || std::to_string(*number) != name) {
            return reject(ErrorCode::kInvalidRequest,
                          "Node id must be an integer, but it is: " + name.substr(0, 128));
        }
        const NodeId node(static_cast<std::int32_t>(*number));
        if (rules_.is_clustered && state_.nodes().contains(node)) return node;
        if (*number != rules_.node.value) {
            return reject(ErrorCode::kInvalidRequest, "Unexpected broker id, expected " +
                                                          std::to_string(rules_.node.value) +
                                                          " or empty string, but received " + name);
        }
        return rules_.node;
    }

    /// Validates `next` as the settings of `target`, and adopts them if they are valid.
    std::expected<void, std::string> check_broker(NodeId target, const ConfigMap& next) {
        std::string fixed;
        for (const auto& [name, value] : next) {
            const BrokerSetting* setting = find_setting(rules_.settings, name);
            if (setting == nullptr) {
                // Kafka accepts unknown settings too, because tools set plugin settings.
                if (is_slip(name)) return std::unexpected(unknown_text(name));
                continue;
            }
            if (!setting->is_dynamic) {
                fixed += (fixed.empty() ? "" : ", ") + name;
                continue;
            }
            if (auto check = check_config(setting->definition, value); !check) return check;
            if (name.starts_with("autopilot.")) DLOG_TRY(check_autopilot_setting(target, name));
        }
        if (!fixed.empty()) {
            return std::unexpected("Cannot update these configs dynamically: " + fixed +
                                   ". Set them in the configuration file and restart the node.");
        }
        const bool is_another = target != kEveryNode && target != rules_.node;
        BrokerConfigs candidate =
            is_another ? broker_configs(state_, target, rules_.at_start) : broker_;
        (target == kEveryNode ? candidate.every_node : candidate.own) = next;
        const ConfigMap effective = candidate.effective();
        if (auto check = check_topic_configs(TopicDraft(), effective); !check) return check;
        const auto check_topic = [&](const Definition& definition, const ConfigMap& configs) {
            auto check = check_topic_configs({configs, *definition.descriptor}, effective);
            if (check) return check;
            check.error() = "Topic '" + definition.name +
                            "' conflicts with the new broker settings: " + check.error();
            return check;
        };
        for (const auto& [name, topic] : state_.topics()) {
            DLOG_TRY(check_topic(topic->catalog.current, topic->configs));
        }
        for (const auto& [id, change] : state_.pending_changes()) {
            for (const PendingTopic& topic : change->topics) {
                DLOG_TRY(check_topic(topic.next.definition, topic.next.configs));
            }
        }
        if (!is_another) broker_ = std::move(candidate);
        return {};
    }

    std::expected<void, std::string> check_autopilot_setting(NodeId target,
                                                             const std::string& name) const {
        // A value for one node would apply only while that node is the controller.
        if (target != kEveryNode)
            return std::unexpected(name +
                                   " applies to the cluster: set it for the default broker.");
        return {};
    }

    /// Returns true for a likely typo: a name within two edits of a dynamic setting.
    [[nodiscard]] bool is_slip(std::string_view name) const {
        constexpr int kLettersMax = 2;
        return std::ranges::any_of(rules_.settings, [&](const BrokerSetting& setting) {
            const std::string_view known = setting.definition.name;
            return setting.is_dynamic && name.size() <= known.size() + kLettersMax &&
                   edit_distance(name, known) <= kLettersMax;
        });
    }

    [[nodiscard]] std::string unknown_text(std::string_view name) const {
        std::vector<std::string> known;
        for (const BrokerSetting& setting : rules_.settings) {
            if (setting.is_dynamic) known.emplace_back(setting.definition.name);
        }
        return unknown_config_text("broker", name, known);
    }

    const State& state_;
    const bool replaces_all_;
    const bool is_single_;
    const Author& author_;
    const HybridTime now_;
    const BrokerRules& rules_;
    BrokerConfigs broker_;
    std::vector<Record> records_;
    std::size_t new_subscriptions_ = 0;
};

static_assert(static_cast<int>(ConfigOperation::kSet) == static_cast<int>(RoleChange::kCreate));
static_assert(static_cast<int>(ConfigOperation::kDelete) == static_cast<int>(RoleChange::kDelete));
static_assert(static_cast<int>(ConfigOperation::kAppend) == static_cast<int>(RoleChange::kGrant));
static_assert(static_cast<int>(ConfigOperation::kSubtract) ==
              static_cast<int>(RoleChange::kRevoke));

}  // namespace

Decision<AlterConfigsReply> decide(const State& state, const AlterConfigs& request,
                                   const BrokerRules& rules) {
    std::map<std::pair<ConfigResource, std::string_view>, int> times_named;
    for (const AlteredResource& resource : request.resources) {
        ++times_named[{resource.type, resource.name}];
    }
    ConfigAlteration alteration(state, request, rules);
    Decision<AlterConfigsReply> decision;
    for (const AlteredResource& resource : request.resources) {
        if (times_named[{resource.type, resource.name}] > 1) {
            decision.reply.push_back(
                {ErrorCode::kInvalidRequest, "Each resource must appear at most once."});
            continue;
        }
        auto outcome = alteration.alter(resource);
        decision.reply.push_back(outcome ? Rejection{} : std::move(outcome.error()));
    }
    if (!request.validate_only) decision.records = alteration.take_records();
    DLOG_ASSERT(decision.reply.size() == request.resources.size(), decision.reply.size());
    return decision;
}

std::expected<TopicDraft, Rejection> altered_spec(const State& state, const TopicState& topic,
                                                  std::vector<ConfigChange> changes,
                                                  const Author& author, const BrokerRules& rules) {
    const AlterConfigs request{.resources = {{.name = topic.name, .changes = std::move(changes)}},
                               .author = author};
    DLOG_TRY(check_changes(request.resources.front()));
    return ConfigAlteration(state, request, rules).next_spec(topic, request.resources.front());
}

BrokerConfigs broker_configs(const State& state, NodeId node, const ConfigMap& at_start) {
    DLOG_ASSERT(node != kEveryNode);
    return {.own = state.broker_configs(node),
            .every_node = state.broker_configs(kEveryNode),
            .at_start = at_start};
}

}  // namespace dlog::metadata
