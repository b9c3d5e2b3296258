/// Starts a child process that is connected to the node by sockets.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "port/process.h"
#include "reactor/loop.h"

namespace dlog::reactor {

struct Command {
    std::string program;  ///< the path of the executable
    std::vector<std::string> arguments;
    /// Prefixes of the environment variables to inherit, such as "LC_". Others may hold secrets.
    std::vector<std::string> inherited = {};
    /// The number of stream sockets. The child gets them as descriptors 3, 4 and so on.
    std::size_t stream_count = 0;
    /// The number of handoff sockets, which follow the streams. Each message on one carries a
    /// connection's descriptor (SCM_RIGHTS).
    std::size_t handoff_count = 0;
    /// The size of the shared memory that the child can map read-only. Its descriptor comes next.
    std::size_t memory_bytes = 0;
    /// The size of the shared memory that the child can map writable. Its descriptor comes last.
    std::size_t notes_bytes = 0;
    /// The child's standard input. It stays in memory, so it may be a secret.
    std::string input = {};
    /// Makes the first two streams the child's standard output and standard error as well.
    bool captures_output = false;
};

/// Call this on the loop's core. Its thread must outlive the child, which may request to be killed
/// when that thread exits. Blocks for about a millisecond, until the child has started.
[[nodiscard]] port::StartResult start_process(Loop& loop, const Command& command);

}  // namespace dlog::reactor
