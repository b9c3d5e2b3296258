/// Checks the conditions of conditional records against the latest record of each key, taking
/// transactions into account (docs/guides/models/conditional-records.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <unordered_map>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "record/reader.h"
#include "storage/error.h"
#include "storage/key_table.h"
#include "storage/offset_map.h"
#include "storage/producers.h"
#include "storage/ranked_keys.h"

namespace dlog::storage {

/// The keys that a batch writes, and the conditions that it sets on them.
struct BatchKeys {
    struct Written {
        KeyHash key;
        std::int32_t index = 0;  ///< the record's position in the batch
        bool is_deletion = false;
        /// It adds a row to a table with row ids. `key` is unset, because it depends on the offset.
        bool is_new_row = false;
    };
    struct Expected {
        KeyHash key;
        std::int32_t index = 0;
        Offset offset;  ///< kNoOffset means that the key must not exist.
    };
    ProducerId transaction = kNoProducer;  ///< The producer of a transactional batch.
    std::vector<Written> written;
    /// The compaction rank of each entry of `written`. Empty unless the compaction strategy ranks
    /// records.
    std::vector<Rank> ranks;
    std::vector<Expected> expected;
    /// For an end marker, whether it commits `transaction`. Unset for other batches.
    std::optional<bool> ends;

    /// Adds the record at `index` of the batch, unless it has no key and the topic no row ids.
    void add(std::int32_t index, const record::Record& record, HashKey secret,
             const CompactionStrategy& strategy = {});
};

/// Extracts the keys of a batch that is in the log or about to be appended. Omits its conditions,
/// which have already been checked. Returns kBadBatch if decoding fails.
[[nodiscard]] Result<BatchKeys> read_keys(ByteView batch, HashKey secret,
                                          record::ReaderScratch& scratch,
                                          const CompactionStrategy& strategy = {});

/// A condition that is not met.
struct Unmet {
    std::int32_t index = 0;  ///< of the record in its batch
    Offset expected;
    /// The offset of the key's latest record, or kNoOffset if the key does not exist. Unset if
    /// another producer's open transaction has written the key.
    std::optional<Offset> actual;
    bool operator==(const Unmet&) const = default;
};

/// The state of a key outside any transaction.
struct KeyStatus {
    /// The offset of the key's latest record, which may be a tombstone, or kNoOffset.
    Offset latest = kNoOffset;
    bool is_deletion = false;
    bool is_undecided = false;  ///< An open transaction has written the key.
    bool operator==(const KeyStatus&) const = default;
};

/// A key index that is fed all batches of a log in order. An open transaction sees its own records,
/// and other producers' conditions on its keys fail until it ends. Owned by the partition's core.
/// The work per call is proportional to the batch: a large transaction is merged incrementally.
class LatestRecords {
  public:
    /// If the compaction strategy ranks records, the index tracks each key's highest-ranked record
    /// instead of its latest.
    explicit LatestRecords(const CompactionStrategy& strategy = {});

    /// Adds the batch at `base`, which must follow all earlier ones. `append_time` is the log
    /// append time, if it was assigned after the keys were extracted.
    void add(const BatchKeys& batch, Offset base, Timestamp append_time = kNoTimestamp);

    /// Returns the batch's unmet conditions in a log that starts at `log_start`. Each condition
    /// costs one lookup per open transaction.
    [[nodiscard]] std::vector<Unmet> judge(const BatchKeys& batch, Offset log_start) const;
    /// Returns the state against which `judge` checks a condition of a non-transactional batch.
    [[nodiscard]] KeyStatus status_of(const KeyHash& key, Offset log_start) const;

    /// Call after the initial log scan. `producers` identifies the open transactions, because
    /// compaction may have dropped the markers of ended ones.
    void finish(const ProducerMap& producers);
    /// Expires entries for records before `log_start` and tombstones before `cleaned_to`. Call only
    /// after `finish`.
    void forget_before(Offset log_start, Offset cleaned_to);

    [[nodiscard]] std::uint64_t key_count() const {
        return winners_ == nullptr ? settled_.size() : winners_->key_count();
    }
    [[nodiscard]] std::size_t memory_bytes() const;

  private:
    /// The records of a large committed transaction that are not yet merged into `settled_`.
    struct Committed {
        KeyTable records;
        std::size_t next_bucket = 0;
    };

    void add_ranked(const BatchKeys& batch, Offset base, Timestamp append_time);
    void end(ProducerId transaction, bool is_commit);
    void settle_some();
    [[nodiscard]] std::optional<LatestRecord> latest(const KeyHash& key,
                                                     ProducerId transaction) const;
    [[nodiscard]] bool is_undecided(const KeyHash& key, ProducerId transaction) const;

    CompactionStrategy::Kind kind_;
    /// Null unless the strategy is ranked. If it is set, the three tables below stay empty.
    std::unique_ptr<Winners> winners_;
    KeyTable settled_;
    std::deque<Committed> committed_;
    std::unordered_map<ProducerId, KeyTable, IdHash> open_;
    Offset next_;  ///< The minimum base offset of the next batch.
};

}  // namespace dlog::storage
