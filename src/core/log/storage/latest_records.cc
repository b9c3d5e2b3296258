#include "storage/latest_records.h"

#include <utility>

#include "base/assert.h"
#include "record/batch.h"
#include "record/end_marker.h"
#include "record/rank.h"

namespace dlog::storage {

void BatchKeys::add(std::int32_t index, const record::Record& record, HashKey secret,
                    const CompactionStrategy& strategy) {
    if (strategy.uses_row_ids && !has_row_id(record.key)) {
        written.push_back({.key = {}, .index = index, .is_new_row = true});
        return;
    }
    if (!record.key) return;
    written.push_back({.key = hash_identity(*record.key, secret, strategy),
                       .index = index,
                       .is_deletion = !record.value.has_value()});
}

Result<BatchKeys> read_keys(ByteView batch, HashKey secret, record::ReaderScratch& scratch,
                            const CompactionStrategy& strategy) {
    const auto header = record::read_batch_header(batch);
    if (!header) return unexpected(Error::kBadBatch);
    BatchKeys keys;
    if (header->is_transactional()) keys.transaction = header->producer_id;
    if (header->is_control()) {
        // A marker that compaction has emptied has no records left to commit or abort.
        if (const auto marker = record::read_end_marker(batch)) {
            keys.transaction = marker->producer_id;
            keys.ends = marker->is_commit;
        }
        return keys;
    }
    auto reader = record::BatchReader::open(batch, scratch);
    if (!reader) return unexpected(Error::kBadBatch);
    record::Record record;
    while (true) {
        const auto has_record = reader->next(record);
        if (!has_record) return unexpected(Error::kBadBatch);
        if (!*has_record) return keys;
        // Compaction leaves gaps, so derive the index from the offset.
        keys.add(static_cast<std::int32_t>(record.offset.since(header->base_offset)), record,
                 secret, strategy);
        if (strategy.is_ranked() && record.key)
            keys.ranks.push_back(record::rank_of(strategy, record));
    }
}

LatestRecords::LatestRecords(const CompactionStrategy& strategy) : kind_(strategy.kind) {
    if (strategy.is_ranked()) winners_ = std::make_unique<Winners>();
}

void LatestRecords::add(const BatchKeys& batch, Offset base, Timestamp append_time) {
    DLOG_ASSERT(base >= next_, base, next_);
    next_ = base + 1;
    if (winners_ != nullptr) return add_ranked(batch, base, append_time);
    if (batch.ends) {
        end(batch.transaction, *batch.ends);
    } else if (!batch.written.empty()) {
        KeyTable& table = batch.transaction == kNoProducer ? settled_ : open_[batch.transaction];
        for (const BatchKeys::Written& one : batch.written) {
            const Offset offset = base + one.index;
            table.put(one.is_new_row ? hash_new_row(offset) : one.key,
                      {.offset = offset, .is_deletion = one.is_deletion});
        }
    }
    settle_some();
}

void LatestRecords::add_ranked(const BatchKeys& batch, Offset base, Timestamp append_time) {
    using Kind = CompactionStrategy::Kind;
    constexpr std::size_t kSettledMin = 1024;
    DLOG_ASSERT(batch.ranks.size() == batch.written.size(), batch.ranks.size());
    if (batch.ends) winners_->end(batch.transaction, *batch.ends);
    for (std::size_t i = 0; i < batch.written.size(); ++i) {
        const BatchKeys::Written& one = batch.written[i];
        const Offset offset = base + one.index;
        // A new batch's keys are extracted before it gets offsets and a log append time.
        Rank rank = batch.ranks[i];
        if (kind_ == Kind::kFirst) rank = rank_of_first(offset.value);
        if (kind_ == Kind::kTimestamp && append_time != kNoTimestamp) {
            rank = rank_of_integer(append_time.ms);
        }
        if (one.is_deletion) rank = kLowestRank;
        winners_->add(one.key, {offset, one.is_deletion, rank}, batch.transaction);
    }
    winners_->settle(kSettledMin + batch.written.size());
}

void LatestRecords::end(ProducerId transaction, bool is_commit) {
    const auto found = open_.find(transaction);
    if (found == open_.end()) return;
    KeyTable& records = found->second;
    if (is_commit && records.bucket_count() == 1) {
        records.copy_bucket(0, settled_);
    } else if (is_commit) {
        committed_.push_back({.records = std::move(records)});
    }
    open_.erase(found);
}

/// Merges one bucket of a committed transaction per appended batch.
void LatestRecords::settle_some() {
    if (committed_.empty()) return;
    Committed& oldest = committed_.front();
    oldest.records.copy_bucket(oldest.next_bucket++, settled_);
    if (oldest.next_bucket == oldest.records.bucket_count()) committed_.pop_front();
}

std::optional<LatestRecord> LatestRecords::latest(const KeyHash& key,
                                                  ProducerId transaction) const {
    if (winners_ != nullptr) return winners_->find(key, transaction);
    std::optional<LatestRecord> latest = settled_.find(key);
    const auto consider = [&latest, &key](const KeyTable& table) {
        const auto found = table.find(key);
        if (found && (!latest || found->offset > latest->offset)) latest = found;
    };
    for (const Committed& committed : committed_) consider(committed.records);
    const auto own = open_.find(transaction);
    if (own != open_.end()) consider(own->second);
    return latest;
}

bool LatestRecords::is_undecided(const KeyHash& key, ProducerId transaction) const {
    if (winners_ != nullptr) return winners_->is_undecided(key, transaction);
    for (const auto& [producer, records] : open_) {
        if (producer != transaction && records.find(key)) return true;
    }
    return false;
}

std::vector<Unmet> LatestRecords::judge(const BatchKeys& batch, Offset log_start) const {
    std::vector<Unmet> unmet;
    for (const BatchKeys::Expected& one : batch.expected) {
        if (is_undecided(one.key, batch.transaction)) {
            unmet.push_back({.index = one.index, .expected = one.offset, .actual = std::nullopt});
            continue;
        }
        const auto found = latest(one.key, batch.transaction);
        const bool is_there = found && found->offset >= log_start;
        const bool is_valued = is_there && !found->is_deletion;
        const bool is_met =
            one.offset == kNoOffset ? !is_valued : is_there && found->offset == one.offset;
        if (is_met) continue;
        unmet.push_back({.index = one.index,
                         .expected = one.offset,
                         .actual = is_valued ? found->offset : kNoOffset});
    }
    return unmet;
}

KeyStatus LatestRecords::status_of(const KeyHash& key, Offset log_start) const {
    KeyStatus status{.is_undecided = is_undecided(key, kNoProducer)};
    if (const auto found = latest(key, kNoProducer); found && found->offset >= log_start) {
        status.latest = found->offset;
        status.is_deletion = found->is_deletion;
    }
    return status;
}

void LatestRecords::finish(const ProducerMap& producers) {
    if (winners_ != nullptr) return winners_->finish(producers);
    for (auto at = open_.begin(); at != open_.end();) {
        const auto found = producers.find(at->first);
        if (found == producers.end() || !found->second.has_open_transaction()) {
            at = open_.erase(at);
            continue;
        }
        const Offset start = found->second.transaction_start;
        at->second.forget_before(start, start);
        ++at;
    }
}

void LatestRecords::forget_before(Offset log_start, Offset cleaned_to) {
    if (winners_ != nullptr) return winners_->forget_before(log_start, cleaned_to);
    // A tombstone must outlive earlier committed records that have not been merged yet.
    if (committed_.empty()) settled_.forget_before(log_start, cleaned_to);
}

std::size_t LatestRecords::memory_bytes() const {
    if (winners_ != nullptr) return winners_->memory_bytes();
    std::size_t bytes = settled_.memory_bytes();
    for (const Committed& committed : committed_) bytes += committed.records.memory_bytes();
    for (const auto& [producer, records] : open_) bytes += records.memory_bytes();
    return bytes;
}

}  // namespace dlog::storage
