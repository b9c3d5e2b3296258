/// Decides which core should serve a connection. Performs no I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"

namespace dlog::kafka {

/// Counts which cores own the partitions in one connection's requests. Each hop to another core
/// wakes two threads, so a connection whose requests nearly all go to one other core should move
/// there. Belongs to the connection.
class Affinity {
  public:
    /// The number of partition accesses per decision. The counts are reset after each decision.
    static constexpr std::uint32_t kWindow = 64;

    Affinity(CoreId home, std::uint32_t core_count) : home_(home), visits_(core_count) {}

    /// Records that a request accesses `partitions` partitions on `core`.
    void visited(CoreId core, std::uint32_t partitions);
    /// Returns the core that had at least 7/8 of the last window's accesses, unless it is the
    /// current core.
    [[nodiscard]] std::optional<CoreId> preferred_core() const { return better_home_; }

  private:
    CoreId home_;
    std::uint32_t total_ = 0;
    std::vector<std::uint32_t> visits_;  ///< by core
    std::optional<CoreId> better_home_;
};

}  // namespace dlog::kafka
