#include "storage/ranked_keys.h"

#include <algorithm>

#include "base/assert.h"

namespace dlog::storage {

Winners::Outcome Winners::Run::outcome() const {
    if (transaction == nullptr) return Outcome::kCommitted;
    return winner.offset < transaction->start ? Outcome::kAborted : transaction->outcome;
}

bool Winners::Run::replaces(const std::optional<LatestRecord>& held) const {
    return !held || replaces_winner(has_deletion, winner.rank, held->rank);
}

void Winners::add(const KeyHash& key, LatestRecord record, ProducerId producer) {
    DLOG_ASSERT(!record.is_deletion || record.rank == kLowestRank, record.offset);
    Run run{.transaction = nullptr, .winner = record, .has_deletion = record.is_deletion};
    if (producer == kNoProducer && !waiting_.contains({key.low, key.high})) {
        return settle_run(key, run);
    }
    std::shared_ptr<Transaction> transaction;
    if (producer != kNoProducer) {
        std::shared_ptr<Transaction>& open = open_[producer];
        if (open == nullptr) open = std::make_shared<Transaction>(Transaction{producer});
        run.transaction = transaction = open;
    }
    std::vector<Run>& runs = waiting_[{key.low, key.high}];
    if (!runs.empty() && runs.back().transaction == run.transaction) {
        if (run.replaces(runs.back().winner)) runs.back().winner = record;
        runs.back().has_deletion |= record.is_deletion;
        return;
    }
    if (transaction != nullptr) transaction->keys.push_back(key);
    runs.push_back(std::move(run));
}

void Winners::end(ProducerId producer, bool is_commit) {
    const auto found = open_.extract(producer);
    if (found.empty()) return;
    found.mapped()->outcome = is_commit ? Outcome::kCommitted : Outcome::kAborted;
    ended_.push_back(found.mapped());
}

void Winners::settle(std::size_t keys_max) {
    for (; keys_max > 0 && !ended_.empty(); --keys_max) {
        std::vector<KeyHash>& keys = ended_.front()->keys;
        DLOG_ASSERT(!keys.empty());
        settle_key(keys.back());
        keys.pop_back();
        if (!keys.empty()) continue;
        keys.shrink_to_fit();
        ended_.pop_front();
    }
}

void Winners::settle_run(const KeyHash& key, const Run& run) {
    if (run.replaces(settled_.find(key))) settled_.put(key, run.winner);
}

void Winners::settle_key(const KeyHash& key) {
    const auto found = waiting_.find({key.low, key.high});
    if (found == waiting_.end()) return;
    std::vector<Run>& runs = found->second;
    auto run = runs.begin();
    for (; run != runs.end() && run->outcome() != Outcome::kOpen; ++run) {
        if (run->outcome() == Outcome::kCommitted) settle_run(key, *run);
    }
    runs.erase(runs.begin(), run);
    if (runs.empty()) waiting_.erase(found);
}

void Winners::finish(const ProducerMap& producers) {
    std::vector<ProducerId> gone;
    for (const auto& [producer, transaction] : open_) {
        const auto found = producers.find(producer);
        if (found != producers.end() && found->second.has_open_transaction()) {
            transaction->start = found->second.transaction_start;
        } else {
            gone.push_back(producer);
        }
    }
    for (const ProducerId producer : gone) end(producer, false);
}

std::optional<LatestRecord> Winners::find(const KeyHash& key, ProducerId producer) const {
    std::optional<LatestRecord> winner = settled_.find(key);
    const auto found = waiting_.find({key.low, key.high});
    if (found == waiting_.end()) return winner;
    for (const Run& run : found->second) {
        const bool is_own =
            run.outcome() == Outcome::kOpen && run.transaction->producer == producer;
        const bool counts = is_own || run.outcome() == Outcome::kCommitted;
        if (counts && run.replaces(winner)) winner = run.winner;
    }
    return winner;
}

bool Winners::is_undecided(const KeyHash& key, ProducerId producer) const {
    const auto found = waiting_.find({key.low, key.high});
    return found != waiting_.end() && std::ranges::any_of(found->second, [&](const Run& run) {
               return run.outcome() == Outcome::kOpen && run.transaction->producer != producer;
           });
}

std::size_t Winners::memory_bytes() const {
    constexpr std::size_t kWaitingKeyBytes = 160;
    return settled_.memory_bytes() + waiting_.size() * kWaitingKeyBytes;
}

}  // namespace dlog::storage
