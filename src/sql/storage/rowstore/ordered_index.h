/// An in-memory index that lists row positions in key order.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::duck {

/// Immutable, so any number of threads may read it. It takes about five bytes per row regardless of
/// key length, because it stores only a sample of the keys and gets the others from a callback.
/// Keys are compared bytewise, and rows with equal keys are ordered by position.
class OrderedIndex {
  public:
    /// Buffers all keys until the index is built.
    class Builder {
      public:
        /// The memory per row during the build, excluding its key.
        static constexpr std::size_t kRowBytes = 24;

        /// No key may be a proper prefix of another. The keys must total less than 4 GiB.
        void add(std::string_view key, std::uint32_t place);
        void reserve(std::size_t row_count) { entries_.reserve(row_count); }
        [[nodiscard]] std::size_t bytes() const;
        /// Calls `check` periodically, which may throw to cancel a long sort.
        [[nodiscard]] OrderedIndex finish(const std::function<void()>& check) &&;

      private:
        struct Entry {
            std::uint64_t word = 0;   ///< the eight key bytes that the current pass sorts by
            std::uint32_t start = 0;  ///< in `keys_`
            std::uint32_t place = 0;
        };

        [[nodiscard]] std::string_view key_of(const Entry& entry) const;
        void sort(const std::function<void()>& check);
        static void sort_by_words(std::span<Entry> entries, const std::function<void()>& check);

        std::vector<Entry> entries_;
        std::string keys_;  ///< each key is prefixed by its length
    };

    /// Returns the key of the row at a position.
    using KeyAt = std::function<std::string(std::uint32_t place)>;

    /// Returns how many rows have a key below `bound`.
    [[nodiscard]] std::size_t rank_of(std::string_view bound, const KeyAt& key_at) const;
    /// The row positions in key order.
    [[nodiscard]] std::span<const std::uint32_t> places() const { return places_; }
    [[nodiscard]] std::size_t bytes() const;

  private:
    [[nodiscard]] std::string_view kept_key(std::size_t number) const;

    std::vector<std::uint32_t> places_;
    /// The sampling interval: the keys of ranks that are multiples of this are stored.
    std::size_t step_ = 1;
    std::string kept_keys_;
    std::vector<std::uint32_t> kept_starts_;  ///< offsets in `kept_keys_`, plus its end
};

}  // namespace dlog::duck
