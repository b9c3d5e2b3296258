#include "kafka/record_rules.h"

#include <cstdint>
#include <string>

#include "base/assert.h"
#include "kafka/record_errors.h"

namespace dlog::kafka {

namespace {

using protocol::ErrorCode;

/// Collects the records that violate the rules, in batch order.
class RuleObserver final : public record::RecordObserver {
  public:
    RuleObserver(const RecordRules& rules, std::size_t batch_bytes)
        : rules_(rules), errors_(batch_bytes) {}

    void seen(std::int32_t index, const record::Record& record) override {
        if (rules_.need_keys() && !record.key) {
            errors_.add(index, rules_.is_encrypted()
                                   ? "A topic with encryption=per-key needs a key in every record."
                                   : "A compacted topic needs a key in every record.");
        } else if (!rules_.allow(record.timestamp)) {
            has_bad_timestamp_ = true;
            errors_.add(index, "The timestamp " + std::to_string(record.timestamp.ms) +
                                   " is outside message.timestamp.before.max.ms and "
                                   "message.timestamp.after.max.ms.");
        }
    }

    /// As in Kafka, the batch gets one error code, and the per-record messages give the details.
    void finish(ProduceResult& answer) {
        errors_.reject(
            has_bad_timestamp_ ? ErrorCode::kInvalidTimestamp : ErrorCode::kInvalidRecord, answer);
    }

  private:
    const RecordRules& rules_;
    RecordErrors errors_;
    bool has_bad_timestamp_ = false;
};

}  // namespace

RecordRules::RecordRules(const metadata::TopicConfig& config, Timestamp now)
    : needs_keys_(config.cleanup_compact || config.encrypts_values),
      is_encrypted_(config.encrypts_values) {
    if (config.message_timestamp_type == metadata::TimestampType::kLogAppendTime) return;
    const std::int64_t before_max = config.message_timestamp_before_max_ms;
    const std::int64_t after_max = config.message_timestamp_after_max_ms;
    if (before_max < now.ms) oldest_.ms = now.ms - before_max;
    if (after_max < INT64_MAX - now.ms) newest_.ms = now.ms + after_max;
}

bool RecordRules::allow(Timestamp timestamp) const {
    return timestamp == kNoTimestamp || (timestamp >= oldest_ && timestamp <= newest_);
}

bool RecordRules::are_kept_by(const record::CheckedBatch& batch) const {
    if (needs_keys_ && !batch.has_all_keys) return false;
    return allow(batch.min_timestamp) && allow(batch.max_timestamp);
}

void reject_records(const RecordRules& rules, ByteView batch, const record::ProduceLimits& limits,
                    codec::Decompressor& decompressor, ProduceResult& answer) {
    RuleObserver observer(rules, batch.size());
    const auto checked = record::validate_for_produce(batch, limits, decompressor, &observer);
    DLOG_ASSERT(checked.has_value());
    observer.finish(answer);
}

}  // namespace dlog::kafka
