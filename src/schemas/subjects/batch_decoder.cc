#include "subjects/batch_decoder.h"

#include <utility>

#include "decoding/stored_record.h"

namespace dlog::subjects {

namespace {

bool ranks_by_value(const node::TopicView& topic) {
    return topic.config.compaction_strategy.kind == CompactionStrategy::Kind::kValue;
}

std::string unframed_error(std::string_view part, const decoding::Subject& subject) {
    return "the " + std::string(part) + " does not start with a schema id: serialize it with a " +
           "schema of subject " + subject.name;
}

}  // namespace

bool checks_schemas(const node::TopicView& topic) {
    return topic.is_validated || topic.rules != nullptr || ranks_by_value(topic);
}

BatchDecoder::BatchDecoder(const node::TopicView& topic, BatchSchemas schemas,
                           std::size_t work_bytes_max)
    : topic_(topic),
      schemas_(std::move(schemas)),
      work_bytes_max_(work_bytes_max),
      decoder_(schemas_.schemas,
               {.cdc = topic.cdc,
                // Only columns and rules depend on the names of the latest version.
                .is_as_written = !topic.value_rules && topic.rules == nullptr,
                .is_strict = topic.is_validated}) {}

BatchDecoder::Checked BatchDecoder::check(const record::Record& stored) {
    if (needs_current_schemas_ || is_over_budget()) return {stored};
    const decoding::DecodedRecord decoded = decoding::decode_stored(decoder_, stored);
    needs_current_schemas_ =
        decoded.has_unknown_id && schemas_.are_possible && !schemas_.are_current;
    return {decoding::with_parts(stored, decoded), find_error(stored, decoded)};
}

std::optional<std::string> BatchDecoder::find_error(const record::Record& stored,
                                                    const decoding::DecodedRecord& decoded) const {
    // A tombstone is not checked, so that it can remove any invalid record.
    if (!stored.value) return std::nullopt;
    if (decoded.value_schema && ranks_by_value(topic_)) {
        return "compaction.strategy=value reads only plain JSON, and this value has a schema id: "
               "use compaction.strategy=header";
    }
    if (!topic_.is_validated) return std::nullopt;
    // Without a registry, a value that looks like a frame is just binary.
    if (!decoded.error.empty() && (schemas_.are_possible || !decoded.has_unknown_id))
        return std::string(decoded.error);
    const decoding::TopicSchemasPtr& schemas = schemas_.schemas;
    if (schemas && schemas->value.exists() && !decoded.value_schema)
        return unframed_error("value", schemas->value);
    if (schemas && schemas->key.exists() && stored.key && !decoded.key_schema)
        return unframed_error("key", schemas->key);
    return std::nullopt;
}

}  // namespace dlog::subjects
