/// Checks of the records in a client's batch beyond their format. They take place in the same walk
/// that checks the format.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "kafka/record_errors.h"
#include "node/metadata_snapshot.h"
#include "record/reader.h"
#include "record/validate.h"
#include "storage/latest_records.h"

namespace dlog::kafka {

class RecordChecks final : public record::RecordObserver {
  public:
    /// `secret` is the partition's where the keys are needed: where somebody writes conditionally
    /// (docs/conditional-records.md). `topic` outlives this.
    RecordChecks(const node::TopicView& topic, std::int32_t partition, std::size_t batch_bytes,
                 std::optional<storage::HashKey> secret);

    /// False when a walk without this finds out as much, faster.
    [[nodiscard]] bool are_needed() const;
    [[nodiscard]] bool have_keys() const { return secret_.has_value(); }
    void seen(std::int32_t index, const record::Record& record) override;

    /// The records that are refused, with INVALID_RECORD.
    [[nodiscard]] RecordErrors& errors() { return errors_; }
    /// Null if nobody needs them.
    [[nodiscard]] std::unique_ptr<storage::BatchKeys> take_keys(const record::BatchHeader& batch);

  private:
    [[nodiscard]] std::optional<std::string> find_misplaced(ByteView key) const;
    void check_expectation(std::int32_t index, const record::Record& record);

    const node::TopicView& topic_;
    std::int32_t partition_;
    /// Each key has to be in the partition where SQL looks for its row.
    bool is_key_placed_;
    std::optional<storage::HashKey> secret_;
    std::unique_ptr<storage::BatchKeys> keys_;
    RecordErrors errors_;
};

/// The refusal of a batch whose records expect what is not so: each with the text of
/// record/expectation.h. `batch` was checked before.
void refuse_unmet(const std::vector<storage::Unmet>& unmet, ByteView batch,
                  record::ReaderScratch& scratch,
                  protocol::ProduceResponse::PartitionProduceResponse& answer);

}  // namespace dlog::kafka
