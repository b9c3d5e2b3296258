/// Judges conditional records: knows the latest record of each key of a partition, transactions
/// included (docs/conditional-records.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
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
#include "storage/winners.h"

namespace dlog::storage {

/// A batch as the keys of its log see it.
struct BatchKeys {
    struct Written {
        KeyHash key;
        std::int32_t index = 0;  ///< in the batch
        bool is_deletion = false;
    };
    struct Expected {
        KeyHash key;
        std::int32_t index = 0;
        Offset offset;  ///< kNoOffset: the key must not be there.
    };
    ProducerId transaction = kNoProducer;  ///< The producer of a transactional batch.
    std::vector<Written> written;
    /// One for each of `written`, if `read_keys` had a ranked strategy.
    std::vector<Rank> ranks;
    std::vector<Expected> expected;
    /// Whether the end marker commits `transaction`; nothing for other batches.
    std::optional<bool> ends;

    /// Adds the record at `index` of the batch, unless it has no key.
    void add(std::int32_t index, const record::Record& record, HashKey secret);
};

/// Reads the keys of a batch that is in the log or on its way there; kBadBatch when it cannot be
/// read. The expectations of its records have been judged and are left out.
[[nodiscard]] Result<BatchKeys> read_keys(ByteView batch, HashKey secret,
                                          record::ReaderScratch& scratch,
                                          const CompactionStrategy& strategy = {});

/// An expectation that does not hold.
struct Unmet {
    std::int32_t index = 0;  ///< of the record in its batch
    Offset expected;
    /// Of the key's latest record; kNoOffset if the key is not there. Nothing if another producer's
    /// open transaction has written the key.
    std::optional<Offset> actual;
    bool operator==(const Unmet&) const = default;
};

/// Takes all batches of a log in order. An open transaction sees its own records; other writers are
/// refused its keys until it ends. Owned by the partition's core. Its work is proportional to the
/// batch that it is given: the records of a large transaction move over bit by bit.
class LatestRecords {
  public:
    /// With a ranked strategy, a key's winner takes the place of its latest record.
    explicit LatestRecords(const CompactionStrategy& strategy = {});

    /// The batch lies at `base`, behind all that came before. If the log has given its records a
    /// timestamp since their keys were read, that is `append_time`.
    void add(const BatchKeys& batch, Offset base, Timestamp append_time = kNoTimestamp);

    /// The expectations of a batch that do not hold in a log that begins at `log_start`. Each costs
    /// a look at every open transaction.
    [[nodiscard]] std::vector<Unmet> judge(const BatchKeys& batch, Offset log_start) const;

    /// All of the log has been added. Compaction may have dropped the markers of transactions that
    /// have nothing left; `producers` tells which are open.
    void finish(const ProducerMap& producers);
    /// The log begins at `log_start`, and compaction has been everywhere before `cleaned_to`: what
    /// is only known of records that are gone may be forgotten. After `finish`.
    void forget_before(Offset log_start, Offset cleaned_to);

    [[nodiscard]] std::uint64_t key_count() const {
        return winners_ == nullptr ? settled_.size() : winners_->key_count();
    }
    [[nodiscard]] std::size_t memory_bytes() const;

  private:
    /// The records of a large transaction that `settled_` does not have yet.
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
    /// Null unless the strategy is ranked. The three tables below stay empty then.
    std::unique_ptr<Winners> winners_;
    KeyTable settled_;
    std::deque<Committed> committed_;
    std::unordered_map<ProducerId, KeyTable, IdHash> open_;
    Offset next_;  ///< No batch behind begins before it.
};

}  // namespace dlog::storage
