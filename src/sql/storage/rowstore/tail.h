/// The tail of a row store: the records since its last merge to disk, undecoded, with an index by
/// key.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <shared_mutex>
#include <span>
#include <string_view>
#include <vector>

#include "base/rank.h"
#include "contract/log.h"
#include "rowstore/hash_chains.h"

namespace dlog::duck {

/// The memory used by the tails and overlays of all row stores. One tail may take half of
/// `bytes_max`, and one overlay all of it.
struct TailMemory {
    explicit TailMemory(std::size_t most) : bytes_max(most) {}

    [[nodiscard]] std::size_t total_bytes() const { return bytes + overlay_bytes; }

    const std::size_t bytes_max;
    std::atomic<std::size_t> bytes = 0;
    /// Separate from `bytes`, because a merge cannot free it.
    std::atomic<std::size_t> overlay_bytes = 0;
};

/// A tail is append-only, and a merge starts a new one, so reading it as of an offset needs no
/// snapshot. A record's position is the number of records before it. Keys are compared in the text
/// form of the `key` column. It allows one writer and any number of concurrent readers.
class Tail {
  public:
    /// For `Version::ended`: the key has no later record so far.
    static constexpr std::int64_t kNever = INT64_MAX;

    struct Version {
        std::int64_t place = 0;
        /// The record without headers. Its bytes are valid for the lifetime of the tail.
        contract::Record record;
        /// The offset of the key's next record.
        std::int64_t ended = kNever;
        std::string_view key_text = {};
        Rank rank = kLowestRank;

        [[nodiscard]] bool is_gone() const { return record.value.data() == nullptr; }
        [[nodiscard]] bool is_newest_before(std::int64_t end) const {
            return record.offset < end && ended >= end;
        }
    };

    /// Copies the records, which must be in offset order. Skips records without a key, and records
    /// at or before the tail's last offset. If it throws, some records may have been added.
    void add(std::span<const contract::Record> records);
    /// Copies one record, which must have a key. If records are not in offset order, "next",
    /// "newest" and "first" refer to their positions.
    void append(const contract::Record& record, Rank rank);

    [[nodiscard]] std::int64_t size() const { return size_; }
    /// The approximate memory usage.
    [[nodiscard]] std::size_t bytes() const { return bytes_; }

    [[nodiscard]] Version at(std::int64_t place) const;
    /// Returns the records at the positions [`first`, `end`).
    [[nodiscard]] std::vector<Version> between(std::int64_t first, std::int64_t end) const;
    /// The key's newest record before the offset `end`.
    [[nodiscard]] std::optional<Version> newest(std::string_view key, std::int64_t end) const;
    /// Returns the offset of each key's first record, or kNever if it has none.
    [[nodiscard]] std::vector<std::int64_t> first_offsets(
        std::span<const std::string_view> keys) const;

  private:
    struct Entry {
        std::int64_t offset = 0;
        std::int64_t timestamp_ms = 0;
        std::int64_t ended = kNever;
        Rank rank = kLowestRank;
        /// The value, the key, and the key's escaped text form if that differs from the key.
        const char* bytes = nullptr;
        std::uint32_t value_size = 0;
        std::uint32_t key_size = 0;
        std::uint32_t text_size = 0;  ///< 0 if the key needs no escaping
        bool has_value = false;

        [[nodiscard]] std::string_view key() const { return {bytes + value_size, key_size}; }
        [[nodiscard]] std::string_view text() const;
    };

    void add_one(const contract::Record& record, Rank rank);
    [[nodiscard]] char* allocate(std::size_t size);
    [[nodiscard]] Version version_at(std::int64_t place) const;
    /// Returns the first record with this key in the chain that starts at `place`.
    [[nodiscard]] std::int32_t find(std::string_view key, std::int32_t place) const;

    mutable std::shared_mutex mutex_;
    std::deque<Entry> entries_;
    HashChains keys_;
    std::vector<std::unique_ptr<char[]>> blocks_;
    std::span<char> free_;  ///< the unused rest of the current block
    std::atomic<std::int64_t> size_ = 0;
    std::atomic<std::size_t> bytes_ = 0;
};

}  // namespace dlog::duck
