/// A copy-on-write ordered map. Copies are cheap and share unchanged chunks, so comparing two
/// copies takes time proportional to their differences.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

#include "base/assert.h"

namespace dlog {

/// Entries are stored in sorted chunks. A write copies the affected chunk if it may be shared.
/// Copies may be read on any thread, but all copies of one map must be created and modified on a
/// single thread.
template <class Key, class Value>
class SharedMap {
  public:
    using value_type = std::pair<Key, Value>;

    class const_iterator {
      public:
        using iterator_category = std::forward_iterator_tag;
        using value_type = SharedMap::value_type;
        using difference_type = std::ptrdiff_t;
        using pointer = const value_type*;
        using reference = const value_type&;

        const_iterator() = default;
        reference operator*() const { return (*map_->chunks_[chunk_].entries)[at_]; }
        pointer operator->() const { return &**this; }
        const_iterator& operator++() {
            if (++at_ == map_->chunks_[chunk_].entries->size()) *this = {map_, chunk_ + 1, 0};
            return *this;
        }
        const_iterator operator++(int) { return std::exchange(*this, std::next(*this)); }
        bool operator==(const const_iterator&) const = default;

      private:
        friend class SharedMap;
        const_iterator(const SharedMap* map, std::size_t chunk, std::size_t at)
            : map_(map), chunk_(chunk), at_(at) {}
        /// Returns the chunk's address if the iterator is at the start of a chunk, else null.
        [[nodiscard]] const void* begun_chunk() const {
            return at_ == 0 && *this != map_->end() ? map_->chunks_[chunk_].entries.get() : nullptr;
        }

        const SharedMap* map_ = nullptr;
        std::size_t chunk_ = 0;
        std::size_t at_ = 0;
    };

    SharedMap() = default;
    SharedMap(const SharedMap& other) : chunks_(other.chunks_), size_(other.size_) {
        // Copying a copy writes nothing to it, so several threads may do that at once.
        for (const Chunk& chunk : other.chunks_)
            if (!chunk.is_shared) chunk.is_shared = true;
        for (const Chunk& chunk : chunks_) chunk.is_shared = true;
    }
    SharedMap(SharedMap&& other) noexcept
        : chunks_(std::exchange(other.chunks_, {})), size_(std::exchange(other.size_, 0)) {}
    SharedMap& operator=(SharedMap other) noexcept {
        std::swap(chunks_, other.chunks_);
        std::swap(size_, other.size_);
        return *this;
    }
    ~SharedMap() = default;

    [[nodiscard]] std::size_t size() const { return size_; }
    [[nodiscard]] bool empty() const { return size_ == 0; }
    [[nodiscard]] const_iterator begin() const { return {this, 0, 0}; }
    [[nodiscard]] const_iterator end() const { return {this, chunks_.size(), 0}; }

    template <class Name>
    [[nodiscard]] const_iterator find(const Name& name) const {
        const std::size_t chunk = chunk_of(name);
        if (chunk == chunks_.size()) return end();
        const Entries& entries = *chunks_[chunk].entries;
        const std::size_t at = place_in(entries, name);
        return at < entries.size() && entries[at].first == name ? const_iterator{this, chunk, at}
                                                                : end();
    }
    template <class Name>
    [[nodiscard]] bool contains(const Name& name) const {
        return find(name) != end();
    }

    /// Also replaces the stored key, because an equal key may be a view of different memory.
    void set(Key key, Value value) {
        if (chunks_.empty()) {
            chunks_.push_back({std::make_shared<Entries>()});
            chunks_.front().entries->emplace_back(std::move(key), std::move(value));
            size_ = 1;
            return;
        }
        const std::size_t chunk = std::min(chunk_of(key), chunks_.size() - 1);
        Entries& entries = change(chunk);
        const std::size_t at = place_in(entries, key);
        if (at < entries.size() && entries[at].first == key) {
            entries[at] = {std::move(key), std::move(value)};
            return;
        }
        entries.emplace(entries.begin() + static_cast<std::ptrdiff_t>(at), std::move(key),
                        std::move(value));
        ++size_;
        if (entries.size() > kEntriesMax) split(chunk);
    }

