/// Tracks appends that were lost before they were committed.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "partition/partition_types.h"

namespace dlog::partition {

/// Keeps the last few log rollbacks, for callers that have not yet checked their append's outcome.
class LostAppends {
  public:
    /// Records that the log was rolled back to `begin`. `generation` is the log's rollback counter
    /// afterwards.
    void note(std::uint64_t generation, Offset begin, Error error);
    /// Returns why the append was lost, or nullopt if it was not. `generation` is the current one.
    [[nodiscard]] std::optional<Error> find(const Admitted& admitted,
                                            std::uint64_t generation) const;

  private:
    struct Loss {
        std::uint64_t generation;
        Offset begin;
        Error error;
    };
    std::vector<Loss> losses_;
};

}  // namespace dlog::partition
