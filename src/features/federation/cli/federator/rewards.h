/// The tasks by which a member earns rewards. Both return when the driver stops.
#pragma once

#include <cstdint>

#include "federation/cli/federator/archive.h"
#include "federation/cli/federator/driver.h"

namespace dlog::federator {

/// Solves the member's puzzles under Proof of Work, at `hashes_per_second`.
[[nodiscard]] Task<void> mine(Driver& driver, std::int64_t hashes_per_second);

[[nodiscard]] Task<void> prove_storage(Driver& driver, Archive& archive);

}  // namespace dlog::federator