    /// Returns false if the key was not present.
    template <class Name>
    bool erase(const Name& name) {
        const const_iterator found = find(name);
        if (found == end()) return false;
        Entries& entries = change(found.chunk_);
        entries.erase(entries.begin() + static_cast<std::ptrdiff_t>(found.at_));
        if (entries.empty()) {
            chunks_.erase(chunks_.begin() + static_cast<std::ptrdiff_t>(found.chunk_));
        }
        --size_;
        return true;
    }

    /// Calls `visit(before, after)` in key order for each key in either map, with null for a
    /// missing entry. With `only_changes`, equal entries are skipped.
    template <class Visit>
    static void compare(const SharedMap& before, const SharedMap& after, bool only_changes,
                        Visit visit) {
        constexpr const value_type* kNone = nullptr;
        const_iterator old = before.begin();
        const_iterator now = after.begin();
        while (old != before.end() || now != after.end()) {
            const void* const chunk = old.begun_chunk();
            if (only_changes && chunk != nullptr && chunk == now.begun_chunk()) {
                old = {&before, old.chunk_ + 1, 0};
                now = {&after, now.chunk_ + 1, 0};
            } else if (now == after.end() || (old != before.end() && old->first < now->first)) {
                visit(&*old++, kNone);
            } else if (old == before.end() || now->first < old->first) {
                visit(kNone, &*now++);
            } else {
                if (!only_changes || old->second != now->second) visit(&*old, &*now);
                ++old;
                ++now;
            }
        }
    }

  private:
    static constexpr std::size_t kEntriesMax = 128;
    using Entries = std::vector<value_type>;
    struct Chunk {
        std::shared_ptr<Entries> entries;
        /// True if a copy of the map may also reference this chunk.
        mutable bool is_shared = false;
    };

    /// The index of the first chunk whose last key is not less than `name`, or the chunk count.
    template <class Name>
    [[nodiscard]] std::size_t chunk_of(const Name& name) const {
        const auto ends_before = [](const Chunk& chunk, const Name& wanted) {
            return chunk.entries->back().first < wanted;
        };
        const auto found = std::lower_bound(chunks_.begin(), chunks_.end(), name, ends_before);
        return static_cast<std::size_t>(found - chunks_.begin());
    }
    template <class Name>
    [[nodiscard]] static std::size_t place_in(const Entries& entries, const Name& name) {
        const auto is_before = [](const value_type& entry, const Name& wanted) {
            return entry.first < wanted;
        };
        const auto found = std::lower_bound(entries.begin(), entries.end(), name, is_before);
        return static_cast<std::size_t>(found - entries.begin());
    }
    [[nodiscard]] Entries& change(std::size_t chunk) {
        Chunk& changed = chunks_[chunk];
        if (changed.is_shared) changed = {std::make_shared<Entries>(*changed.entries)};
        return *changed.entries;
    }
    void split(std::size_t chunk) {
        Entries& entries = *chunks_[chunk].entries;
        const auto middle = entries.begin() + static_cast<std::ptrdiff_t>(entries.size() / 2);
        auto upper = std::make_shared<Entries>(std::make_move_iterator(middle),
                                               std::make_move_iterator(entries.end()));
        entries.erase(middle, entries.end());
        DLOG_ASSERT(!entries.empty() && !upper->empty());
        chunks_.insert(chunks_.begin() + static_cast<std::ptrdiff_t>(chunk) + 1,
                       {std::move(upper)});
    }

    /// Sorted by key. No chunk is empty.
    std::vector<Chunk> chunks_;
    std::size_t size_ = 0;
};

}  // namespace dlog
