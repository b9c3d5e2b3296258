#include "tiers/node/reader/download_cache.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/backoff.h"
#include "base/result.h"
#include "port/spawn.h"

namespace dlog::tierreader {

using port::Task;

namespace {

/// The memory of an entry besides its contents. It also limits the number of failed entries.
constexpr std::size_t kEntryOverheadBytes = 768;

std::size_t memory_of(const Contents& contents) {
    if (const auto* bytes = std::get_if<Buffer>(&contents)) return bytes->block_size();
    if (const auto* index = std::get_if<tiers::SegmentIndex>(&contents))
        return index->memory_bytes();
    const auto& page = std::get<storage::CommitPage>(contents);
    return std::span(page.entries).size_bytes() + std::span(page.transactions).size_bytes();
}

}  // namespace

struct DownloadCache::Entry {
    CacheKey key;
    Entries* state = nullptr;
    Entries::iterator place;
    std::size_t charged_bytes = 0;
    bool is_ahead = false;
    std::size_t window = 0;
    /// A held entry becomes idle at this time. A queued entry without waiters is dropped then.
    Instant expiry;

    Loader loader;
    ContentsPtr contents;
    std::optional<objects::Error> error;  ///< From the last attempt.
    Backoff backoff;
    Instant retry_at;
    port::Notifier finished;

