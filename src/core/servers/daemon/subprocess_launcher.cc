#include "daemon/subprocess_launcher.h"

#include <string>

#include "daemon/executable.h"

namespace dlog::daemon {

subprocess::Launcher subprocess_launcher(reactor::Reactor& reactor) {
    return [&reactor](const std::string& program, std::size_t memory_bytes) {
        return reactor.start_process({.program = find_program(program),
                                      .arguments = {std::to_string(memory_bytes)},
                                      .inherited = {"LD_LIBRARY_PATH="},
                                      .stream_count = 1});
    };
}

}  // namespace dlog::daemon
