#include "streaming/subscriptions/memory_store.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "base/sqlstate.h"
#include "duck/errors.h"

namespace dlog::duck {
namespace {

/// Memory limits for the rows of one subscription, and of all subscriptions in this process.
constexpr std::int64_t kSubscriptionBytesMax = std::int64_t{64} << 20;
constexpr std::int64_t kAllSubscriptionsBytesMax = std::int64_t{192} << 20;
/// The approximate overhead of a map entry, excluding its strings.
constexpr std::int64_t kRowBytes = 128;

std::atomic<std::int64_t>& all_subscription_bytes() {
    static std::atomic<std::int64_t> bytes = 0;
    return bytes;
}

std::int64_t memory_of_row(const std::string& key, const std::string& value) {
    return kRowBytes + std::ssize(key) + std::ssize(value);
}

}  // namespace

MemoryStore::~MemoryStore() {
    all_subscription_bytes() -= bytes_;
}

void MemoryStore::begin(std::int64_t refresh, bool keeps_rows, bool tells) {
    refresh_ = refresh;
    keeps_rows_ = keeps_rows;
    tells_ = tells;
}

std::vector<RowImage> MemoryStore::find(const std::vector<std::string>& keys) {
    std::vector<RowImage> found;
    for (const std::string& key : keys)
        if (const auto row = rows_.find(key); row != rows_.end())
            found.push_back({.key = key, .value = row->second.value, .offset = row->second.number});
    return found;
}

void MemoryStore::keep_only(const std::vector<std::int64_t>& offsets, const KeyFilter& among) {
    std::vector<RowImage> gone;
    for (const auto& [key, row] : rows_)
        if (row.refresh != refresh_ && !std::ranges::binary_search(offsets, row.number) &&
            among(key))
            gone.push_back({.key = key, .value = row.value});
    remove(std::move(gone));
}

void MemoryStore::put(std::vector<contract::NewRecord> records) {
    for (contract::NewRecord& record : records) {
        if (keeps_rows_) {
            const auto [row, is_new] = rows_.try_emplace(*record.key);
            if (!is_new) note_row(row->first, row->second.value, false);
            row->second = {.value = *record.value, .number = ++last_number_, .refresh = refresh_};
            note_row(row->first, row->second.value, true);
        }
        tell({.key = *std::move(record.key), .value = *std::move(record.value)});
    }
}

void MemoryStore::remove(std::vector<RowImage> rows) {
    for (RowImage& row : rows) {
        if (const auto stored = rows_.extract(row.key))
            note_row(stored.key(), stored.mapped().value, false);
        tell({.key = std::move(row.key), .value = std::move(row.value), .is_deletion = true});
    }
}

void MemoryStore::forget_until(std::int64_t refresh) {
    std::erase_if(rows_, [&](const auto& entry) {
        if (entry.second.refresh <= refresh) note_row(entry.first, entry.second.value, false);
        return entry.second.refresh <= refresh;
    });
}

void MemoryStore::resend_unchanged() {
    for (const auto& [key, row] : rows_)
        if (row.refresh != refresh_) tell({.key = key, .value = row.value});
}

live::RowChecksum MemoryStore::checksum(std::int64_t closed) const {
    live::RowChecksum sum;
    for (auto window = checksums_.upper_bound(closed); window != checksums_.end(); ++window)
        sum.add(window->second);
    return sum;
}

PendingChange MemoryStore::take_change() {
    PendingChange change = std::move(changes_.front());
    changes_.pop_front();
    count(-memory_of_row(change.key, change.value));
    return change;
}

void MemoryStore::tell(PendingChange change) {
    if (!tells_) return;
    changes_.push_back(std::move(change));
    count(memory_of_row(changes_.back().key, changes_.back().value));
}

void MemoryStore::note_row(const std::string& key, const std::string& value, bool is_added) {
    if (window_end_) {
        const auto window = checksums_.try_emplace(window_end_(key)).first;
        const auto row = live::RowChecksum::of(key, value);
        is_added ? window->second.add(row) : window->second.subtract(row);
        if (window->second == live::RowChecksum()) checksums_.erase(window);
    }
    count(is_added ? memory_of_row(key, value) : -memory_of_row(key, value));
}

void MemoryStore::count(std::int64_t more) {
    bytes_ += more;
    const std::int64_t all = all_subscription_bytes() += more;
    if (more > 0 && (bytes_ > kSubscriptionBytesMax || all > kAllSubscriptionsBytesMax))
        raise(sqlstate::kProgramLimitExceeded,
              "the rows of the subscription exceed its memory limit",
              "EMIT CHANGES WITHIN INTERVAL '1' HOUR evicts old windows. A materialized view "
              "has no size limit, and Kafka clients can consume it.");
}

}  // namespace dlog::duck
