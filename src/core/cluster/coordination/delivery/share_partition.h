/// The acquisition locks and delivery counts of one share group in one partition (KIP-932).
///
/// A record goes through these steps:
/// 1. A fetch acquires it for one member, which starts its lock and increments its delivery count.
/// 2. If the member accepts it, it is finished and takes no more memory.
/// 3. If the member releases it, leaves, or lets the lock expire, it is available again.
/// 4. If the member rejects it, or step 3 follows its last permitted delivery, it awaits the
///    dead-letter topic (KIP-1191). It is finished once the caller has written it there.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "coordination/delivery/progress.h"
#include "protocol/error_code.h"

namespace dlog::delivery {

struct Limits {
    Duration lock_duration = seconds(30);  ///< share.record.lock.duration.ms
    std::int16_t delivery_count_max = 5;   ///< share.delivery.count.limit
    /// share.partition.max.record.locks. Unlike in Kafka, finished records do not count, so one
    /// slow record does not stop the delivery of later ones.
    std::int32_t locks_max = 2000;
    bool allows_renewal = true;  ///< share.renew.acknowledge.enable
};

/// The offsets of a record batch, including `last`.
struct BatchSpan {
    std::int64_t first = 0;
    std::int64_t last = 0;
    /// False for a batch that has nothing to deliver: it is empty, aborted or a transaction marker.
    bool has_records = true;
};

/// The values of acknowledge_types in Kafka's requests.
enum class AcknowledgeType : std::int8_t { kGap, kAccept, kRelease, kReject, kRenew };

/// `types` has one entry for all offsets, or one for each. All fields are untrusted.
struct Acknowledgement {
    std::int64_t first = 0;
    std::int64_t last = 0;
    std::span<const std::int8_t> types;
};

struct Demand {
    std::string_view member_id;
    std::int64_t records_max = 0;
    /// If false, `records_max` may be exceeded up to the end of a batch (KIP-1206).
    bool is_strict = false;
    /// True if the response already has records of another partition.
    bool has_other_records = false;
};

struct Acquisition {
    std::vector<RecordRange> ranges;
    /// The only record is on its last delivery, and the response must contain no other. A record
    /// that crashes its consumer then takes no other record with it to the dead-letter topic.
    bool is_isolated = false;
};

class SharePartition {
  public:
    /// Locks are not stored, so the records that were acquired in `stored` are released.
    SharePartition(const Progress& stored, const Limits& limits);

    void set_limits(const Limits& limits) { limits_ = limits; }
    /// Discards the offsets before `start`, which retention has deleted.
    void discard_before(std::int64_t start);
    /// Discards the offsets from `end` on, which an unclean election has reused for new records.
    void truncate(std::int64_t end);

    /// Returns the offset from which to read for `acquire`, or nullopt if no lock is free.
    [[nodiscard]] std::optional<std::int64_t> next_to_deliver() const;
    /// `batches` are all batches of the log from the one that contains `from` on, up to any point.
    /// `from` is an earlier result of `next_to_deliver`.
    [[nodiscard]] Acquisition acquire(Instant now, const Demand& demand, std::int64_t from,
                                      std::span<const BatchSpan> batches);
    /// Applies all acknowledgements or none. Fails with kInvalidRequest if they are malformed, and
    /// with kInvalidRecordState if the member does not hold the lock of a record. As in Kafka,
    /// offsets before the start offset are ignored.
    [[nodiscard]] protocol::ErrorCode acknowledge(Instant now, std::string_view member_id,
                                                  std::span<const Acknowledgement> all);
    void release_locks_of(std::string_view member_id);
    void expire_locks(Instant now);
    /// Returns the earliest expiry of a lock, or kNever.
    [[nodiscard]] Instant next_expiry() const;

    /// Returns the records that await the dead-letter topic, in ascending order.
    [[nodiscard]] std::vector<RecordRange> dead_letters() const;
    /// Finishes the dead letters among `range`, and returns their number.
    std::int64_t finish_dead_letters(const RecordRange& range);

    /// The leader epoch of the result is not set.
    [[nodiscard]] Progress progress() const;
    /// Increases with each change that must be stored. An acquisition alone is not such a change.
    [[nodiscard]] std::uint64_t version() const { return version_; }
    [[nodiscard]] std::int64_t unfinished_count() const { return unfinished_count_; }

  private:
    struct Entry {
        RecordRange range;
        std::string member_id = {};
        Instant expiry = kNever;
    };
    /// Keyed by the last offset, so that `lower_bound` finds the entry that contains an offset.
    using Entries = std::map<std::int64_t, Entry>;

    void split_before(std::int64_t offset);
    template <class Change>
    void change_each(std::int64_t first, std::int64_t last, Change change);
    void skip(std::int64_t first, std::int64_t last);
    void release(Entry& entry);
    void lock(Entry& entry, Instant now, Demand& demand, Acquisition& into);
    [[nodiscard]] bool redeliver(Instant now, Demand& demand, const BatchSpan& batch,
                                 Acquisition& into);
    [[nodiscard]] bool deliver(Instant now, Demand& demand, const BatchSpan& batch,
                               Acquisition& into);
    [[nodiscard]] bool holds(std::string_view member_id, std::int64_t first,
                             std::int64_t last) const;

    Limits limits_;
    Entries entries_;
    std::int64_t next_offset_ = 0;
    std::int64_t unfinished_count_ = 0;
    std::uint64_t version_ = 0;
};

}  // namespace dlog::delivery
