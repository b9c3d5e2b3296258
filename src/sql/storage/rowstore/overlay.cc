#include "rowstore/overlay.h"

#include <algorithm>
#include <mutex>
#include <unordered_map>
#include <utility>

#include "base/assert.h"
#include "base/sorted.h"
#include "tables/keyed_rows.h"

namespace dlog::duck {
namespace {

using contract::ExcludedTransaction;
using contract::OffsetRange;

/// An overlay with fewer superseded records is not compacted.
constexpr std::size_t kSupersededMin = 1024;
/// The average memory per record and per key outside the `Tail`.
constexpr std::size_t kCandidateBytes = 40;
constexpr std::size_t kOverlayKeyBytes = 72;

/// Returns the cut that shows the records of both, from `one.first` on.
OffsetRange united_cut(const OffsetRange& one, const OffsetRange& other) {
    OffsetRange both{.first = one.first, .end = std::max(one.end, other.end), .epoch = one.epoch};
    std::vector<ExcludedTransaction> excluded;
    for (const OffsetRange* const cut : {&one, &other}) {
        for (const auto& [first, producer] : cut->excluded) {
            const std::int64_t end = std::max(one.shown_end(producer), other.shown_end(producer));
            if (end < both.end) excluded.push_back({.first = end, .producer = producer});
        }
    }
    sort_unique(excluded);
    both.excluded = contract::ExcludedTransactions(std::move(excluded));
    return both;
}

/// Grows the capacity geometrically, so that the next insertion cannot throw.
template <class T>
void reserve_one_more(std::vector<T>& all) {
    if (all.size() == all.capacity()) all.reserve(all.size() + all.size() / 2 + 1);
}

}  // namespace

Overlay::Overlay(const OffsetRange& cut, bool is_ranked, std::shared_ptr<TailMemory> memory)
    : is_ranked_(is_ranked),
      memory_(std::move(memory)),
      floor_{.first = cut.stable_end(), .end = cut.stable_end(), .epoch = cut.epoch},
      covered_(floor_) {}

Overlay::~Overlay() {
    DLOG_ASSERT(bytes_ <= memory_->overlay_bytes, bytes_);
    memory_->overlay_bytes -= bytes_;
}

std::int64_t Overlay::covered_end() const {
    const std::shared_lock lock(mutex_);
    return covered_.end;
}

std::size_t Overlay::bytes() const {
    const std::shared_lock lock(mutex_);
    return bytes_;
}

bool Overlay::serves(const OffsetRange& cut) const {
    // After a leader change, the same offsets may hold different records.
    if (cut.epoch != floor_.epoch || !cut.includes(floor_)) return false;
    // The records before the stable end are useless. They may fill up to half of the overlay.
    return cut.stable_end() - start() <= cut.end - cut.stable_end();
}

std::optional<OffsetRange> Overlay::missing(const OffsetRange& cut) const {
    const std::shared_lock lock(mutex_);
    std::int64_t from = INT64_MAX;
    std::int64_t to = 0;
    const auto add_producer = [&](std::int64_t producer) {
        const std::int64_t first = std::max(cut.first, covered_.shown_end(producer));
        const std::int64_t end = cut.shown_end(producer);
        if (first >= end) return;
        from = std::min(from, first);
        to = std::max(to, end);
    };
    // This stands for all producers that the covered cut does not exclude.
    add_producer(contract::kNoTransaction);
    for (const ExcludedTransaction& one : covered_.excluded) add_producer(one.producer);
    if (from >= to) return std::nullopt;
    return cut.part(from, to);
}

void Overlay::add(const contract::Record& record, Rank rank) {
    const std::unique_lock lock(mutex_);
    if (record.key.data() != nullptr && !covered_.shows(record.offset, record.producer))
        insert(record, rank);
}

Overlay::Places::const_iterator Overlay::lower_bound(const Places& places,
                                                     std::int64_t offset) const {
    if (places.empty() || candidate(places.back()).offset < offset) return places.end();
    return std::ranges::lower_bound(places, offset, {},
                                    [&](std::int32_t place) { return candidate(place).offset; });
}

std::optional<std::size_t> Overlay::find_key(std::string_view key) const {
    const auto any = records_->newest(key, Tail::kNever);
    return any ? std::optional(candidate(any->place).key) : std::nullopt;
}

void Overlay::insert(const contract::Record& record, Rank rank) {
    DLOG_ASSERT(record.offset >= start(), record.offset, start());
    const auto escaped = escaped_key(record.key);
    const std::size_t key = find_key(escaped ? *escaped : record.key).value_or(keys_.size());
    // Allocate first, so that a failure leaves the record out completely.
    Places new_places;
    Places& places = key < keys_.size() ? keys_[key] : new_places;
    reserve_one_more(places);
    const auto at = lower_bound(places, record.offset);
    // An extension that was cancelled has left its records.
    if (at != places.end() && candidate(*at).offset == record.offset) return;
    if (key == keys_.size()) reserve_one_more(keys_);
    reserve_one_more(candidates_);
    records_->append(record, rank);
    places.insert(at, static_cast<std::int32_t>(candidates_.size()));
    candidates_.push_back({.offset = record.offset, .producer = record.producer, .key = key});
    if (key == keys_.size()) keys_.push_back(std::move(new_places));
    DLOG_ASSERT(records_->size() == std::ssize(candidates_), candidates_.size());
    const std::size_t bytes =
        records_->bytes() + candidates_.size() * kCandidateBytes + keys_.size() * kOverlayKeyBytes;
    memory_->overlay_bytes += bytes - std::exchange(bytes_, bytes);
}

void Overlay::cover(const OffsetRange& cut, const FindRanks& find_ranks) {
    // The writer needs no lock to read.
    std::vector<std::string_view> new_keys;
    for (std::size_t key = start_ranks_.size(); is_ranked_ && key < keys_.size(); ++key)
        new_keys.push_back(records_->at(keys_[key].front()).key_text);
    const auto ranks = new_keys.empty() ? std::vector<Rank>() : find_ranks(new_keys, start());
    DLOG_ASSERT(ranks.size() == new_keys.size(), ranks.size(), new_keys.size());
    const std::unique_lock lock(mutex_);
    start_ranks_.insert(start_ranks_.end(), ranks.begin(), ranks.end());
    covered_ = united_cut(covered_, cut);
}

bool Overlay::should_compact(const OffsetRange& cut) const {
    // Under a ranked strategy, a tombstone that commits later can make a loser win.
    if (is_ranked_) return false;
    const std::shared_lock lock(mutex_);
    return candidates_.size() >= 2 * keys_.size() + kSupersededMin && cut.includes(covered_);
}

std::shared_ptr<Overlay> Overlay::compacted() const {
    DLOG_ASSERT(!is_ranked_);
    auto next = std::make_shared<Overlay>(covered_, is_ranked_, memory_);
    next->floor_ = next->covered_ = covered_;
    for (std::size_t key = 0; key < keys_.size(); ++key) {
        const auto place = find_winner(key, covered_);
        if (!place) continue;
        contract::Record record = records_->at(*place).record;
        record.producer = candidate(*place).producer;
        next->insert(record, kLowestRank);
    }
    return next;
}

std::optional<std::int32_t> Overlay::find_winner(std::size_t key, const OffsetRange& cut) const {
    const Places& places = keys_[key];
    const auto unless_stable = [&](std::int32_t place) {
        return candidate(place).offset >= cut.stable_end() ? std::optional(place) : std::nullopt;
    };
    std::optional<std::int32_t> best;
    Rank best_rank = kLowestRank;
    for (auto at = lower_bound(places, cut.end); at != places.begin();) {
        const std::int32_t place = *--at;
        if (!cut.shows(candidate(place).offset, candidate(place).producer)) continue;
        if (!is_ranked_) return unless_stable(place);
        const Tail::Version version = records_->at(place);
        if (version.is_gone()) return unless_stable(best.value_or(place));
        if (best && replaces_winner(false, best_rank, version.rank)) continue;
        best = place;
        best_rank = version.rank;
    }
    if (!best || !replaces_winner(false, best_rank, start_ranks_.at(key))) return std::nullopt;
    return unless_stable(*best);
}

std::optional<Tail::Version> Overlay::winner(std::string_view key, const OffsetRange& cut) const {
    const std::shared_lock lock(mutex_);
    const auto number = find_key(key);
    const auto place = number ? find_winner(*number, cut) : std::nullopt;
    return place ? std::optional(records_->at(*place)) : std::nullopt;
}

void Overlay::keep_winners(std::vector<Tail::Version>& versions, const OffsetRange& cut) const {
    const std::shared_lock lock(mutex_);
    // Searching the list of a frequent key for each of its records would take quadratic time.
    std::unordered_map<std::size_t, std::optional<std::int32_t>> winners;
    std::erase_if(versions, [&](const Tail::Version& version) {
        const std::size_t key = candidate(version.place).key;
        if (keys_[key].size() == 1) return find_winner(key, cut) != version.place;
        const auto [known, is_new] = winners.try_emplace(key);
        if (is_new) known->second = find_winner(key, cut);
        return known->second != version.place;
    });
}

}  // namespace dlog::duck
