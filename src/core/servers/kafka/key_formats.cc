#include "kafka/key_formats.h"

#include <algorithm>
#include <expected>
#include <utility>
#include <vector>

#include "base/log.h"
#include "base/result.h"
#include "base/text.h"
#include "metadata/copy_origin.h"
#include "metadata/mirror_source.h"
#include "node/core.h"
#include "node/subjects/topic_subjects.h"
#include "node/topic_access.h"
#include "serde/cdc/table_descriptor.h"
#include "serde/decoding/table_keys.h"
#include "serde/frame.h"
#include "snapshots/cuts.h"
#include "snapshots/definitions/redefinition.h"

namespace dlog::kafka {

namespace {

using metadata::Rejection;
using protocol::ErrorCode;
template <class T>
using Decided = std::expected<T, Rejection>;

/// Covers an election.
constexpr Duration kAdoptionTimeout = seconds(15);
/// Every node keeps the setting, and an error message may quote it.
constexpr std::size_t kAdoptedFormatBytesMax = 8192;

/// Clients retry after NOT_ENOUGH_REPLICAS without looking for another leader.
Rejection adoption_delay(const std::string& reason) {
    return {ErrorCode::kNotEnoughReplicas,
            "The table's key.format is not decided: " + reason + '.'};
}

std::string shown_key(std::string_view key) {
    constexpr std::size_t kShownBytes = 100;
    if (const auto frame = serde::read_frame(key))
        return "with schema id " + std::to_string(frame->schema_id);
    // An embedded schema precedes the values.
    if (key.size() > kShownBytes) key = key.substr(key.size() - kShownBytes);
    return is_utf8(key) ? (key.size() == kShownBytes ? "..." : "") + std::string(key) : "(binary)";
}

bool may_be_foreign(std::string_view key, std::span<const schema::Column> columns,
                    bool has_events) {
    return serde::read_frame(key) || (has_events && key.starts_with('{')) ||
           cdc::KeyFormat::is_structured(key, columns);
}

std::vector<std::string> key_members_of(const schema::Descriptor& table) {
    std::vector<std::string> members;
    for (const schema::Column& column : table.schema.columns)
        if (column.is_key) members.push_back(column.member());
    return members;
}

std::string first_key_of(ByteView batch, record::ReaderScratch& scratch) {
    auto reader = record::BatchReader::open(batch, scratch);
    record::Record first;
    if (!reader || reader->header().is_control() || !reader->next(first).value_or(false)) return {};
    return std::string(as_text(first.key.value_or(ByteView())));
}

/// Returns the last batch of one partition, or nothing if the topic has no records, not even in an
/// open transaction. Unless `version` is negative, it fails if the definition has changed.
port::Task<Decided<std::optional<std::string>>> find_any_batch(node::Core* core,
                                                               metadata::TopicPtr topic,
                                                               std::int64_t version) {
    snapshots::CutsRequest request{.wants_current_time = true,
                                   .deadline = core->ports.clock.now() + kAdoptionTimeout};
    for (std::int32_t i = 0; i < std::ssize(topic->partitions); ++i)
        request.partitions.push_back({topic->id, PartitionId(i), version});
    const auto has_records = [](const auto& cut) { return cut.range.first < cut.range.end; };
    // The first request avoids reading a batch of every partition. Only the second one, with
    // `wants_last_batch`, is sure to show the records of open transactions.
    auto found = co_await snapshots::find_cuts(core, request);
    if (!found) co_return std::unexpected(adoption_delay(found.error().message));
    if (const auto cut = std::ranges::find_if(found->cuts, has_records); cut != found->cuts.end())
        request.partitions = {
            request.partitions[static_cast<std::size_t>(cut - found->cuts.begin())]};
    for (snapshots::PartitionRef& partition : request.partitions) partition.wants_last_batch = true;
    found = co_await snapshots::find_cuts(core, request);
    if (!found) co_return std::unexpected(adoption_delay(found.error().message));
    const auto cut = std::ranges::find_if(found->cuts, has_records);
    if (cut == found->cuts.end()) co_return std::nullopt;
    co_return std::move(cut->last_batch);
}

/// Returns the `key.format` of a table with this descriptor and this key, or an empty string if the
/// key is not foreign. An error does not quote the key, which the user may not be allowed to read.
port::Task<Decided<std::string>> format_of_key(node::Core* core, std::string topic,
                                               schema::Descriptor descriptor, std::string key) {
    const bool has_events = descriptor.conversion.has_events;
    const std::vector<schema::Column> columns = cdc::undecided_key_of(descriptor);
    if (!may_be_foreign(key, columns, has_events)) co_return "";
    std::string json;
    bool is_json_schema = false;
    decoding::TopicSchemasPtr schemas;
    const auto frame = serde::read_frame(key);
    if (frame) {
        auto& registry = core->part<subjects::TopicSubjects>();
        if (!registry.has_registry()) co_return "";
        const auto found = co_await registry.find(topic, subjects::Freshness::kCurrent);
        if (!found) co_return std::unexpected(adoption_delay(found.error().message));
        schemas = *found;
        const auto* const version = schemas ? schemas->key.find(frame->schema_id) : nullptr;
        if (version == nullptr || !version->codec.decode(frame->payload, json)) co_return "";
        is_json_schema = version->codec.type() == serde::SchemaType::kJson;
    }
    std::string& format = descriptor.conversion.key_format =
        frame ? cdc::KeyFormat::setting_for(json, columns, frame->schema_id, is_json_schema)
              : cdc::KeyFormat::setting_for(key, columns);
    const auto fault = [&](const std::string& reason) {
        return std::unexpected(Rejection{ErrorCode::kInvalidRecord,
                                         "A PRIMARY KEY over keys such as " + shown_key(format) +
                                             " is not possible, because " + reason + '.'});
    };
    if (format.size() > kAdoptedFormatBytesMax || !is_utf8(format))
        co_return fault("their format is too long, or not UTF-8");
    const auto table = cdc::table_format_of(descriptor);
    if (!table) co_return fault(table.error());
    if (const auto read = (*table)->keys->read(frame ? json : key); !read)
        co_return fault(is_utf8(read.error()) ? read.error() : "they are not UTF-8");
    if (decoding::canonical_key(*(*table)->keys, schemas.get(), key)
            .starts_with(decoding::kMisfitKeyMark)) {
        co_return fault(
            "SQL would spell them differently. JSON needs the escapes of Kafka Connect, and a "
            "Protobuf key must be the first message of its file");
    }
    co_return format;
}

port::Task<Rejection> require_no_records(node::Core* core, metadata::TopicPtr topic,
                                         std::int64_t version, std::string format) {
    const auto batch = co_await find_any_batch(core, topic, version);
    if (!batch || !*batch) co_return batch ? Rejection{} : batch.error();
    co_return Rejection{
        ErrorCode::kInvalidRecord,
        "The table has records but no key.format, so this key may not replace its row. If the "
        "table has plain keys, recreate it, or have Kafka Connect write plain keys, with "
        "ExtractField$Key and StringConverter. If this key is plain text, set key.format=plain. If "
        "all its keys are like this one, set key.format=" +
            format};
}

/// Returns the table's `key.format` with the schema of the key added, or an empty string unless the
/// rows would keep their keys.
port::Task<Decided<std::string>> widened_format(node::Core* core, metadata::TopicPtr topic,
                                                std::string key) {
    schema::Descriptor descriptor = topic->descriptor();
    std::string& format = descriptor.conversion.key_format;
    format = cdc::KeyFormat::with_schema_of(format, key);
    if (format.empty() || format.size() > kAdoptedFormatBytesMax || !is_utf8(format)) co_return "";
    const auto table = cdc::table_format_of(descriptor);
    if (!table) co_return "";
    const cdc::KeyFormat& keys = *(*table)->keys;
    decoding::TopicSchemasPtr schemas;
    if (keys.schema_id()) {
        const auto found = co_await core->part<subjects::TopicSubjects>().find(
            topic->name, subjects::Freshness::kCurrent);
        if (!found) co_return std::unexpected(adoption_delay(found.error().message));
        schemas = *found;
    }
    const bool fits =
        decoding::have_same_payloads(keys, schemas.get()) &&
        !decoding::canonical_key(keys, schemas.get(), key).starts_with(decoding::kMisfitKeyMark);
    co_return fits ? format : "";
}

/// Makes one attempt at `adopt_key_format`.
port::Task<Rejection> try_adoption(node::Core* core, node::TopicViewPtr view, std::string key,
                                   const access::Caller* producer) {
    const metadata::TopicPtr topic = view->topic;
    if (topic->catalog.is_pending()) co_return adoption_delay("its definition is being changed");
    const bool is_widening = view->undecided_key.empty();
    const auto format =
        co_await (is_widening ? widened_format(core, topic, key)
                              : format_of_key(core, topic->name, topic->descriptor(), key));
    if (!format || format->empty()) co_return format ? Rejection{} : format.error();
    const std::int64_t version = topic->catalog.current.version;
    Rejection rejection;
    if (!is_widening) rejection = co_await require_no_records(core, topic, version, *format);
    if (rejection.code != ErrorCode::kNone) co_return rejection;
    // With format=debezium, the table's owner has already left it to a connector.
    if (!topic->descriptor().conversion.has_events &&
        (producer == nullptr ||
         !node::may_use_topic(core->view->state(), core->config.access, *producer,
                              access::Operation::kAlterConfigs, topic->name))) {
        co_return Rejection{ErrorCode::kInvalidRecord,
                            "This key would change which keys the table accepts, so the producer "
                            "needs the privilege alter-configs. Or have the table's owner set "
                            "key.format=" +
                                *format};
    }
    metadata::TopicChange change{.id = topic->id, .expected_version = version};
    change.settings.push_back({.name = std::string(cdc::kKeyFormatSetting), .value = *format});
    const auto is_empty = [&] { return require_no_records(core, topic, -1, *format); };
    rejection = co_await (
        is_widening ? definitions::commit_redefinition(core, std::move(change), {})
                    : definitions::commit_redefinition(core, std::move(change), {}, is_empty));
    if (rejection.code == ErrorCode::kInvalidConfig ||
        rejection.code == ErrorCode::kPolicyViolation ||
        rejection.code == ErrorCode::kInvalidRequest || rejection.code == ErrorCode::kInvalidRecord)
        co_return Rejection{ErrorCode::kInvalidRecord, rejection.message};
    if (rejection.code != ErrorCode::kNone) co_return adoption_delay(rejection.message);
    core->ports.log.info("a table has adopted the key format of its producer",
                         {{"topic", topic->name}, {"key.format", *format}});
    co_return Rejection{};
}

}  // namespace

bool KeyChecks::are_needed(const node::TopicView& topic) {
    if (topic.cdc == nullptr && topic.undecided_key.empty()) return false;
    // dlog topic repartition copies invalid records too.
    const auto writer = topic.topic->configs.find(metadata::kMirrorWriterSetting);
    return writer == topic.topic->configs.end() || writer->second.empty();
}

std::optional<std::string> KeyChecks::check(const record::Record& stored,
                                            const record::Record& decoded) {
    const cdc::TableFormat* const table = topic_.cdc.get();
    if (!stored.key) {
        if (table == nullptr || !table->has_events) return std::nullopt;
        return "a change event without a key, such as that of a TRUNCATE, cannot be applied: "
               "TRUNCATE this table too, and have the connector take a new snapshot";
    }
    // The batch will be checked again.
    if (!foreign_key_.empty()) return std::nullopt;
    const std::string_view key = as_text(*stored.key);
    if (table == nullptr || !table->keys) {
        if (may_adopt_ && !topic_.undecided_key.empty() &&
            may_be_foreign(key, topic_.undecided_key, table != nullptr))
            foreign_key_ = key;
        return std::nullopt;
    }
    if (table->keys->schema_id() ? !as_text(*decoded.key).starts_with(decoding::kMisfitKeyMark)
                                 : table->keys->canonical_of(key).has_value())
        return std::nullopt;
    // This parses the setting, and one misfit is enough to reject the batch.
    const bool has_new_schema = !std::exchange(has_misfit_, true) &&
                                !cdc::KeyFormat::with_schema_of(table->key_format, key).empty();
    if (has_new_schema && may_adopt_ && topic_.partition_count() == 1) {
        foreign_key_ = key;
        return std::nullopt;
    }
    std::string reason =
        table->has_events
            ? "if the source's key has changed, create the table again, and take a new snapshot"
            : "write keys as the table's first producer did, or use SQL";
    if (has_new_schema) {
        reason = topic_.partition_count() == 1
                     ? "it has another schema. The table follows only a wider key whose members "
                       "and values keep their bytes, once its own column is as wide. Otherwise "
                       "create it again, and take a new snapshot"
                     : "it has another schema, which changes its partition. If the source has "
                       "widened the key, replace the table by a copy from dlog topic repartition "
                       "--partitions 1";
    } else if (const auto read = table->keys->read(key);
               !serde::read_frame(key) && !read && is_utf8(read.error())) {
        reason = read.error();
    }
    return "the key " + shown_key(key) + " is not spelled as the table's key.format, " +
           shown_key(table->key_format) + ", so it would not replace its row: " + reason;
}

port::Task<Rejection> adopt_key_format(node::Core* core, TopicId topic, std::string foreign_key,
                                       const access::Caller* producer) {
    const Instant deadline = core->ports.clock.now() + kAdoptionTimeout;
    for (port::Retry retry = core->retry(kQuickRetryPause);;) {
        const auto found = core->view->topics().find(topic);
        if (found == core->view->topics().end()) co_return Rejection{};
        const Rejection rejection =
            co_await try_adoption(core, found->second, foreign_key, producer);
        // The batches of other partitions compete for the same change.
        if (rejection.code != ErrorCode::kNotEnoughReplicas ||
            !co_await retry.pause_unless_past(deadline))
            co_return rejection;
    }
}

port::Task<Rejection> add_key_format(node::Core* core, metadata::AlteredResource* resource,
                                     bool replaces_all) {
    const metadata::State& state = core->view->state();
    const metadata::TopicPtr topic =
        resource->type == metadata::ConfigResource::kTopic ? state.topic(resource->name) : nullptr;
    const std::string setting(cdc::kKeyFormatSetting);
    if (topic == nullptr) co_return {};
    const std::string& present = topic->descriptor().conversion.key_format;
    if (const auto given =
            std::ranges::find(resource->changes, setting, &metadata::ConfigChange::name);
        given != resource->changes.end()) {
        // A tool that applies the declared settings again does not know the later schemas.
        if (given->value && present.starts_with(*given->value + " or ")) given->value = present;
        co_return {};
    }
    metadata::TopicDraft next;
    if (!replaces_all) next = {topic->configs, topic->descriptor()};
    for (const metadata::ConfigChange& change : resource->changes) {
        next.erase(change.name);
        // The controller reports an invalid value.
        if (change.operation == metadata::ConfigOperation::kSet && change.value &&
            !next.set(change.name, *change.value))
            co_return {};
    }
    if (!metadata::mirror_source_of(next.configs).empty() ||
        cdc::undecided_key_of(next.descriptor).empty())
        co_return {};
    std::string format = present;
    // The rows of an unchanged PRIMARY KEY must keep their keys, as at the end of a restore.
    if (key_members_of(next.descriptor) != key_members_of(topic->descriptor())) {
        const auto batch = co_await find_any_batch(core, topic, -1);
        if (!batch) co_return Rejection{ErrorCode::kLeaderNotAvailable, batch.error().message};
        std::string key;
        co_await core->ports.spawn.offload([&] {
            record::ReaderScratch scratch;
            if (*batch) key = first_key_of(as_bytes(**batch), scratch);
        });
        const auto found = co_await format_of_key(core, topic->name, next.descriptor, key);
        if (!found) co_return Rejection{ErrorCode::kInvalidConfig, found.error().message};
        format = *found;
    }
    if (!format.empty()) resource->changes.push_back({.name = setting, .value = format});
    co_return {};
}

}  // namespace dlog::kafka
