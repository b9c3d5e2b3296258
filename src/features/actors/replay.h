/// Moves an actor type's dead letters back to its mailbox.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::actors {

struct Replayed {
    /// The dead letters whose commit was acknowledged.
    std::int64_t count = 0;
    /// The letters that remain dead letters: they have no value, or the mailbox rejects them.
    std::int64_t left = 0;
    /// "ID: REASON" for the first ten of those.
    std::vector<std::string> reasons;
    /// If set, more may have been replayed, or some not deleted. Another call continues safely.
    std::optional<client::Error> error;

    /// Returns an object with `replayed`, `left`, `reasons` and `error`.
    [[nodiscard]] std::string json() const;
};

/// Replays each dead letter that exists at the start exactly once. A later call fences this one.
/// Replayed letters are then deleted, because the position is a group offset, which expires.
/// A letter that is left moves to the end of its partition. No transaction starts after `until`.
/// Fails only if nothing was attempted.
[[nodiscard]] port::Task<client::Result<Replayed>> replay(client::Cluster& cluster,
                                                          std::string type, Instant until = kNever);

}  // namespace dlog::actors
