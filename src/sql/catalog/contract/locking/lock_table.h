/// Row, table and advisory locks, and their wait queues.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "contract/locking/mode.h"

namespace dlog::locking {

/// Identifies a transaction. An advisory lock belongs to a session or a node instead.
using Owner = std::int64_t;
/// Numbers an owner's requests in ascending order, so that the later ones can be undone.
using Sequence = std::int64_t;

/// A table, or a row of it. A row is named by the hash of its key, so the lock table holds no user
/// data. A collision only makes a transaction wait.
struct Resource {
    std::uint64_t key_high = 0;
    std::uint64_t key_low = 0;
    TopicId topic;
    bool is_row = false;

    auto operator<=>(const Resource&) const = default;
};

struct Request {
    Resource resource;
    Mode mode = Mode::kExclusive;
    Sequence sequence = 0;
};

/// The action to take if a request cannot be granted at once. The values are sent between nodes.
enum class Queueing : std::int8_t {
    kNone,
    kInOrder,
    kAhead,  ///< Wait only for the holders. This resolves a cycle that the queue order causes.
};

/// A waiting request, and one transaction that it waits for.
struct Blocking {
    Owner waiter = 0;
    Sequence sequence = 0;
    Owner blocker = 0;
    bool is_holder = false;  ///< Otherwise the blocker is only earlier in the queue.

    bool operator==(const Blocking&) const = default;
};

/// A request is granted if it conflicts with no mode that another owner holds, and with no earlier
/// request in the queue. An owner that already holds the resource goes ahead of the queue, because
/// the queue may be waiting for it. An owner waits for one request at a time.
///
/// Invariants: no two owners hold conflicting modes, and no queued request could be granted.
class LockTable {
  public:
    static constexpr Sequence kFirst = std::numeric_limits<Sequence>::min();
    static constexpr std::size_t kNoLimit = std::numeric_limits<std::size_t>::max();

    /// Returns true if the owner now holds the lock. Repeating a request keeps its place in the
    /// queue. Queueing a different one withdraws the owner's earlier request. Owners whose waits
    /// have ended are added to `granted`, here and in `release`.
    [[nodiscard]] bool acquire(Owner owner, const Request& request, Queueing queueing,
                               std::vector<Owner>& granted);
    /// Undoes the owner's requests from sequence number `from` on, whether granted or queued.
    /// Returns false if it stopped after `count_max` of them.
    bool release(Owner owner, Sequence from, std::vector<Owner>& granted,
                 std::size_t count_max = kNoLimit);
    /// Undoes the one request with this sequence number, which must be granted or queued.
    void release_one(Owner owner, Sequence sequence, std::vector<Owner>& granted);

    /// Returns true if the owner holds or awaits any lock.
    [[nodiscard]] bool contains(Owner owner) const { return owners_.contains(owner); }
    [[nodiscard]] bool is_waiting(Owner owner) const {
        return contains(owner) && owners_.at(owner).awaited.has_value();
    }
    [[nodiscard]] Modes modes_of(Owner owner, const Resource& resource) const;
    /// The number of granted requests.
    [[nodiscard]] std::size_t held_count() const { return held_count_; }

    /// Returns up to `count_max` owners that block the owner's queued request, holders first.
    [[nodiscard]] std::vector<Owner> blockers(Owner owner, std::size_t count_max) const;
    /// Returns up to `count_max` edges of the wait-for graph. Edges within a queue are omitted if
    /// other edges imply them, so that a queue of exclusive requests has a linear number.
    [[nodiscard]] std::vector<Blocking> edges(std::size_t count_max) const;

  private:
    struct Holder {
        Owner owner = 0;
        Modes modes = 0;
    };
    struct Waiter {
        Owner owner = 0;
        Sequence sequence = 0;
        Mode mode = Mode::kExclusive;
        bool is_ahead = false;
    };
    struct Lock {
        std::vector<Holder> holders;
        std::vector<Waiter> queue;  ///< in arrival order, those with `is_ahead` first
    };
    using Locks = std::map<Resource, Lock>;
    struct Grant {
        Locks::iterator lock;
        Mode mode = Mode::kExclusive;
    };
    struct OwnerState {
        std::multimap<Sequence, Grant> grants;
        std::optional<Locks::iterator> awaited;
    };

    [[nodiscard]] static bool is_held_against(const Lock& lock, Owner owner, Mode mode);
    static void add_edges(const Lock& lock, std::size_t count_max, std::vector<Blocking>& edges);
    void grant(Locks::iterator lock, const Waiter& request);
    void revoke(Owner owner, Grant grant, std::vector<Owner>& granted);
    void withdraw(Owner owner, OwnerState& state, std::vector<Owner>& granted);
    /// Grants all queued requests that can be granted, and erases the lock if it is unused.
    void advance_queue(Locks::iterator lock, std::vector<Owner>& granted);

    Locks locks_;
    std::map<Owner, OwnerState> owners_;
    std::size_t held_count_ = 0;
};

}  // namespace dlog::locking
