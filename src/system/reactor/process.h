/// Starts another program, with streams to it.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "port/process.h"
#include "reactor/loop.h"

namespace dlog::reactor {

struct Command {
    std::string program;  ///< a path
    std::vector<std::string> arguments;
    /// The beginnings of the variables that it inherits, such as "LC_". Others may hold secrets.
    std::vector<std::string> inherited = {};
    /// The program finds them as the descriptors 3, 4 and so on.
    std::size_t stream_count = 0;
    /// Behind them it finds sockets, on which each message brings a lent connection (SCM_RIGHTS).
    std::size_t lender_count = 0;
    /// Behind those it finds memory of this size, which it can map to read.
    std::size_t memory_bytes = 0;
    /// Last it finds memory of this size, which it can map to write.
    std::size_t notes_bytes = 0;
};

/// To be called on the loop's core, whose thread lives as long as the process is needed: the
/// program may ask to end with it. Waits until the program has begun, about a millisecond.
[[nodiscard]] port::StartResult start_process(Loop& loop, const Command& command);

}  // namespace dlog::reactor
