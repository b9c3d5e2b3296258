#include "node/subjects/batch_decoder.h"

#include <algorithm>
#include <utility>

#include "metadata/value_rules.h"
#include "serde/decoding/stored_record.h"

namespace dlog::subjects {

namespace {

/// A payload may expand 256 times, and its decoding cannot be interrupted.
constexpr std::size_t kLoopRecordBytesMax = 8 << 10;
constexpr std::size_t kLoopCodecBytesMax = 256 << 10;

/// Whether even a small record may take long. A JSON Schema may have regular expressions.
bool is_costly(const decoding::Subject& subject, bool is_validated) {
    return std::ranges::any_of(subject.versions, [&](const decoding::SchemaVersion& version) {
        return version.codec.memory_bytes() > kLoopCodecBytesMax ||
               (is_validated && version.codec.type() == serde::SchemaType::kJson);
    });
}

bool ranks_by_value(const node::TopicView& topic) {
    return topic.config.compaction_strategy.kind == CompactionStrategy::Kind::kValue;
}

std::string unframed_error(std::string_view part, const decoding::Subject& subject) {
    return "the " + std::string(part) + " does not start with a schema id: serialize it with a " +
           "schema of subject " + subject.name;
}

}  // namespace

bool is_validated(const node::TopicView& topic, bool is_from_sql) {
    if (!topic.is_validated || !is_from_sql) return topic.is_validated;
    return !topic.descriptor().is_table() && topic.descriptor().declared_validation == true;
}

bool has_rules(const node::TopicView& topic, bool is_from_sql) {
    return topic.rules != nullptr && (!is_from_sql || topic.has_rule);
}

bool checks_schemas(const node::TopicView& topic, bool is_from_sql) {
    const bool has_framed_keys = topic.cdc && topic.cdc->keys && topic.cdc->keys->schema_id();
    return is_validated(topic, is_from_sql) || has_rules(topic, is_from_sql) ||
           ranks_by_value(topic) || has_framed_keys;
}

BatchDecoder::BatchDecoder(const node::TopicView& topic, BatchSchemas schemas,
                           std::size_t work_bytes_max, bool is_from_sql)
    : topic_(topic),
      schemas_(std::move(schemas)),
      work_bytes_max_(work_bytes_max),
      is_validated_(is_validated(topic, is_from_sql)),
      decoder_(schemas_.schemas,
               {.cdc = topic.cdc,
                // Only columns and rules depend on the names of the latest version.
                .is_as_written = !topic.value_rules && topic.rules == nullptr,
                .is_strict = is_validated_}) {
    const decoding::TopicSchemasPtr& all = schemas_.schemas;
    needs_pool_ = is_on_loop() && all != nullptr &&
                  (is_costly(all->key, is_validated_) || is_costly(all->value, is_validated_));
}

BatchDecoder::Checked BatchDecoder::check(const record::Record& stored) {
    const std::size_t size_bytes =
        stored.key.value_or(ByteView()).size() + stored.value.value_or(ByteView()).size();
    if (size_bytes > kLoopRecordBytesMax && (schemas_.schemas || topic_.cdc) && is_on_loop())
        needs_pool_ = true;
    if (needs_current_schemas_ || is_over_budget()) return {stored};
    const decoding::DecodedRecord decoded = decoding::decode_stored(decoder_, stored);
    needs_current_schemas_ =
        decoded.has_unknown_id && schemas_.are_possible && !schemas_.are_current;
    const bool is_converted = stored.value && decoded.value.data() != as_text(*stored.value).data();
    return {decoding::with_parts(stored, decoded), find_error(stored, decoded), is_converted};
}

std::optional<std::string> BatchDecoder::find_error(const record::Record& stored,
                                                    const decoding::DecodedRecord& decoded) const {
    if (!stored.value) return std::nullopt;
    if (decoded.value_schema && ranks_by_value(topic_)) {
        return "compaction.strategy=value reads only plain JSON, and this value has a schema id: "
               "use compaction.strategy=header";
    }
    if (!is_validated_) return std::nullopt;
    // Without a registry, a value that looks like a frame is just binary.
    if (!decoded.error.empty() && (schemas_.are_possible || !decoded.has_unknown_id))
        return std::string(decoded.error);
    const decoding::TopicSchemasPtr& schemas = schemas_.schemas;
    // Any writer can register a subject of a table that is only validated by default.
    if (!schemas || topic_.descriptor().declared_validation != true) return std::nullopt;
    if (schemas->value.exists() && !decoded.value_schema)
        return unframed_error("value", schemas->value);
    if (schemas->key.exists() && stored.key && !decoded.key_schema)
        return unframed_error("key", schemas->key);
    return std::nullopt;
}

}  // namespace dlog::subjects
