/// Knowledge of a graph's elements before they are loaded: which nodes the relationships connect,
/// and which nodes have a value. Only ids are kept, in some 40 bytes each, so that millions of them
/// fit in memory.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cypher/tree.h"

namespace dlog::cypher {

/// Asks for the shortest ways from one node to another.
struct WayQuery {
    std::int64_t from = 0;
    std::int64_t to = 0;
    /// The direction in which the relationships lead on the way from `from` to `to`.
    Direction direction = Direction::kRight;
    /// An empty list stands for any type.
    std::vector<std::string> types = {};
    /// How many relationships a way may have.
    std::int64_t most = std::numeric_limits<std::int64_t>::max();
    /// Whether to find all shortest ways, and not only one.
    bool finds_all = false;
    /// Relationships that no way may use.
    std::vector<std::int64_t> without = {};
    /// How many relationships the search may look at before it gives up.
    std::size_t steps_most = std::numeric_limits<std::size_t>::max();
};

struct Ways {
    /// How many relationships each way has. It is 0 if there is no way, and none leads from a node
    /// to itself.
    std::int64_t length = 0;
    /// The relationships of all ways, each once, in any order.
    std::vector<std::int64_t> relationships = {};
    /// How many relationships the search has looked at. If they are more than `steps_most`, it has
    /// given up, and there may be ways that it has not found.
    std::size_t steps = 0;
};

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

/// The relationships, and the shortest ways between nodes.
class Links {
  public:
    /// Does nothing if the relationship is there already. Returns false if it is there with another
    /// type or between other nodes.
    bool add(std::int64_t id, std::string_view type, std::int64_t from, std::int64_t to);
    /// Searches from both ends at once, breadth first, so that it looks at few relationships.
    [[nodiscard]] Ways shortest(const WayQuery& query) const;
    [[nodiscard]] std::size_t size() const { return links_.size(); }
    [[nodiscard]] std::size_t bytes() const;

  private:
    class Search;
    /// The first value is for the node where a relationship begins, the second for the one where it
    /// ends.
    template <class T>
    using Pair = std::array<T, 2>;
    struct Link {
        std::uint32_t type = 0;
        Pair<std::uint32_t> nodes = {};
        /// The next relationship that begins, or ends, at the same node.
        Pair<std::uint32_t> next = {};
    };

    std::uint32_t add_node(std::int64_t id);

    std::map<std::string, std::uint32_t, std::less<>> types_;
    IdNumbers nodes_;
    /// By the nodes' numbers: the relationship that came last.
    std::vector<Pair<std::uint32_t>> newest_;
    IdNumbers relationships_;
    /// By the relationships' numbers.
    std::vector<Link> links_;
};

}  // namespace dlog::cypher
