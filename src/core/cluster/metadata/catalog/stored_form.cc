#include "metadata/catalog/stored_form.h"

#include <utility>

#include "base/assert.h"
#include "metadata/catalog/access_changes.h"

namespace dlog::metadata {

namespace {

template <class Stored>
void store_version(Stored& stored, const Definition& definition, const ConfigMap& configs) {
    stored.version = definition.version;
    stored.time = definition.time.value;
    stored.name = definition.name;
    stored.visibility = static_cast<std::int8_t>(definition.visibility);
    stored.owner = definition.owner;
    stored.descriptor = definition.descriptor.stored();
    for (const Offset start : definition.start_offsets) stored.start_offsets.push_back(start.value);
    for (const auto& [name, value] : configs) {
        stored.configs.push_back({.name = name, .value = value});
    }
}

template <class Stored>
TopicVersion load_version(const Stored& stored) {
    TopicVersion version{.definition = {.version = stored.version,
                                        .time = HybridTime(stored.time),
                                        .name = stored.name,
                                        .visibility = static_cast<Visibility>(stored.visibility),
                                        .owner = stored.owner,
                                        .descriptor = descriptor_in(stored.descriptor)},
                         .configs = {}};
    for (const std::int64_t start : stored.start_offsets) {
        version.definition.start_offsets.emplace_back(start);
    }
    for (const auto& setting : stored.configs) version.configs.emplace(setting.name, setting.value);
    return version;
}

}  // namespace

schema::SharedDescriptor descriptor_in(const std::string& stored) {
    auto descriptor = schema::SharedDescriptor::decode(stored);
    DLOG_ASSERT(descriptor.has_value(), stored.size());
    return *std::move(descriptor);
}

bool needs_entry_record(const CatalogEntry& entry) {
    const Definition& current = entry.current;
    return current.version > 0 || current.time > HybridTime{} || !current.owner.empty() ||
           entry.is_hidden() || !current.descriptor.stored().empty();
}

CatalogEntryRecord entry_record(TopicId topic, const CatalogEntry& entry) {
    CatalogEntryRecord record;
    record.topic_id = topic;
    record.first_name = entry.first_name;
    record.created_at = entry.created_at.value;
    record.creator_node = entry.creator.node.value;
    record.creator_epoch = entry.creator.epoch.value;
    for (const TopicVersion& earlier : entry.history) {
        store_version(record.versions.emplace_back(), earlier.definition, earlier.configs);
    }
    store_version(record.versions.emplace_back(), entry.current, {});
    return record;
}

CatalogEntry entry_of(const CatalogEntryRecord& record) {
    DLOG_ASSERT(!record.versions.empty());
    CatalogEntry entry{.first_name = record.first_name,
                       .created_at = HybridTime(record.created_at),
                       .creator = {NodeId(record.creator_node), LeaderEpoch(record.creator_epoch)}};
    for (const auto& stored : record.versions) entry.history.push_back(load_version(stored));
    entry.current = std::move(entry.history.back().definition);
    entry.history.pop_back();
    return entry;
}

PrepareRecord prepare_record(const PendingChange& change) {
    PrepareRecord record;
    record.change_id = change.id;
    record.node_id = change.committer.process.node.value;
    record.node_epoch = change.committer.process.epoch.value;
    record.transactional_id = change.committer.transactional_id;
    record.producer_id = change.committer.producer_id;
    record.producer_epoch = change.committer.producer_epoch;
    record.prepared_at = change.prepared_at.value;
    for (const PendingTopic& topic : change.topics) {
        auto& stored = record.topics.emplace_back();
        stored.topic_id = topic.id;
        store_version(stored, topic.next.definition, topic.next.configs);
    }
    record.access = encode_access(change.access);
    return record;
}

PendingChange pending_change_of(const PrepareRecord& record) {
    PendingChange change{
        .id = record.change_id,
        .committer = {.process = {NodeId(record.node_id), LeaderEpoch(record.node_epoch)},
                      .transactional_id = record.transactional_id,
                      .producer_id = record.producer_id,
                      .producer_epoch = record.producer_epoch},
        .prepared_at = HybridTime(record.prepared_at),
        .topics = {}};
    for (const auto& stored : record.topics) {
        change.topics.push_back({stored.topic_id, load_version(stored)});
    }
    auto access = decode_access(record.access);
    DLOG_ASSERT(access.has_value(), record.access.size());
    change.access = *std::move(access);
    return change;
}

FinishRecord finish_record(const FinishedChange& change) {
    FinishRecord record;
    record.change_id = change.id;
    record.is_committed = change.is_committed;
    record.time = change.time.value;
    return record;
}

RemoveTopicRecord removal_record(TopicId topic) {
    RemoveTopicRecord record;
    record.topic_id = topic;
    return record;
}

ExpireHistoryRecord expiry_record(TopicId topic, std::int64_t first_version) {
    ExpireHistoryRecord record;
    record.topic_id = topic;
    record.first_version = first_version;
    return record;
}

}  // namespace dlog::metadata
