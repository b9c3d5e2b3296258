/// Moves an actor type's dead letters back to its mailbox.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::actors {

struct Replayed {
    /// The dead letters whose commit was acknowledged.
    std::int64_t count = 0;
    /// If set, more may have been replayed, or some not deleted. Another call continues safely.
    std::optional<client::Error> error;
};

/// Replays each dead letter that exists at the start exactly once. A later call fences this one.
/// Replayed letters are then deleted, because the position is a group offset, which expires.
/// Fails only if nothing was attempted.
[[nodiscard]] port::Task<client::Result<Replayed>> replay(client::Cluster& cluster,
                                                          std::string type);

}  // namespace dlog::actors
