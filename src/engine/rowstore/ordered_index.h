/// The places of rows, in the order of their keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::duck {

/// It never changes, so any number of threads may read it. It takes about five bytes a row, however
/// long the keys are: it keeps only some of them, and asks the caller for those in between.
/// Keys are compared as bytes. Rows with equal keys are in the order of their places.
class OrderedIndex {
  public:
    /// Holds all keys until the index is made.
    class Builder {
      public:
        /// The memory that a row takes meanwhile, beside its key.
        static constexpr std::size_t kRowBytes = 24;

        /// No key may be the beginning of another one. All keys together have less than 4 GiB.
        void add(std::string_view key, std::uint32_t place);
        void reserve(std::size_t row_count) { entries_.reserve(row_count); }
        [[nodiscard]] std::size_t bytes() const;
        /// Calls `check` now and then, which may throw to end a long sort.
        [[nodiscard]] OrderedIndex finish(const std::function<void()>& check) &&;

      private:
        struct Entry {
            std::uint64_t word = 0;   ///< the eight bytes of the key by which it is sorted now
            std::uint32_t start = 0;  ///< in `keys_`
            std::uint32_t place = 0;
        };

        [[nodiscard]] std::string_view key_of(const Entry& entry) const;
        void sort(const std::function<void()>& check);
        static void sort_by_words(std::span<Entry> entries, const std::function<void()>& check);

        std::vector<Entry> entries_;
        std::string keys_;  ///< each behind its length
    };

    /// Returns the key of the row at a place.
    using KeyAt = std::function<std::string(std::uint32_t place)>;

    /// Returns how many rows have a key below `bound`.
    [[nodiscard]] std::size_t rank_of(std::string_view bound, const KeyAt& key_at) const;
    /// By rank.
    [[nodiscard]] std::span<const std::uint32_t> places() const { return places_; }
    [[nodiscard]] std::size_t bytes() const;

  private:
    [[nodiscard]] std::string_view kept_key(std::size_t number) const;

    std::vector<std::uint32_t> places_;
    /// It keeps the keys of the ranks that are multiples of this.
    std::size_t step_ = 1;
    std::string kept_keys_;
    std::vector<std::uint32_t> kept_starts_;  ///< and the end of the last one
};

}  // namespace dlog::duck
