#include "wire/ipc/log_messages.h"

#include <algorithm>
#include <string>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/sqlstate.h"
#include "schema/authors.h"
#include "schema/columns.h"
#include "serde/cdc/table_descriptor.h"

namespace dlog::ipc {

namespace {

std::string text_in(ByteView bytes) {
    return std::string(as_text(bytes));
}

std::optional<protocol::Bytes> bytes_of(const std::optional<std::string>& text) {
    if (!text) return std::nullopt;
    return protocol::Bytes(as_bytes(*text));
}

}  // namespace

Failed to_message(const contract::Error& error) {
    Failed message;
    message.sqlstate = error.sqlstate;
    message.message = as_bytes(error.message);
    message.detail = as_bytes(error.detail);
    message.hint = as_bytes(error.hint);
    message.position = static_cast<std::int32_t>(error.position);
    return message;
}

contract::Error error_in(const Failed& message) {
    // Clients expect a five-character SQLSTATE.
    const bool is_state = message.sqlstate.size() == 5;
    return {.sqlstate = is_state ? message.sqlstate : sqlstate::kInternalError,
            .message = text_in(message.message),
            .detail = text_in(message.detail),
            .hint = text_in(message.hint),
            .position = static_cast<std::uint32_t>(std::max(message.position, 0))};
}

RangeList to_message(const contract::SnapshotRanges& cuts) {
    RangeList message;
    message.snapshot_time = cuts.snapshot.time_ns;
    message.unpolled_nodes = cuts.snapshot.unpolled_nodes;
    for (const auto& partitions : cuts.ranges) {
        auto& topic = message.topics.emplace_back();
        for (const contract::OffsetRange& range : partitions) {
            topic.partitions.push_back({.first = range.first,
                                        .end = range.end,
                                        .record_count = range.record_count.value_or(-1),
                                        .epoch = range.epoch,
                                        .is_remote = range.is_remote,
                                        .compacted_end = range.compacted_end,
                                        .has_commit_times = range.has_commit_times});
            for (const auto& [first, producer] : range.excluded) {
                topic.partitions.back().excluded.push_back({.first = first, .producer = producer});
            }
        }
    }
    return message;
}

contract::SnapshotRanges ranges_in(const RangeList& message) {
    contract::SnapshotRanges cuts;
    cuts.snapshot = {.time_ns = message.snapshot_time, .unpolled_nodes = message.unpolled_nodes};
    for (const auto& topic : message.topics) {
        auto& partitions = cuts.ranges.emplace_back();
        for (const auto& range : topic.partitions) {
            partitions.push_back({.first = range.first,
                                  .end = range.end,
                                  .epoch = range.epoch,
                                  .is_remote = range.is_remote,
                                  .compacted_end = range.compacted_end,
                                  .has_commit_times = range.has_commit_times});
            if (range.record_count >= 0) partitions.back().record_count = range.record_count;
            std::vector<contract::ExcludedTransaction> excluded;
            for (const auto& one : range.excluded) {
                excluded.push_back({.first = one.first, .producer = one.producer});
            }
            partitions.back().excluded = contract::ExcludedTransactions(std::move(excluded));
        }
    }
    return cuts;
}

contract::TopicPtr topic_in(const TopicList::TopicData& message) {
    auto topic = std::make_shared<contract::Topic>();
    topic->name = message.name;
    topic->partition_count = message.partition_count;
    topic->is_internal = message.is_internal;
    topic->id = message.id;
    topic->origin_id = message.origin_id;
    topic->cleanup_generation = message.cleanup_generation;
    topic->is_readable = message.is_readable;
    topic->history_ms = message.history_ms;
    topic->deletions_ms = message.deletions_ms;
    topic->strategy = {.kind = static_cast<CompactionStrategy::Kind>(message.strategy),
                       .source = text_in(message.strategy_source)};
    topic->secrecy = message.secrecy;
    topic->columns = static_cast<contract::ColumnPolicy>(message.columns);
    topic->live = {
        .error = text_in(message.live_error), .is_own = message.is_own, .is_copy = message.is_copy};
    topic->tenant_prefix = message.tenant_prefix;
    topic->version = message.version;
    topic->defined_ns = message.defined_ns;
    topic->owner = message.owner;
    topic->start_offsets = message.start_offsets;
    topic->log_name = message.log_name;
    const auto descriptor = schema::SharedDescriptor::decode(message.descriptor);
    DLOG_ASSERT(descriptor.has_value(), message.name);
    contract::set_descriptor(*topic, **descriptor);
    // The controller has validated the format.
    topic->cdc = cdc::table_format_of(**descriptor).value_or(nullptr);
    schema::AuthorList authors(topic->authors);
    authors.complete(topic->view);
    for (const contract::Field& field : topic->fields) authors.complete(field.default_value);
    topic->authors = authors.text();
    return topic;
}

std::string schema_text(const std::vector<contract::Field>& fields,
                        const contract::DroppedColumns& dropped) {
    return schema::schema_text({fields, dropped});
}

WriteRecords to_message(std::span<const contract::NewRecord> records) {
    WriteRecords message;
    message.records.reserve(records.size());
    const contract::Topic* last = nullptr;
    for (const contract::NewRecord& record : records) {
        if (record.topic.get() != last) {
            last = record.topic.get();
            message.topics.push_back(
                {.name = last->address(), .id = last->id, .version = last->version});
        }
        auto& written = message.records.emplace_back();
        written.topic = static_cast<std::int32_t>(message.topics.size()) - 1;
        written.partition = record.partition.value_or(-1);
        written.timestamp_ms = record.timestamp_ms.value_or(-1);
        written.key = bytes_of(record.key);
        written.value = bytes_of(record.value);
        for (const auto& [name, value] : record.headers) {
            written.headers.push_back({.name = as_bytes(name), .value = bytes_of(value)});
        }
        written.expected = record.expected.value_or(kNoExpectation);
    }
    return message;
}

void add_change(WriteRecords& message, contract::CatalogChange& change) {
    contract::TopicChange& alteration = change.alteration;
    if (alteration.fields) {
        alteration.settings["schema"] = schema_text(*alteration.fields, alteration.dropped);
    }
    auto& added = message.changes.emplace_back();
    added.name = change.topic->address();
    added.id = change.topic->id;
    added.version = change.topic->version;
    added.new_name = change.name;
    added.owner = change.owner;
    added.start_offsets = change.start_offsets;
    added.removal = static_cast<std::int8_t>(change.removal);
    for (const auto& [name, value] : alteration.settings)
        added.settings.push_back({name, as_bytes(value)});
}

}  // namespace dlog::ipc
