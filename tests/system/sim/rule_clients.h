/// An administrator who adds rules, and watchers who see which rules each node goes by.
#pragma once

#include <cstdint>

#include "clients.h"
#include "port/task.h"

namespace dlog::simtest {

/// Forbids one more topic at a time. A node that has taken a rule goes by it from its answer on; a
/// node that has gone by a rule never forgets it, whoever leads and whatever restarts; and in the
/// end all nodes go by all rules. Ends when the clients stop producing and that is so.
port::Task<void> change_rules(Clients& clients, std::uint64_t seed);

}  // namespace dlog::simtest
