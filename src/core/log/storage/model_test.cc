/// Model-based random tests of a partition: no acknowledged record is lost, only appended records
/// are served, and producer state and offsets survive faults.

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "storage/batches.h"
#include "storage/testing_partition.h"

namespace dlog::storage {
namespace {

using testing::BatchOptions;
using testing::Bytes;
using testing::CutStep;
using testing::kVeryFar;
using testing::TestPartition;

LogConfig random_config(Random& random) {
    LogConfig config;
    config.segment_bytes = random.between(400, 4'000);
    config.index_interval_bytes = random.between(0, 600);
    config.retention_ms = -1;
    return config;
}

constexpr ProducerId kTransactional{4};

/// The expected contents of the log: the bytes of each batch, by offset.
struct ModelBatch {
    Offset base_offset;
    Offset next_offset;
    std::uint64_t tag = 0;  ///< its timestamp, so that no two batches are alike
    LeaderEpoch epoch;
    /// The producer's next sequence number, or -1 without a producer.
    std::int32_t next_sequence = -1;
    bool is_transactional = false;
    std::optional<bool> ends_transaction = {};  ///< true: it is committed
};

/// A transaction as the batches in the model have it.
struct ModelTransaction {
    Offset first_offset = kNoOffset;
    /// Its first record in the remaining segments. Recovery without a checkpoint sees only these.
    Offset first_kept = kNoOffset;
    Offset marker_offset = kNoOffset;
};

class ModelLife {
  public:
    explicit ModelLife(std::uint64_t seed)
        : random_(seed), partition_(random_config(random_), seed) {
        partition_.checkpoint();  // The driver writes one when it creates the directory.
    }

    void run(int steps) {
        for (int i = 0; i < steps; ++i) {
            step();
            check_order();
            check_transactions();
            check_count();
        }
        partition_.flush();
        note_persisted();
        check_contents(Offset{0});
        crash();
    }

    /// Returns the fraction of requested counts that needed no read.
    [[nodiscard]] double counted_share() const {
        return static_cast<double>(counted_) / static_cast<double>(asked_);
    }

  private:
    void step() {
        Log& log = partition_.log();
        const std::uint64_t dice = random_.below(100);
        if (dice < 45) {
            append();
        } else if (dice < 60) {
            write();
        } else if (dice < 75) {
            partition_.sync();
            note_persisted();
        } else if (dice < 79) {
            partition_.checkpoint(random_.chance(1, 4));
        } else if (dice < 83) {
            log.evict_tail(random_.below(4'000));
        } else if (dice < 89) {
            check_some_read();
        } else if (dice < 92) {
            fail_write();
        } else if (dice < 94) {
            forget_from(log.sync_failed().begin_offset);
        } else if (dice < 96) {
            retire();
        } else if (dice < 97) {
            delete_records();
        } else if (dice < 98) {
            truncate();
        } else if (random_.chance(1, 10)) {
            reset();
        } else {
            crash();
        }
    }

    void append() {
        const std::uint64_t tag = ++next_tag_;
        BatchOptions options{.record_count = static_cast<int>(random_.between(1, 4)),
                             .value_bytes = 8 + random_.below(60),
                             .timestamp = Timestamp{static_cast<std::int64_t>(tag)}};
        if (random_.chance(1, 2)) {
            options.producer = ProducerId{3};
            options.producer_epoch = ProducerEpoch{0};
            options.sequence = sequence_;
        } else if (random_.chance(1, 2)) {
            options.producer = kTransactional;
            options.producer_epoch = ProducerEpoch{0};
            options.is_transactional = true;
            if (random_.chance(1, 3)) options.ends_transaction = random_.chance(1, 2);
        }
        const bool is_follower = random_.chance(1, 2);
        const auto appended =
            is_follower ? partition_.append_replicated(options) : partition_.append(options);
        REQUIRE(appended);
        REQUIRE_FALSE(appended->is_duplicate);
        REQUIRE(appended->base_offset == end());
        ModelBatch model{.base_offset = appended->base_offset,
                         .next_offset = appended->next_offset,
                         .tag = tag,
                         .epoch = partition_.epoch,
                         .is_transactional = options.is_transactional,
                         .ends_transaction = options.ends_transaction};
        if (options.sequence >= 0) {
            sequence_ += options.record_count;
            model.next_sequence = sequence_;
        }
        batches_.push_back(model);
        history_[tag] = model;
    }

    void write() {
        if (random_.chance(1, 2)) {
            partition_.write();
            return;
        }
        // Appends may arrive during a write.
        const WritePlan plan = partition_.log().take_writes();
        append();
        if (plan.empty()) return;
        for (const WriteStep& step : plan.steps) partition_.dir.perform(step);
        partition_.log().written();
    }

    void fail_write() {
        WritePlan plan = partition_.log().take_writes();
        if (plan.empty()) return;
        const std::size_t done = random_.below(plan.steps.size() + 1);
        for (std::size_t i = 0; i < done; ++i) partition_.dir.perform(plan.steps[i]);
        if (done < plan.steps.size()) {
            if (auto* half = std::get_if<WriteBytes>(&plan.steps[done])) {
                Bytes bytes;
                for (const Buffer& part : half->parts) {
                    bytes.insert(bytes.end(), part.view().begin(), part.view().end());
                }
                bytes.resize(random_.below(bytes.size() + 1));
                if (!bytes.empty()) partition_.dir.put(half->segment, half->position, bytes);
            }
        }
        if (random_.chance(1, 3)) append();
        forget_from(partition_.log().write_failed().begin_offset);
    }

    void retire() {
        Log& log = partition_.log();
        LogConfig config = log.config();
        config.retention_bytes = random_.between(0, 3'000);
        log.set_config(config);
        const Retired retired = log.apply_retention(Timestamp{0}, log.persisted_offset());
        config.retention_bytes = -1;
        log.set_config(config);
        remove(retired);
    }

    void delete_records() {
        Log& log = partition_.log();
        const std::int64_t most = log.persisted_offset().since(start_);
        const Retired retired = log.delete_before(start_ + random_.between(0, most));
        start_ = retired.log_start_offset;
        remove(retired);
        // If no segment is dropped, only the checkpoint makes the deletion durable.
        if (random_.chance(1, 2)) partition_.checkpoint();
    }

    /// Truncated records never reappear after the truncation completes. Before that, some may.
    void truncate() {
        partition_.flush();
        note_persisted();
        const Offset from = start_ + random_.between(0, end().since(start_));
        // A batch that contains the offset is removed whole, unless it also contains the log start.
        Offset cut = start_;
        for (const ModelBatch& batch : batches_) {
            if (batch.next_offset <= from) cut = std::max(cut, batch.next_offset);
            if (batch.base_offset < start_ && batch.next_offset > start_ && cut == start_) {
                if (batch.next_offset > from) return;
            }
        }
        // A write that is in progress during the truncation.
        const LogImage under_way = partition_.log().image(false);
        const bool is_under_way = random_.chance(1, 4);
        partition_.truncate(from, CutStep::kMemory);
        if (is_under_way) {
            partition_.dir.checkpoint = encode_checkpoint(under_way);
            partition_.log().checkpointed(under_way);
        }
        std::vector<std::uint64_t> gone;
        for (const ModelBatch& batch : batches_) {
            if (batch.base_offset >= cut) gone.push_back(batch.tag);
        }
        persisted_ = cut;
        if (random_.chance(1, 3)) {
            partition_.finish_cut(random_step());
            has_leftovers_ = true;
            return crash();
        }
        partition_.finish_cut(CutStep::kSynced);
        forget_from(cut);
        for (const std::uint64_t tag : gone) history_.erase(tag);
        if (end() > start_) {
            REQUIRE(partition_.log().epochs().latest() == batches_.back().epoch);
        }
        partition_.epoch = partition_.epoch + 1;
        check_contents(start_);
        check_sequence();
        if (random_.chance(1, 3)) crash();
    }

    void reset() {
        partition_.flush();
        note_persisted();
        const std::int64_t most = end().since(start_) + 20;
        Offset from = start_ + random_.between(0, most);
        const auto& segments = partition_.log().segments();
        if (random_.chance(1, 3)) {
            from = std::max(start_, segments[random_.below(segments.size())].base_offset);
        }
        const CutStep last = random_.chance(1, 2) ? CutStep::kSynced : random_step();
        const auto is_at_start = [&](const Segment& segment) {
            return segment.base_offset == from && !segment.is_empty();
        };
        const bool cuts_first = std::ranges::any_of(segments, is_at_start);
        partition_.reset(from, last);
        has_leftovers_ |= last < CutStep::kSynced;
        if (last == CutStep::kMemory) {
            // The old log remains, except for a segment that could be mistaken for the new first
            // one.
            if (cuts_first) {
                forget_from(from);
                persisted_ = from;
            }
            return crash();
        }
        batches_.clear();
        history_.clear();
        start_ = persisted_ = from;
        set_sequence();
        partition_.epoch = partition_.epoch + 1;
        if (last < CutStep::kSynced || random_.chance(1, 3)) return crash();
        check_contents(start_);
    }

    [[nodiscard]] CutStep random_step() { return static_cast<CutStep>(random_.below(4)); }

    void remove(const Retired& retired) {
        if (retired.segments.empty()) return;
        start_ = retired.log_start_offset;
        const bool had_leftovers = std::exchange(has_leftovers_, true);
        if (random_.chance(1, 4)) return;  // The crash may come before the checkpoint.
        partition_.checkpoint();
        if (random_.chance(1, 4)) return;  // Or before the files are removed.
        has_leftovers_ = had_leftovers;
        for (const Segment& segment : retired.segments) {
            partition_.dir.perform(RemoveSegment{segment.base_offset});
        }
    }

    void crash() {
        // Without a checkpoint, a torn write looks like corruption and is kept, and only file names
        // give the log start. So drop the checkpoint only if there is no corruption and a segment
        // exists.
        const bool loses_checkpoint = !has_leftovers_ && end() > start_ && random_.chance(1, 10);
        if (loses_checkpoint) {
            partition_.flush();
            note_persisted();
            partition_.dir.sync({}, true);
            partition_.dir.checkpoint.reset();
        }
        partition_.dir.crash(random_);
        partition_.recover();
        has_leftovers_ = false;
        REQUIRE_FALSE(partition_.recovered.must_stay_offline);
        for (const RecoveryNote& note : partition_.recovered.notes) {
            INFO("note: ", recovery_note_text(note.kind), " ", note.file, " ", note.position);
            REQUIRE(note.kind != RecoveryNote::Kind::kCorruption);
            REQUIRE(note.kind != RecoveryNote::Kind::kMissingSegment);
        }
        REQUIRE(partition_.recovered.damages.empty());
        // No acknowledged record is lost.
        REQUIRE(partition_.log().log_end_offset() >= persisted_);
        // A crash undoes retention or deletion that no checkpoint has recorded.
        const Offset start = partition_.log().log_start_offset();
        REQUIRE(start <= start_);
        start_ = start;
        take_over_recovered();
        persisted_ = end();
        partition_.epoch = partition_.epoch + 1;
        check_contents(start_);
        check_sequence();
    }

    /// Unacknowledged records, including those of a failed write, may or may not survive. Survivors
    /// must have been appended once, and in order.
    void take_over_recovered() {
        const auto read = partition_.read_all(persisted_, kVeryFar);
        REQUIRE_FALSE(read.corruption);
        forget_from(persisted_);
        BatchWalker walker(read.bytes, persisted_, CrcCheck::kYes);
        while (const auto item = walker.next()) {
            const auto was =
                history_.find(static_cast<std::uint64_t>(item->header.max_timestamp.ms));
            REQUIRE(was != history_.end());
            // The CRC does not cover the base offset, so a torn header may combine a failed batch's
            // offset with its successor's records. Neither was acknowledged, and the offsets stay
            // contiguous.
            ModelBatch batch = was->second;
            REQUIRE(batch.next_offset.since(batch.base_offset) ==
                    item->header.next_offset().since(item->header.base_offset));
            batch.base_offset = item->header.base_offset;
            batch.next_offset = item->header.next_offset();
            batch.epoch = item->header.leader_epoch;
            batches_.push_back(batch);
        }
        REQUIRE(walker.stop() == BatchWalker::Stop::kEnd);
        REQUIRE(end() == partition_.log().log_end_offset());
        set_sequence();
    }

    void check_sequence() {
        const auto& states = partition_.log().producers().states();
        const auto state = states.find(ProducerId{3});
        if (state == states.end()) {
            // A producer may be forgotten only if all its batches and the checkpoint are gone.
            const auto is_kept = [&](const ModelBatch& batch) {
                return batch.base_offset >= start_ && batch.next_sequence >= 0;
            };
            const bool is_kept_any = std::ranges::any_of(batches_, is_kept);
            REQUIRE_FALSE(is_kept_any);
            sequence_ = 0;
            return;
        }
        const auto& last = state->second.batches[state->second.batch_count - 1U];
        REQUIRE(last.last_sequence + 1 == sequence_);
    }

    void forget_from(Offset begin) {
        while (!batches_.empty() && batches_.back().next_offset > begin) batches_.pop_back();
        REQUIRE(end() == begin);
        set_sequence();
    }

    void set_sequence() {
        const auto last =
            std::ranges::find_if(batches_.rbegin(), batches_.rend(),
                                 [](const ModelBatch& batch) { return batch.next_sequence >= 0; });
        sequence_ = last == batches_.rend() ? 0 : last->next_sequence;
    }

    void note_persisted() {
        const Offset now = partition_.log().persisted_offset();
        REQUIRE(now >= persisted_);
        persisted_ = now;
    }

    void check_order() {
        const Log& log = partition_.log();
        REQUIRE(log.log_start_offset() <= log.persisted_offset());
        REQUIRE(log.persisted_offset() <= log.written_offset());
        REQUIRE(log.written_offset() <= log.log_end_offset());
        REQUIRE(log.log_end_offset() == end());
        std::uint64_t size = 0;
        for (const Segment& segment : log.segments()) size += segment.size_bytes;
        REQUIRE(size == log.size_bytes());
    }

    /// Returns the aborted transactions, and stores any open one in `open`.
    std::vector<ModelTransaction> aborted_ones(ModelTransaction& open) {
        const Offset kept_from = partition_.log().segments().front().base_offset;
        std::vector<ModelTransaction> aborted;
        for (const ModelBatch& batch : batches_) {
            if (!batch.is_transactional) continue;
            if (batch.ends_transaction) {
                open.marker_offset = batch.base_offset;
                const bool is_known = open.first_offset != kNoOffset && batch.base_offset >= start_;
                if (is_known && !*batch.ends_transaction) aborted.push_back(open);
                open = {};
                continue;
            }
            if (open.first_offset == kNoOffset) open.first_offset = batch.base_offset;
            const bool is_kept = batch.base_offset >= kept_from;
            if (is_kept && open.first_kept == kNoOffset) open.first_kept = batch.base_offset;
        }
        return aborted;
    }

    void check_transactions() {
        ModelTransaction open;
        const auto expected = aborted_ones(open);
        const Log& log = partition_.log();
        auto found = log.transactions().aborted().begin();
        const auto found_end = log.transactions().aborted().end();
        for (const ModelTransaction& one : expected) {
            if (found == found_end || found->marker_offset != one.marker_offset) {
                REQUIRE(one.first_kept == kNoOffset);
                continue;
            }
            REQUIRE(found->producer_id == kTransactional);
            REQUIRE(found->first_offset >= one.first_offset);
            REQUIRE((one.first_kept == kNoOffset || found->first_offset <= one.first_kept));
            ++found;
        }
        REQUIRE(found == found_end);
        const Offset stable = log.last_stable_offset(end());
        if (open.first_offset == kNoOffset) {
            REQUIRE(stable == end());
            return;
        }
        REQUIRE(stable >= std::max(start_, open.first_offset));
        REQUIRE((open.first_kept == kNoOffset || stable <= std::max(start_, open.first_kept)));
    }

    /// The records that a reader of committed records finds in [start, to).
    std::int64_t count_model(Offset to) {
        std::int64_t count = 0;
        std::int64_t open = 0;
        for (const ModelBatch& batch : batches_) {
            if (batch.ends_transaction) {
                if (*batch.ends_transaction) count += open;
                open = 0;
                continue;
            }
            const std::int64_t records =
                std::min(batch.next_offset, to).since(std::max(batch.base_offset, start_));
            (batch.is_transactional ? open : count) += std::max<std::int64_t>(records, 0);
        }
        return count;
    }

    void check_count() {
        const Log& log = partition_.log();
        const Offset stable = log.last_stable_offset(end());
        const Offset to =
            random_.chance(1, 4) ? start_ + random_.between(0, stable.since(start_)) : stable;
        const auto count = log.count_committed(to);
        ++asked_;
        if (!count) return;
        ++counted_;
        REQUIRE(*count == count_model(to));
    }

    void check_some_read() {
        if (end() == start_) return;
        const Offset from = start_ + random_.between(0, end().since(start_) - 1);
        check_contents(from);
    }

    void check_contents(Offset from) {
        from = std::max(from, start_);
        const auto read = partition_.read_all(from, kVeryFar,
                                              static_cast<std::size_t>(random_.between(1, 3'000)));
        REQUIRE_FALSE(read.corruption);
        REQUIRE(read.next_offset == std::max(from, end()));
        auto model = std::ranges::upper_bound(batches_, from, {}, &ModelBatch::next_offset);
        if (model == batches_.end()) {
            REQUIRE(read.bytes.empty());
            return;
        }
        BatchWalker walker(read.bytes, model->base_offset, CrcCheck::kYes);
        while (const auto item = walker.next()) {
            REQUIRE(model != batches_.end());
            check_batch(item->header, *model);
            ++model;
        }
        REQUIRE(walker.stop() == BatchWalker::Stop::kEnd);
        REQUIRE(model == batches_.end());
    }

    void check_batch(const record::BatchHeader& header, const ModelBatch& model) {
        REQUIRE(header.base_offset == model.base_offset);
        REQUIRE(header.next_offset() == model.next_offset);
        REQUIRE(header.max_timestamp.ms == static_cast<std::int64_t>(model.tag));
        REQUIRE(header.leader_epoch == model.epoch);
        if (model.base_offset < start_) return;
        REQUIRE(partition_.log().epochs().epoch_of(model.base_offset) == model.epoch);
    }

    [[nodiscard]] Offset end() const {
        return batches_.empty() ? start_ : batches_.back().next_offset;
    }

    Random random_;
    TestPartition partition_;
    std::vector<ModelBatch> batches_;  ///< all that the log holds, and what retention dropped
    std::map<std::uint64_t, ModelBatch> history_;  ///< all that was ever appended
    std::int32_t sequence_ = 0;
    std::uint64_t next_tag_ = 1'000;
    Offset start_;
    Offset persisted_;
    bool has_leftovers_ = false;  ///< Files of retired segments may still be there.
    int asked_ = 0;
    int counted_ = 0;
};

TEST_CASE("random lives of a partition lose nothing acknowledged and serve nothing else") {
    constexpr int kLives = 300;
    double counted_share = 0;
    for (std::uint64_t seed = 1; seed <= kLives; ++seed) {
        INFO("seed ", seed);
        ModelLife life(seed);
        life.run(400);
        counted_share += life.counted_share() / kLives;
    }
    CHECK(counted_share > 0.5);
}

}  // namespace
}  // namespace dlog::storage
