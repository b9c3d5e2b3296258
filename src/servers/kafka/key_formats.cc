#include "kafka/key_formats.h"

#include <expected>
#include <utility>
#include <vector>

#include "base/log.h"
#include "base/result.h"
#include "base/text.h"
#include "cdc/topic_settings.h"
#include "kafka/redefinition.h"
#include "metadata/copy_origin.h"
#include "metadata/features.h"
#include "metadata/nodes.h"
#include "node/core.h"
#include "serde/frame.h"
#include "snapshots/cuts.h"
#include "subjects/topic_subjects.h"

namespace dlog::kafka {

namespace {

using metadata::Rejection;
using protocol::ErrorCode;
template <class T>
using Decided = std::expected<T, Rejection>;

/// Covers an election.
constexpr Duration kAdoptionTimeout = seconds(15);
constexpr Duration kAdoptionPause = milliseconds(20);
constexpr std::size_t kSampledPartitionsMax = 4;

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

/// Returns a recent key of each of a few partitions with records; empty if it has found none there.
port::Task<Decided<std::vector<std::string>>> sample_keys(node::Core* core, TopicId topic,
                                                          std::int32_t partition_count) {
    snapshots::CutsRequest request{.deadline = core->ports.clock.now() + kAdoptionTimeout};
    for (std::int32_t i = 0; i < partition_count; ++i)
        request.partitions.push_back({topic, PartitionId(i)});
    auto found = co_await snapshots::find_cuts(core, request);
    if (!found) co_return std::unexpected(adoption_delay(found.error().message));
    request.partitions.clear();
    for (std::int32_t i = 0; const snapshots::Cut& cut : found->cuts) {
        if (cut.range.first < cut.range.end && request.partitions.size() < kSampledPartitionsMax)
            request.partitions.push_back(
                {.topic = topic, .partition = PartitionId(i), .wants_last_batch = true});
        ++i;
    }
    std::vector<std::string> keys;
    if (request.partitions.empty()) co_return keys;
    found = co_await snapshots::find_cuts(core, request);
    if (!found) co_return std::unexpected(adoption_delay(found.error().message));
    co_await core->ports.spawn.offload([&] {
        record::ReaderScratch scratch;
        for (const snapshots::Cut& cut : found->cuts) {
            std::string& key = keys.emplace_back();
            auto reader = record::BatchReader::open(as_bytes(cut.last_batch), scratch);
            record::Record first;
            if (reader && !reader->header().is_control() && reader->next(first).value_or(false))
                key = as_text(first.key.value_or(ByteView()));
        }
    });
    co_return keys;
}

/// Returns the `key.format` of a table with these settings and this key, or an empty string if the
/// key is not foreign.
port::Task<Decided<std::string>> format_of_key(node::Core* core, std::string topic,
                                               metadata::ConfigMap settings, std::string key) {
    const bool has_events = cdc::format_settings_of(settings).format == "debezium";
    if (!may_be_foreign(key, cdc::undecided_key_of(settings), has_events)) co_return "";
    std::string json;
    const auto frame = serde::read_frame(key);
    if (frame) {
        auto& registry = core->part<subjects::TopicSubjects>();
        if (!registry.has_registry()) co_return "";
        const auto found = co_await registry.find(topic, subjects::Freshness::kCurrent);
        if (!found) co_return std::unexpected(adoption_delay(found.error().message));
        const auto* const version = *found ? (*found)->key.find(frame->schema_id) : nullptr;
        if (version == nullptr || !version->codec.decode(frame->payload, json)) co_return "";
    }
    std::string& format = settings[std::string(cdc::kKeyFormatSetting)] =
        frame ? cdc::KeyFormat::setting_for(json, frame->schema_id)
              : cdc::KeyFormat::setting_for(key, std::nullopt);
    const std::string subject = "A PRIMARY KEY over keys such as " + shown_key(key);
    std::string fault = feature_level_error(core->view->state(), metadata::kRulesLevel, subject);
    if (const auto fits = cdc::table_format_of(settings); fault.empty() && !fits)
        fault = subject + " is not possible, because " + fits.error() + '.';
    if (fault.empty() && !is_utf8(format)) fault = subject + " is not possible: it is not UTF-8.";
    if (!fault.empty()) co_return std::unexpected(Rejection{ErrorCode::kInvalidRecord, fault});
    co_return format;
}

/// Makes one attempt at `adopt_key_format`. `view` keeps the topic alive.
port::Task<Rejection> try_adoption(node::Core* core, node::TopicViewPtr view, std::string key) {
    const metadata::TopicState& topic = *view->topic;
    auto format = co_await format_of_key(core, topic.name, topic.configs, key);
    if (!format || format->empty()) co_return format ? Rejection{} : format.error();
    const auto stored = co_await sample_keys(core, topic.id, view->partition_count());
    if (!stored) co_return stored.error();
    // The table's records decide, so that they stay readable.
    for (const std::string& sample : *stored) {
        format = co_await format_of_key(core, topic.name, topic.configs, sample);
        if (!format) co_return format.error();
        if (!format->empty()) continue;
        co_return Rejection{
            ErrorCode::kInvalidRecord,
            "The table has plain keys, so the key " + shown_key(key) +
                " would not replace its row. Create the table anew, or have Kafka Connect write "
                "plain keys, with ExtractField$Key and StringConverter. If this key is plain text, "
                "set key.format=plain."};
    }
    metadata::TopicChange change{.id = topic.id, .expected_version = topic.catalog.current.version};
    change.settings.push_back({.name = std::string(cdc::kKeyFormatSetting), .value = *format});
    const Rejection rejection = co_await commit_redefinition(core, std::move(change), {});
    if (rejection.code == ErrorCode::kInvalidConfig || rejection.code == ErrorCode::kInvalidRequest)
        co_return Rejection{ErrorCode::kInvalidRecord, rejection.message};
    if (rejection.code != ErrorCode::kNone) co_return adoption_delay(rejection.message);
    core->ports.log.info("a table has adopted the key format of its producer",
                         {{"topic", topic.name}, {"key.format", *format}});
    co_return Rejection{};
}

}  // namespace

bool KeyChecks::are_needed(const node::TopicView& topic) {
    if (topic.cdc == nullptr && topic.undecided_key.empty()) return false;
    // dlog topic repartition copies invalid records too.
    const auto writer = topic.topic->configs.find(metadata::kMirrorWriterSetting);
    return writer == topic.topic->configs.end() || writer->second.empty();
}

std::optional<std::string> KeyChecks::check(const record::Record& record) {
    const cdc::TableFormat* const table = topic_.cdc.get();
    if (!record.key) {
        if (table == nullptr || !table->has_events) return std::nullopt;
        return "a change event without a key, such as that of a TRUNCATE, cannot be applied: "
               "TRUNCATE this table too, and have the connector take a new snapshot";
    }
    const std::string_view key = as_text(*record.key);
    if (table == nullptr || !table->keys) {
        if (may_adopt_ && foreign_key_.empty() && !topic_.undecided_key.empty() &&
            may_be_foreign(key, topic_.undecided_key, table != nullptr))
            foreign_key_ = key;
        return std::nullopt;
    }
    const auto frame = serde::read_frame(key);
    const auto id = table->keys->schema_id();
    if (id ? frame && frame->schema_id == *id : table->keys->canonical_of(key).has_value())
        return std::nullopt;
    return "the key " + shown_key(key) + " is not spelled as the table's key.format, " +
           shown_key(table->key_format) + ", so it would not replace its row";
}

port::Task<Rejection> adopt_key_format(node::Core* core, TopicId topic, std::string foreign_key) {
    port::Clock& clock = core->ports.clock;
    for (const Instant deadline = clock.now() + kAdoptionTimeout;;) {
        const auto found = core->view->topics().find(topic);
        if (found == core->view->topics().end() || found->second->undecided_key.empty())
            co_return Rejection{};
        const Rejection rejection = co_await try_adoption(core, found->second, foreign_key);
        // The batches of other partitions compete for the same change.
        if (rejection.code != ErrorCode::kNotEnoughReplicas || clock.now() >= deadline ||
            !co_await core->stopping.pause_for(clock, kAdoptionPause))
            co_return rejection;
    }
}

port::Task<Rejection> add_key_format(node::Core* core, metadata::AlteredResource* resource,
                                     bool replaces_all) {
    const metadata::TopicPtr topic = resource->type == metadata::ConfigResource::kTopic
                                         ? core->view->state().topic(resource->name)
                                         : nullptr;
    if (topic == nullptr || !cdc::undecided_key_of(topic->configs).empty()) co_return {};
    metadata::ConfigMap next = replaces_all ? metadata::ConfigMap() : topic->configs;
    for (const metadata::ConfigChange& change : resource->changes) {
        next.erase(change.name);
        if (change.operation == metadata::ConfigOperation::kSet && change.value)
            next.emplace(change.name, *change.value);
    }
    if (cdc::undecided_key_of(next).empty()) co_return {};
    const auto stored =
        co_await sample_keys(core, topic->id, static_cast<std::int32_t>(topic->partitions.size()));
    if (!stored) co_return Rejection{ErrorCode::kLeaderNotAvailable, stored.error().message};
    if (stored->empty()) co_return {};
    const auto format = co_await format_of_key(core, topic->name, next, stored->front());
    if (!format) co_return Rejection{ErrorCode::kInvalidConfig, format.error().message};
    if (format->empty()) co_return {};
    std::erase_if(resource->changes,
                  [](const auto& one) { return one.name == cdc::kKeyFormatSetting; });
    resource->changes.push_back({.name = std::string(cdc::kKeyFormatSetting), .value = *format});
    co_return {};
}

}  // namespace dlog::kafka
