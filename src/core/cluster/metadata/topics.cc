// Controller decisions that create and delete topics, add partitions and allocate producer ids.

#include "base/system_topics.h"
#include "metadata/controller.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <map>
#include <set>
#include <string_view>

#include "base/assert.h"
#include "base/result.h"
#include "codec/crc32c.h"
#include "metadata/assignment.h"
#include "metadata/catalog/changes.h"
#include "metadata/catalog/hidden_names.h"
#include "metadata/catalog/stored_form.h"
#include "metadata/copy_origin.h"
#include "metadata/keyed_partitions.h"
#include "metadata/mirror_source.h"
#include "metadata/placement.h"
#include "metadata/relation_names.h"
#include "metadata/settings/range_partitioning.h"
#include "metadata/settings/retention_lock.h"
#include "metadata/settings/tiering.h"
#include "metadata/state.h"
#include "metadata/tenants/changes.h"
#include "metadata/topic_config.h"
#include "metadata/topic_name.h"
#include "metadata/value_rules.h"

namespace dlog::metadata {

using protocol::ErrorCode;

namespace {

std::expected<void, Rejection> check_new_topic_name(const std::string& name) {
    if (auto check = check_name_for_new_topic(name); !check) {
        return reject(ErrorCode::kInvalidTopicException, std::move(check.error()));
    }
    return {};
}

using Assignments = std::vector<std::vector<NodeId>>;

std::expected<Assignments, Rejection> assignments_as_asked(const State& state,
                                                           const NewTopic& topic) {
    if (topic.partition_count != -1) {
        return reject(ErrorCode::kInvalidRequest,
                      "A partition count cannot be given together with a manual assignment.");
    }
    if (topic.replication_factor != -1) {
        return reject(ErrorCode::kInvalidRequest,
                      "A replication factor cannot be given together with a manual assignment.");
    }
    Assignments assignments(topic.assignments.size());
    for (const auto& [partition, nodes] : topic.assignments) {
        const auto index = static_cast<std::size_t>(partition);
        if (partition < 0 || index >= assignments.size() || !assignments[index].empty()) {
            return reject(ErrorCode::kInvalidReplicaAssignment,
                          "The partitions of a manual assignment must be numbered from 0 without "
                          "gaps or duplicates.");
        }
        if (auto check = check_replicas(state, nodes); !check) {
            return std::unexpected(std::move(check.error()));
        }
        assignments[index] = nodes;
    }
    const std::size_t factor = assignments.front().size();
    for (const std::vector<NodeId>& nodes : assignments) {
        if (auto check = check_same_count(nodes.size(), factor); !check) {
            return std::unexpected(std::move(check.error()));
        }
    }
    return assignments;
}

/// The partition count and replication factor of a new topic, and its manual assignment if there is
/// one.
struct Layout {
    std::size_t count = 0;
    std::size_t factor = 0;
    /// Empty if the replicas are placed automatically.
    Assignments manual = {};
};

std::expected<Layout, Rejection> layout_of(const State& state, const NewTopic& topic,
                                           const Defaults& defaults, const Placer& placer) {
    if (!topic.assignments.empty()) {
        auto manual = assignments_as_asked(state, topic);
        if (!manual) return std::unexpected(std::move(manual.error()));
        return Layout{manual->size(), manual->front().size(), *std::move(manual)};
    }
    const std::int32_t count =
        topic.partition_count == -1 ? defaults.num_partitions : topic.partition_count;
    const std::int32_t factor =
        topic.replication_factor == -1 ? defaults.replication_factor : topic.replication_factor;
    if (count <= 0) {
        return reject(ErrorCode::kInvalidPartitions,
                      "The number of partitions must be larger than 0.");
    }
    if (factor <= 0) {
        return reject(ErrorCode::kInvalidReplicationFactor,
                      "The replication factor must be larger than 0.");
    }
    const auto replicas = static_cast<std::size_t>(factor);
    if (auto check = check_factor(placer, replicas); !check) {
        return std::unexpected(std::move(check.error()));
    }
    return Layout{static_cast<std::size_t>(count), replicas};
}

Assignments place(Placer& placer, std::size_t count, std::size_t factor) {
    Assignments assignments(count);
    for (std::vector<NodeId>& nodes : assignments) nodes = placer.place(factor);
    return assignments;
}

std::expected<TopicDraft, Rejection> draft_of(const NewTopic& topic, const ConfigMap& broker) {
    TopicDraft draft;
    std::set<std::string_view> names;
    for (const auto& [name, value] : topic.configs) {
        if (!value) {
            return reject(ErrorCode::kInvalidConfig,
                          "The topic configuration " + name + " has no value.");
        }
        if (!names.insert(name).second) {
            return reject(ErrorCode::kInvalidConfig,
                          "The topic configuration " + name + " is given twice.");
        }
        if (auto set = draft.set(name, *value); !set)
            return reject(ErrorCode::kInvalidConfig, std::move(set.error()));
    }
    // Mirroring and provisioning tools create internal topics like any other topic.
    if (topic_properties(topic.name).cleanup != SystemTopic::kAnyPolicy)
        draft.configs.try_emplace("cleanup.policy", "compact");
    auto valid = check_topic_configs(draft, broker);
    if (valid) valid = check_internal_topic(topic.name, draft, broker);
    if (!valid) return reject(ErrorCode::kInvalidConfig, std::move(valid.error()));
    return draft;
}

std::int32_t partitions_wanted(const NewTopic& topic, const Defaults& defaults) {
    if (!topic.assignments.empty()) return static_cast<std::int32_t>(topic.assignments.size());
    return topic.partition_count == -1 ? defaults.num_partitions : topic.partition_count;
}

template <class Topics, class Projection = std::identity>
std::expected<void, Rejection> check_request_size(const Topics& topics, const Defaults& defaults,
                                                  Projection new_topic = {}) {
    std::int64_t total = 0;
    for (const auto& topic : topics) {
        total += std::max(0, partitions_wanted(std::invoke(new_topic, topic), defaults));
    }
    if (total <= kPartitionsPerRequestMax) return {};
    return reject(ErrorCode::kPolicyViolation, "A request can create at most " +
                                                   std::to_string(kPartitionsPerRequestMax) +
                                                   " partitions.");
}

PartitionState new_partition(const std::vector<NodeId>& replicas, const TopicConfig& config) {
    const std::size_t quorum = group_quorum_of(config, replicas.size());
    return {.replicas = replicas, .first_quorum = static_cast<std::int16_t>(quorum)};
}

void record_partitions(std::vector<Record>& records, const TopicState& topic,
                       const Assignments& assignments, const ConfigMap& broker) {
    const TopicConfig config = effective_topic_config(topic.spec(), broker);
    for (std::size_t i = 0; i < assignments.size(); ++i) {
        const auto number = static_cast<std::int32_t>(topic.partitions.size() + i);
        records.emplace_back(
            partition_record(topic.id, number, new_partition(assignments[i], config)));
    }
}

CatalogEntry first_entry(const std::string& name, const Author& author, HybridTime time) {
    return {.first_name = name,
            .created_at = time,
            .current = {.time = time, .name = name, .owner = author.principal()}};
}

CatalogEntry entry_of_created(const CreateTopics& request, const CreatedTopic& created) {
    // A copy's records are older than the topic, and time travel must reach them.
    const bool is_copy = !mirror_source_of(created.configs).empty();
    return first_entry(created.name, request.author, is_copy ? HybridTime{} : request.now);
}

void record_created_topic(std::vector<Record>& records, const CreatedTopic& created,
                          CatalogEntry entry, const Assignments& assignments,
                          const ConfigMap& broker) {
    TopicState topic{.name = entry.is_hidden() ? hidden_name(created.id) : created.name,
                     .id = created.id,
                     .partitions = {},
                     .configs = created.configs,
                     .catalog = std::move(entry)};
    topic.catalog.current.descriptor = created.descriptor;
    const TopicConfig config = effective_topic_config(topic.spec(), broker);
    for (const auto& replicas : assignments) {
        topic.partitions.push_back(new_partition(replicas, config));
    }
    metadata::record_topic(records, topic);
}

/// Each cluster allocates producer ids from its own range, one of 2^20. A topic mirrored from
/// another cluster contains that cluster's ids, and a new producer with such an id would have its
/// batches dropped as duplicates. Kafka counts from 0, below all ranges. The ids stay below 2^53,
/// so JavaScript represents them exactly.
std::int64_t first_producer_id(std::string_view cluster_id) {
    constexpr int kRangeBits = 32;
    constexpr std::uint32_t kRanges = 1U << 20;
    return std::int64_t{1 + codec::crc32c(as_bytes(cluster_id)) % kRanges} << kRangeBits;
}

using CheckedTopic = std::expected<std::pair<CreatedTopic, Assignments>, Rejection>;

/// Checks everything but the name, and places the replicas.
CheckedTopic check_contents(const State& state, const NewTopic& topic, const Author& author,
                            const Defaults& defaults, Placer& placer) {
    auto layout = layout_of(state, topic, defaults, placer);
    if (!layout) return std::unexpected(std::move(layout.error()));
    DLOG_TRY_ASSIGN(TopicDraft draft, draft_of(topic, defaults.broker));
    // The audit log and its like are always verified, and nodes write them in every build.
    if (!defaults.has_proofs && !topic_properties(topic.name).is_internal &&
        effective_topic_config(draft, defaults.broker).needs_proofs()) {
        return reject(ErrorCode::kInvalidConfig, kLacksProofs);
    }
    const auto partition_count = static_cast<std::int32_t>(layout->count);
    if (auto check = begin_hash_ranges(topic.name, partition_count, draft.configs); !check) {
        return reject(ErrorCode::kInvalidConfig, std::move(check.error()));
    }
    if (auto check = record_authors(author, {}, draft.descriptor, true); !check) {
        return reject(ErrorCode::kInvalidConfig, std::move(check.error()));
    }
    DLOG_TRY(check_protection_change(author, {}, draft.configs));
    DLOG_TRY(check_may_change_copy(author, {}, draft.configs));
    if (auto check = change_tiering(author, nullptr, draft, defaults.broker); !check) {
        return reject(ErrorCode::kInvalidConfig, std::move(check.error()));
    }
    if (auto check = check_replication(draft.configs, layout->factor, defaults.is_clustered);
        !check) {
        return reject(ErrorCode::kInvalidConfig, std::move(check.error()));
    }
    if (auto check = check_new_quorum({}, draft.configs, layout->factor); !check) {
        return reject(ErrorCode::kInvalidConfig, std::move(check.error()));
    }
    if (std::string fault = fault_of_checks(draft); !fault.empty()) {
        return reject(ErrorCode::kInvalidConfig, std::move(fault));
    }
    if (auto fault = fault_of_keyed_partitions(draft.descriptor, layout->count); !fault.empty()) {
        return reject(ErrorCode::kInvalidConfig, std::move(fault));
    }
    CreatedTopic created{.name = topic.name,
                         .partition_count = partition_count,
                         .replication_factor = static_cast<std::int16_t>(layout->factor),
                         .configs = std::move(draft.configs),
                         .descriptor = schema::SharedDescriptor(std::move(draft.descriptor))};
    Assignments assignments = layout->manual.empty() ? place(placer, layout->count, layout->factor)
                                                     : std::move(layout->manual);
    return std::pair{std::move(created), std::move(assignments)};
}

CheckedTopic check_topic(const State& state, const NewTopic& topic, const Author& author,
                         const Defaults& defaults, Placer& placer) {
    DLOG_TRY(check_new_topic_name(topic.name));
    DLOG_TRY(check_name_is_free(state, topic.name));
    return check_contents(state, topic, author, defaults, placer);
}

std::expected<std::vector<Record>, Rejection> hidden_topic_records(const State& state,
                                                                   const CreateHidden& request,
                                                                   const Defaults& defaults) {
    DLOG_TRY(check_request_size(request.topics, defaults, &HiddenTopic::topic));
    Placer placer(state, defaults.scatter_width, defaults.down);
    std::vector<Record> records;
    std::set<TopicId> ids;
    for (const auto& [id, topic] : request.topics) {
        const TopicPtr known = state.topic(id);
        const bool is_retry = known != nullptr && known->catalog.first_name == topic.name;
        if (is_retry) continue;
        if (id.high == 0 || known != nullptr || !ids.insert(id).second) {
            return reject(ErrorCode::kInvalidRequest, "A new topic needs an unused id.");
        }
        DLOG_TRY(check_new_topic_name(topic.name));
        DLOG_TRY_ASSIGN(auto checked,
                        check_contents(state, topic, request.author, defaults, placer));
        checked.first.id = id;
        CatalogEntry entry = first_entry(topic.name, request.author, request.now);
        entry.current.visibility = Visibility::kNew;
        entry.creator = request.creator;
        record_created_topic(records, checked.first, std::move(entry), checked.second,
                             defaults.broker);
    }
    return records;
}

Rejection check_topic_deletion(const State& state, const TopicReference& topic, TopicPtr& found) {
    const bool has_id = !topic.id.is_zero();
    if (topic.name.empty() == !has_id) {
        return {ErrorCode::kInvalidRequest,
                has_id ? "Specify either the topic's name or its id, not both."
                       : "Neither the topic's name nor its id is given."};
    }
    found = has_id ? state.topic(topic.id) : state.topic(topic.name);
    if (found != nullptr) {
        const auto allowed = check_unprotected(*found);
        return allowed ? Rejection() : allowed.error();
    }
    return has_id ? Rejection{ErrorCode::kUnknownTopicId, "There is no topic with this id."}
                  : Rejection{ErrorCode::kUnknownTopicOrPartition,
                              "There is no topic with this name."};
}

std::expected<Assignments, Rejection> place_more(const State& state, const TopicState& topic,
                                                 const MorePartitions& more, Placer& placer) {
    DLOG_TRY(check_alterable(topic));
    const auto current = static_cast<std::int32_t>(topic.partitions.size());
    if (more.count <= current) {
        return reject(ErrorCode::kInvalidPartitions,
                      more.count == current
                          ? "The topic has " + std::to_string(current) + " partitions already."
                          : "The topic has " + std::to_string(current) +
                                " partitions; the count can only be increased.");
    }
    if (more.count - current > kPartitionsPerRequestMax) {
        return reject(ErrorCode::kPolicyViolation, "A request can create at most " +
                                                       std::to_string(kPartitionsPerRequestMax) +
                                                       " partitions.");
    }
    if (auto fault = fault_of_more_partitions(topic, static_cast<std::size_t>(more.count));
        !fault.empty()) {
        return reject(ErrorCode::kInvalidPartitions, std::move(fault));
    }
    const auto added = static_cast<std::size_t>(more.count - current);
    const PartitionState& first = topic.partitions.front();
    const std::size_t factor = std::max(first.wanted().size(), first.full_replicas.size());
    if (!more.assignments) {
        if (auto check = check_factor(placer, factor); !check) {
            return std::unexpected(std::move(check.error()));
        }
        return place(placer, added, factor);
    }
    if (more.assignments->size() != added) {
        return reject(ErrorCode::kInvalidReplicaAssignment,
                      "The assignment is for " + std::to_string(more.assignments->size()) +
                          " partitions, but " + std::to_string(added) + " are to be added.");
    }
    for (const std::vector<NodeId>& nodes : *more.assignments) {
        if (auto check = check_replicas(state, nodes); !check) {
            return std::unexpected(std::move(check.error()));
        }
        if (auto check = check_same_count(nodes.size(), factor); !check) {
            return std::unexpected(std::move(check.error()));
        }
    }
    return *more.assignments;
}

}  // namespace

Decision<CreateTopicsReply> decide(const State& state, const CreateTopics& request,
                                   const Defaults& defaults, std::span<const TopicId> ids) {
    DLOG_ASSERT(ids.size() == request.topics.size(), ids.size(), request.topics.size());
    Decision<CreateTopicsReply> decision;
    std::map<std::string_view, int> times_named;
    for (const NewTopic& topic : request.topics) ++times_named[topic.name];
    const auto fits = check_request_size(request.topics, defaults);
    RelationNames relation_names(state);
    Placer placer(state, defaults.scatter_width, defaults.down);
    for (std::size_t i = 0; i < request.topics.size(); ++i) {
        const NewTopic& topic = request.topics[i];
        const auto add_rejection = [&](ErrorCode code, std::string message) {
            decision.reply.emplace_back(topic.name, reject(code, std::move(message)));
        };
        if (times_named[topic.name] > 1) {
            add_rejection(ErrorCode::kInvalidRequest, "The topic is named twice in the request.");
            continue;
        }
        if (!fits) {
            add_rejection(fits.error().code, fits.error().message);
            continue;
        }
        auto checked = check_topic(state, topic, request.author, defaults, placer);
        if (!checked) {
            add_rejection(checked.error().code, std::move(checked.error().message));
            continue;
        }
        auto& [created, assignments] = *checked;
        if (auto check = relation_names.check(topic.name, *created.descriptor); !check) {
            add_rejection(ErrorCode::kInvalidTopicException, std::move(check.error()));
            continue;
        }
        relation_names.add(topic.name, *created.descriptor);
        if (!request.validate_only) {
            created.id = ids[i];
            record_created_topic(decision.records, created, entry_of_created(request, created),
                                 assignments, defaults.broker);
        }
        decision.reply.emplace_back(topic.name, std::move(created));
    }
    return decision;
}

Decision<Rejection> decide(const State& state, const CreateHidden& request,
                           const Defaults& defaults) {
    auto records = hidden_topic_records(state, request, defaults);
    if (!records) return {{}, std::move(records.error())};
    if (request.validate_only) return {};
    return {*std::move(records), {}};
}

Decision<DeleteTopicsReply> decide(const State& state, const DeleteTopics& request) {
    Decision<DeleteTopicsReply> decision;
    std::map<TopicId, int> times_named;
    for (const TopicReference& topic : request.topics) {
        TopicPtr found;
        if (check_topic_deletion(state, topic, found).code == ErrorCode::kNone)
            ++times_named[found->id];
    }
    for (const TopicReference& topic : request.topics) {
        TopicPtr found;
        DeletedTopic deleted{.name = topic.name, .id = topic.id};
        deleted.rejection = check_topic_deletion(state, topic, found);
        if (found != nullptr && deleted.rejection.code == ErrorCode::kNone) {
            if (times_named[found->id] > 1) {
                deleted.rejection = {ErrorCode::kInvalidRequest,
                                     "The topic is named twice in the request."};
            } else {
                deleted.name = found->name;
                deleted.id = found->id;
                decision.records.emplace_back(removal_record(found->id));
            }
        }
        decision.reply.push_back(std::move(deleted));
    }
    return decision;
}

Decision<CreatePartitionsReply> decide(const State& state, const CreatePartitions& request,
                                       const Defaults& defaults) {
    Decision<CreatePartitionsReply> decision;
    std::map<std::string_view, int> times_named;
    for (const MorePartitions& more : request.topics) ++times_named[more.name];
    Placer placer(state, defaults.scatter_width, defaults.down);
    for (const MorePartitions& more : request.topics) {
        if (times_named[more.name] > 1) {
            decision.reply.emplace_back(
                more.name,
                Rejection{ErrorCode::kInvalidRequest, "The topic is named twice in the request."});
            continue;
        }
        const TopicPtr topic = state.topic(more.name);
        if (topic == nullptr) {
            decision.reply.emplace_back(more.name, Rejection{ErrorCode::kUnknownTopicOrPartition,
                                                             "There is no topic with this name."});
            continue;
        }
        auto layout = grow_hash_ranges(*topic, more);
        auto assignments =
            layout ? place_more(state, *topic, more, placer) : std::unexpected(layout.error());
        if (!assignments) {
            decision.reply.emplace_back(more.name, std::move(assignments.error()));
            continue;
        }
        if (!request.validate_only) {
            std::ranges::move(*layout, std::back_inserter(decision.records));
            record_partitions(decision.records, *topic, *assignments, defaults.broker);
        }
        decision.reply.emplace_back(more.name, Rejection{});
    }
    return decision;
}

Decision<ProducerIdBlock> decide(const State& state, const AllocateProducerIds& request) {
    DLOG_ASSERT(request.count > 0, request.count);
    const std::int64_t first =
        std::max(state.next_producer_id(), first_producer_id(state.cluster_id()));
    ProducerIdsRecord record;
    record.node_id = request.node.value;
    record.next_producer_id = first + request.count;
    return {.records = {Record(std::move(record))},
            .reply = {.first = first, .count = request.count}};
}

}  // namespace dlog::metadata
