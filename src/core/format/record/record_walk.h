/// Validates in-memory records and collects statistics about them. Internal to this module.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/result.h"
#include "base/time.h"
#include "record/batch.h"
#include "record/error.h"
#include "record/record_format.h"
#include "record/validate.h"

namespace dlog::record {

/// Statistics about the records of a batch that have been validated so far.
class Tally {
  public:
    /// Validation is faster without an `observer`.
    Tally(const BatchHeader& header, RecordObserver* observer)
        : base_timestamp_(header.base_timestamp.ms),
          base_offset_(header.base_offset),
          observer_(observer) {}

    /// Adds a well-formed record that ends at `end`. Fails if its offset delta is out of sequence.
    /// Without an observer, the data pointers in `fields` may be unset.
    [[nodiscard]] Result<void> add(const RecordFields& fields, const std::uint8_t* end) {
        if (fields.offset_delta != record_count_) return unexpected(Error::kBadOffsets);
        // Malicious deltas wrap on overflow, as in Kafka.
        const Timestamp timestamp{
            static_cast<std::int64_t>(static_cast<std::uint64_t>(base_timestamp_) +
                                      static_cast<std::uint64_t>(fields.timestamp_delta))};
        if (observer_ != nullptr) show(fields, timestamp, end);
        ++record_count_;
        add_timestamp(timestamp.ms);
        if (fields.key_size < 0) has_all_keys_ = false;
        is_conditional_ = is_conditional_ || fields.is_conditional;
        return {};
    }

    [[nodiscard]] std::int32_t record_count() const { return record_count_; }
    [[nodiscard]] bool has_all_keys() const { return has_all_keys_; }
    [[nodiscard]] bool is_conditional() const { return is_conditional_; }
    [[nodiscard]] bool has_observer() const { return observer_ != nullptr; }
    [[nodiscard]] Timestamp min_timestamp() const {
        return min_timestamp_ == INT64_MAX ? kNoTimestamp : Timestamp{min_timestamp_};
    }
    [[nodiscard]] Timestamp max_timestamp() const { return Timestamp{max_timestamp_}; }

  private:
    friend const std::uint8_t* walk_plain(const std::uint8_t* at, const std::uint8_t* end,
                                          std::int32_t count, Tally& tally);

    void show(const RecordFields& fields, Timestamp timestamp, const std::uint8_t* end) {
        Record record = record_of(fields, end);
        record.timestamp = timestamp;
        // The sum wraps if a malicious base offset makes it overflow.
        record.offset =
            Offset(static_cast<std::int64_t>(static_cast<std::uint64_t>(base_offset_.value) +
                                             static_cast<std::uint64_t>(fields.offset_delta)));
        observer_->seen(record_count_, record);
    }

    void add_timestamp(std::int64_t timestamp) {
        if (timestamp != kNoTimestamp.ms) min_timestamp_ = std::min(min_timestamp_, timestamp);
        max_timestamp_ = std::max(max_timestamp_, timestamp);
    }

    std::int64_t base_timestamp_;
    Offset base_offset_;
    std::int64_t min_timestamp_ = INT64_MAX;
    std::int64_t max_timestamp_ = kNoTimestamp.ms;
    std::int32_t record_count_ = 0;
    bool has_all_keys_ = true;
    bool is_conditional_ = false;
    RecordObserver* observer_;
};

/// Validates records starting at `at` until `tally` has `count` records or the next record extends
/// past `end`. Returns the position where it stopped.
[[nodiscard]] Result<const std::uint8_t*> walk_records(const std::uint8_t* at,
                                                       const std::uint8_t* end, std::int32_t count,
                                                       Tally& tally);

}  // namespace dlog::record
