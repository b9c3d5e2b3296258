#include "partition/remote_fetches.h"

#include <iterator>
#include <utility>

#include "base/assert.h"

namespace dlog::partition {

namespace {

/// A consumer that has not repeated its Fetch within this time has probably left.
constexpr Duration kUnclaimedMax = seconds(5);

/// Returns a finished read of the topic that holds the most memory, if that is more than `topic`
/// holds.
std::optional<RemoteFetches::Key> evictable_for(
    TopicId topic, const std::map<RemoteFetches::Key, RemoteFetches::Fetch>& fetches) {
    std::map<TopicId, std::size_t> held;
    for (const auto& [key, fetch] : fetches) held[std::get<0>(key)] += fetch.size_bytes;
    std::optional<RemoteFetches::Key> found;
    std::size_t most = held[topic];
    for (const auto& [key, fetch] : fetches) {
        const std::size_t bytes = held[std::get<0>(key)];
        if (!fetch.result || bytes <= most) continue;
        found = key;
        most = bytes;
    }
    return found;
}

}  // namespace

RemoteFetches::Fetch* RemoteFetches::find(const Key& key) {
    const auto found = fetches_.find(key);
    return found == fetches_.end() ? nullptr : &found->second;
}

bool RemoteFetches::begin(const Key& key, std::size_t size_bytes, Instant now) {
    DLOG_ASSERT(!fetches_.contains(key) && size_bytes <= kBytesMax, size_bytes);
    // The consumer has probably moved on from the preceding result.
    if (const auto after = fetches_.lower_bound(key); after != fetches_.begin()) {
        const auto& [before, fetch] = *std::prev(after);
        const bool is_same_partition =
            std::get<0>(before) == std::get<0>(key) && std::get<1>(before) == std::get<1>(key);
        if (is_same_partition && fetch.is_served) erase(Key(before));
    }
    if (size_bytes_ + size_bytes > kBytesMax) expire(now);
    // A client that never claims its results must not block the consumers of other topics.
    while (size_bytes_ + size_bytes > kBytesMax) {
        const auto evicted = evictable_for(std::get<0>(key), fetches_);
        if (!evicted) return false;
        erase(*evicted);
    }
    fetches_.emplace(key, Fetch{.size_bytes = size_bytes});
    size_bytes_ += size_bytes;
    return true;
}

void RemoteFetches::finish(const Key& key, Result<RemoteBatches> result, Instant now) {
    Fetch& fetch = fetches_.at(key);
    DLOG_ASSERT(!fetch.result.has_value());
    // The first batch is returned whole, so the result can exceed the reservation.
    if (result && result->batches.size() > fetch.size_bytes) {
        size_bytes_ += result->batches.size() - fetch.size_bytes;
        fetch.size_bytes = result->batches.size();
    }
    fetch.result = std::move(result);
    fetch.finished = now;
}

void RemoteFetches::erase(const Key& key) {
    const auto node = fetches_.extract(key);
    DLOG_ASSERT(!node.empty() && node.mapped().result.has_value());
    size_bytes_ -= node.mapped().size_bytes;
}

void RemoteFetches::expire(Instant now) {
    std::erase_if(fetches_, [&](const auto& entry) {
        const Fetch& fetch = entry.second;
        const bool is_done =
            fetch.is_served || (fetch.result && now - fetch.finished > kUnclaimedMax);
        if (is_done) size_bytes_ -= fetch.size_bytes;
        return is_done;
    });
}

}  // namespace dlog::partition
