/// A bounded cache of verified parts of objects, and the queue of their downloads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <variant>

#include "base/buffer.h"
#include "base/time.h"
#include "objects/store.h"
#include "port/clock.h"
#include "port/ports.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "storage/timestamps/commit_page.h"
#include "tiers/segment_index.h"

namespace dlog::tierreader {

using Contents = std::variant<Buffer, tiers::SegmentIndex, storage::CommitPage>;
using ContentsPtr = std::shared_ptr<const Contents>;

/// Objects never change, so a range of an object identifies its contents.
struct CacheKey {
    std::string object;
    std::uint64_t position = 0;
    std::size_t size_bytes = 0;
    auto operator<=>(const CacheKey&) const = default;
};

struct CacheLimits {
    /// One larger entry is admitted if the cache is otherwise empty.
    std::size_t capacity_bytes = 0;
    std::size_t downloads_max = 64;
    /// How long a download that has not been read is protected from eviction.
    Duration hold = seconds(5);
    /// The pause before the first retry of a failed download. It doubles up to 16 times this.
    Duration backoff = milliseconds(100);
};

struct CacheCounts {
    std::uint64_t hits = 0;
    std::uint64_t misses = 0;
    std::uint64_t downloads = 0;
    std::uint64_t downloaded_bytes = 0;
    std::uint64_t errors = 0;
};

/// Owned by one core. An entry passes through four states:
///
/// 1. Queued: downloads start in FIFO order, each when its space can be reserved.
/// 2. Loading: all readers of the entry share the download, which continues if they leave.
/// 3. Held: the entry cannot be evicted until it has been read once, or `hold` has passed. Each
///    download therefore advances a reader, even if there are more readers than space.
/// 4. Idle: the least recently used entry is evicted first. A failed entry is idle at once, and has
///    only its error.
class DownloadCache : private port::Timer {
  public:
    /// Called for each attempt, and kept alive until the attempt ends.
    using Loader = std::function<port::Task<objects::Result<Contents>>()>;

    DownloadCache(const port::Ports& ports, CacheLimits limits) : ports_(ports), limits_(limits) {}

    /// Returns the contents, or null if they are not cached.
    [[nodiscard]] ContentsPtr find(const CacheKey& key);
    /// Returns the contents, and downloads them if necessary. At the deadline it returns the error
    /// of the previous attempt, or null if there was none. It also returns null after `interrupt`.
    [[nodiscard]] port::Task<objects::Result<ContentsPtr>> get(CacheKey key, Loader loader,
                                                               Instant deadline);
    /// Starts a download that no reader needs yet, unless the key is known. Returns false if the
    /// cache is too busy. `window_of` returns `window` while the entry exists, and otherwise 0.
    bool read_ahead(CacheKey key, Loader loader, std::size_t window);
    [[nodiscard]] std::size_t window_of(const CacheKey& key) const;

    /// Ends all waits, and starts no more downloads.
    void interrupt();
    /// Interrupts, and returns when the downloads have ended.
    [[nodiscard]] port::Task<void> stop();

    /// Includes the space that is reserved for downloads.
    [[nodiscard]] std::size_t size_bytes() const { return size_bytes_; }
    [[nodiscard]] std::size_t queued() const { return queued_.size(); }
    [[nodiscard]] const CacheCounts& counts() const { return counts_; }

  private:
    struct Entry;
    using EntryPtr = std::shared_ptr<Entry>;
    using Entries = std::list<EntryPtr>;

    void fired() override { start_queued(); }
    [[nodiscard]] EntryPtr add(CacheKey key, Entries& state);
    void move(Entry& entry, Entries& state);
    void charge(Entry& entry, std::size_t bytes, bool is_ahead);
    void erase(EntryPtr entry);
    void use(Entry& entry);
    void release_expired();
    [[nodiscard]] bool make_space(std::size_t bytes);
    void start_queued();
    [[nodiscard]] port::Task<void> download(EntryPtr entry);

    const port::Ports& ports_;
    CacheLimits limits_;
    std::map<CacheKey, EntryPtr> entries_;
    // Each entry is in the list of its state, oldest first.
    Entries queued_;
    Entries loading_;
    Entries held_;
    Entries idle_;
    std::size_t size_bytes_ = 0;
    std::size_t idle_bytes_ = 0;
    std::size_t ahead_bytes_ = 0;  ///< Loading or held entries that no reader has requested.
    CacheCounts counts_;
    port::StopSignal stopping_;
    port::Gate work_;
};

}  // namespace dlog::tierreader
