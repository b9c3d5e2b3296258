/// Checks on the records of a produced batch beyond their format. They run in the same pass as the
/// format validation.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "access/capability/capability.h"
#include "cel/rules/topic_rules.h"
#include "kafka/key_formats.h"
#include "kafka/record_errors.h"
#include "node/metadata_snapshot.h"
#include "node/subjects/batch_decoder.h"
#include "record/reader.h"
#include "record/validate.h"
#include "storage/latest_records.h"

namespace dlog::kafka {

class RecordChecks final : public record::RecordObserver {
  public:
    /// `secret` is the partition's key hash secret. Pass it if the keys are needed for conditional
    /// writes (docs/guides/models/conditional-records.md). `topic` must outlive this object.
    RecordChecks(const node::TopicView& topic, std::int32_t partition, std::size_t batch_bytes,
                 std::optional<storage::HashKey> secret, bool is_from_sql);

    /// Call it before the first record, if the topic's records may need decoding.
    void decode_with(subjects::BatchSchemas schemas, std::size_t work_bytes_max) {
        decoder_.emplace(topic_, std::move(schemas), work_bytes_max, is_from_sql_);
    }
    [[nodiscard]] const std::optional<subjects::BatchDecoder>& decoder() const { return decoder_; }

    /// Call it before the first record, if the topic has rules. `schemas` may be null.
    void check_rules_with(std::uint64_t steps_max, const decoding::TopicSchemas* schemas);
    [[nodiscard]] const rules::BatchCheck& rule_check() const { return rule_check_; }
    [[nodiscard]] std::uint32_t violations() const { return violations_; }

    /// Call it before the first record, if `KeyChecks::are_needed`.
    void check_keys(bool may_adopt) { key_checks_.emplace(topic_, may_adopt); }
    [[nodiscard]] const std::optional<KeyChecks>& key_checks() const { return key_checks_; }

    /// Call it before the first record. `capability` may be null.
    void limit_to(const capability::Capability* capability) {
        if (capability != nullptr && capability->limits_records()) capability_ = capability;
    }
    /// Why the capability forbids the batch. The other results are then incomplete.
    [[nodiscard]] std::optional<std::string_view> denial() const { return denial_; }

    /// False if no check applies, so that the faster validation without an observer is enough.
    [[nodiscard]] bool are_needed() const {
        return key_checks_ || reserves_row_ids() || are_costly();
    }
    /// False if they look at no more than the first key.
    [[nodiscard]] bool are_costly() const;
    [[nodiscard]] bool have_keys() const { return secret_.has_value(); }
    void seen(std::int32_t index, const record::Record& record) override;

    /// The records to reject with INVALID_RECORD.
    [[nodiscard]] RecordErrors& errors() { return errors_; }
    /// Returns null if the keys are not needed.
    [[nodiscard]] std::unique_ptr<storage::BatchKeys> take_keys(const record::BatchHeader& batch);

  private:
    [[nodiscard]] bool reserves_row_ids() const { return topic_.uses_row_ids() && !is_from_sql_; }
    [[nodiscard]] std::optional<std::string> find_misfit(
        const record::Record& stored, const subjects::BatchDecoder::Checked& checked) const;
    [[nodiscard]] std::optional<std::string> find_misplaced(ByteView key) const;
    [[nodiscard]] bool is_in_hash_range(ByteView key) const;
    void check_expectation(std::int32_t index, const record::Record& record);

    const node::TopicView& topic_;
    std::int32_t partition_;
    bool is_from_sql_;
    /// Null if they do not apply to the batch's writer.
    const schema::ValueRules* value_rules_ = nullptr;
    const rules::TopicRules* rules_ = nullptr;
    std::optional<storage::HashKey> secret_;
    std::unique_ptr<storage::BatchKeys> keys_;
    std::optional<subjects::BatchDecoder> decoder_;
    rules::BatchCheck rule_check_;
    std::uint32_t violations_ = 0;
    std::optional<KeyChecks> key_checks_;
    const capability::Capability* capability_ = nullptr;
    std::optional<std::string_view> denial_;
    RecordErrors errors_;
};

/// Whether the topic has, or is about to get, a definition under which a producer's batch must be
/// checked again. A batch that was checked against `checked` must then not be appended.
[[nodiscard]] bool misses_definition(const node::MetadataSnapshot& view,
                                     const node::TopicView& checked);

/// Rejects a batch whose conditions failed, with a conflict message (record/expectation.h) for each
/// such record. `batch` must already be validated.
void reject_unmet(const std::vector<storage::Unmet>& unmet, ByteView batch,
                  record::ReaderScratch& scratch,
                  protocol::ProduceResponse::PartitionProduceResponse& answer);

}  // namespace dlog::kafka