    [[nodiscard]] std::size_t reserved_bytes() const {
        return key.size_bytes + kEntryOverheadBytes;
    }
};

DownloadCache::EntryPtr DownloadCache::add(CacheKey key, Entries& state) {
    auto entry = std::make_shared<Entry>();
    entry->key = key;
    entry->state = &state;
    entry->place = state.insert(state.end(), entry);
    entries_.emplace(std::move(key), entry);
    return entry;
}

void DownloadCache::move(Entry& entry, Entries& state) {
    if (entry.state == &idle_) idle_bytes_ -= entry.charged_bytes;
    if (&state == &idle_) idle_bytes_ += entry.charged_bytes;
    state.splice(state.end(), *std::exchange(entry.state, &state), entry.place);
}

void DownloadCache::charge(Entry& entry, std::size_t bytes, bool is_ahead) {
    const std::size_t before = std::exchange(entry.charged_bytes, bytes);
    size_bytes_ = size_bytes_ - before + bytes;
    if (entry.state == &idle_) idle_bytes_ = idle_bytes_ - before + bytes;
    if (std::exchange(entry.is_ahead, is_ahead)) ahead_bytes_ -= before;
    if (is_ahead) ahead_bytes_ += bytes;
    DLOG_ASSERT(idle_bytes_ <= size_bytes_ && ahead_bytes_ <= size_bytes_, size_bytes_);
}

void DownloadCache::erase(EntryPtr entry) {
    charge(*entry, 0, false);
    std::exchange(entry->state, nullptr)->erase(entry->place);
    entries_.erase(entry->key);
}

/// Marks an entry as read. A waiter may find that another one has caused its eviction.
void DownloadCache::use(Entry& entry) {
    if (entry.state == nullptr) return;
    charge(entry, entry.charged_bytes, false);
    move(entry, idle_);
    start_queued();
}

void DownloadCache::release_expired() {
    while (!held_.empty() && held_.front()->expiry <= ports_.clock.now()) {
        Entry& entry = *held_.front();
        charge(entry, entry.charged_bytes, false);
        move(entry, idle_);
    }
}

bool DownloadCache::make_space(std::size_t bytes) {
    const std::size_t pinned = size_bytes_ - idle_bytes_;
    if (pinned > 0 && pinned + bytes > limits_.capacity_bytes) return false;
    while (!idle_.empty() && size_bytes_ + bytes > limits_.capacity_bytes) erase(idle_.front());
    return true;
}

void DownloadCache::start_queued() {
    if (is_armed()) ports_.clock.disarm(*this);
    if (stopping_.is_raised()) return;
    release_expired();
    while (!queued_.empty()) {
        const EntryPtr entry = queued_.front();
        if (!entry->finished.has_waiters() && entry->expiry <= ports_.clock.now()) {
            erase(entry);
            continue;
        }
        if (loading_.size() >= limits_.downloads_max) return;
        if (!make_space(entry->reserved_bytes())) {
            if (!held_.empty()) ports_.clock.arm(*this, held_.front()->expiry);
            return;
        }
        move(*entry, loading_);
        charge(*entry, entry->reserved_bytes(), false);
        ports_.spawn.spawn(download(entry));
    }
}

Task<void> DownloadCache::download(EntryPtr entry) {
    const port::Gate::Hold hold = work_.enter();
    // The caller must finish its changes to the cache before a download can end.
    co_await port::yield(ports_.spawn);
    if (entry->retry_at > ports_.clock.now()) {
        (void)co_await stopping_.pause_until(ports_.clock, entry->retry_at);
    }
    if (stopping_.is_raised()) co_return;
    const Loader loader = std::exchange(entry->loader, nullptr);
    objects::Result<Contents> loaded = co_await loader();
    if (loaded) {
        ++counts_.downloads;
        counts_.downloaded_bytes += entry->key.size_bytes;
        charge(*entry, memory_of(*loaded) + kEntryOverheadBytes, entry->is_ahead);
        entry->contents = std::make_shared<const Contents>(*std::move(loaded));
        entry->error.reset();
        entry->expiry = ports_.clock.now() + limits_.hold;
        move(*entry, held_);
        // Decoded contents are larger than their reservation.
        (void)make_space(0);
    } else {
        ++counts_.errors;
        entry->error = std::move(loaded.error());
        entry->retry_at =
            ports_.clock.now() + entry->backoff.next({limits_.backoff, limits_.backoff * 16});
        charge(*entry, kEntryOverheadBytes, false);
        move(*entry, idle_);
    }
    entry->finished.notify_all();
    start_queued();
}

ContentsPtr DownloadCache::find(const CacheKey& key) {
    const auto found = entries_.find(key);
    if (found == entries_.end() || found->second->contents == nullptr) return nullptr;
    const EntryPtr entry = found->second;
    ++counts_.hits;
    use(*entry);
    return entry->contents;
}

Task<objects::Result<ContentsPtr>> DownloadCache::get(CacheKey key, Loader loader,
                                                      Instant deadline) {
    if (ContentsPtr cached = find(key)) co_return cached;
    if (stopping_.is_raised()) co_return nullptr;
    ++counts_.misses;
    const auto found = entries_.find(key);
    const EntryPtr entry = found == entries_.end() ? add(std::move(key), queued_) : found->second;
    if (entry->state == &loading_) {
        charge(*entry, entry->charged_bytes, false);
    } else {
        charge(*entry, 0, false);
        if (entry->state == &idle_) move(*entry, queued_);
        entry->loader = std::move(loader);
        entry->expiry = ports_.clock.now() + limits_.hold;
        start_queued();
    }
    if (deadline > ports_.clock.now()) co_await entry->finished.wait_until(ports_.clock, deadline);
    if (entry->error) co_return unexpected(*entry->error);
    if (entry->contents != nullptr) use(*entry);
    co_return entry->contents;
}

bool DownloadCache::read_ahead(CacheKey key, Loader loader, std::size_t window) {
    if (const auto found = entries_.find(key); found != entries_.end()) {
        found->second->window = std::max(found->second->window, window);
        return !found->second->error;
    }
    release_expired();
    const std::size_t bytes = key.size_bytes + kEntryOverheadBytes;
    if (stopping_.is_raised() || !queued_.empty() || loading_.size() >= limits_.downloads_max / 2 ||
        ahead_bytes_ + bytes > limits_.capacity_bytes / 2 || !make_space(bytes)) {
        return false;
    }
    const EntryPtr entry = add(std::move(key), loading_);
    entry->loader = std::move(loader);
    entry->window = window;
    charge(*entry, bytes, true);
    ports_.spawn.spawn(download(entry));
    return true;
}

std::size_t DownloadCache::window_of(const CacheKey& key) const {
    const auto found = entries_.find(key);
    return found == entries_.end() ? 0 : found->second->window;
}

void DownloadCache::interrupt() {
    stopping_.raise();
    if (is_armed()) ports_.clock.disarm(*this);
    std::vector<EntryPtr> pending(queued_.begin(), queued_.end());
    pending.insert(pending.end(), loading_.begin(), loading_.end());
    for (const EntryPtr& entry : pending) entry->finished.notify_all();
}

Task<void> DownloadCache::stop() {
    interrupt();
    while (work_.held() > 0) co_await work_.left().wait();
}

}  // namespace dlog::tierreader
