/// Finds deadlocks in a wait-for graph that was gathered from many lock tables.
///
/// 1. The tables are read at different times, so one graph can show a cycle that never existed.
///    `confirmed` keeps only the edges that two successive graphs have for the same wait. Those
///    existed together, between the two readings.
/// 2. A cycle in which every session waits for a *holder* is a deadlock. Its youngest session is
///    the victim. All nodes choose the same one, and each aborts only its own sessions.
/// 3. Any other cycle depends on the order of a queue. As in PostgreSQL, nobody is aborted: a
///    session that waits behind another waiter moves ahead in the queue.
///
/// The search visits each edge once, and walks each cycle that it breaks.
#pragma once

#include <cstdint>
#include <vector>

#include "contract/locking/lock_table.h"

namespace dlog::locking {

/// A session's backend process id, which is unique in the cluster.
using Process = std::int32_t;

/// A waiting session, as its own node reports it.
struct Wait {
    Process process = 0;
    Sequence sequence = 0;  ///< distinguishes the session's waits
    /// When its transaction first requested a lock. The latest is the youngest.
    std::int64_t start_ms = 0;

    auto operator<=>(const Wait&) const = default;
};

/// A wait for another session, as a lock table reports it.
struct Edge {
    Process waiter = 0;
    Sequence sequence = 0;
    Process blocker = 0;
    bool is_holder = false;

    auto operator<=>(const Edge&) const = default;
};

/// An edge counts only if `waits` has its wait, because a withdrawal may still be on its way.
struct WaitGraph {
    std::vector<Wait> waits;
    std::vector<Edge> edges;
};

/// How to end one wait.
struct Resolution {
    Process process = 0;
    Sequence sequence = 0;
    /// For a victim, the sessions of the cycle, starting with itself. Each waits for the next.
    /// Empty if the session must move ahead in its queue instead.
    std::vector<Process> cycle;

    bool operator==(const Resolution&) const = default;
};

/// Returns the waits and edges that both graphs have.
[[nodiscard]] WaitGraph confirmed(WaitGraph first, WaitGraph second);
[[nodiscard]] std::vector<Resolution> resolve_cycles(const WaitGraph& graph);

}  // namespace dlog::locking
