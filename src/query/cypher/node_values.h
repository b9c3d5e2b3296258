/// Which nodes have a value, known before they are loaded.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <vector>

namespace dlog::cypher {

/// Ids, numbered from 0 in the order in which they come.
class IdNumbers {
  public:
    static constexpr std::uint32_t kNone = std::numeric_limits<std::uint32_t>::max();

    /// `kNone` if the id has no number.
    [[nodiscard]] std::uint32_t find(std::int64_t id) const;
    /// Returns the id's number. A new id gets the next one.
    std::uint32_t add(std::int64_t id);
    [[nodiscard]] std::int64_t id_at(std::uint32_t number) const { return ids_[number]; }
    [[nodiscard]] std::size_t bytes() const;

  private:
    /// The slot that has the id's number, or the free one where it belongs.
    [[nodiscard]] std::size_t slot_of(std::int64_t id) const;

    std::vector<std::int64_t> ids_;
    /// A hash table of the numbers. Its size is a power of two, and a quarter of it is free.
    std::vector<std::uint32_t> slots_;
};

/// Finds nodes by the value of one property. Nodes that had the value before are found too.
class NodeValues {
  public:
    /// `hash` is that of the value. Does nothing if the node is among the last ones that were added
    /// with it.
    void add(std::uint64_t hash, std::int64_t node);
    /// Adds the nodes to `found`. Returns false if it would have more than `most` then.
    [[nodiscard]] bool find(std::uint64_t hash, std::size_t most,
                            std::vector<std::int64_t>& found) const;
    [[nodiscard]] std::size_t size() const { return nodes_.size(); }
    [[nodiscard]] std::size_t bytes() const;

  private:
    struct Entry {
        std::int64_t node = 0;
        std::uint32_t next = 0;  ///< another node with this hash
    };

    IdNumbers hashes_;
    /// By the hashes' numbers: the entry that came last.
    std::vector<std::uint32_t> newest_;
    std::vector<Entry> nodes_;
};

}  // namespace dlog::cypher
