#include "daemon/cloud_launcher.h"

#include "base/assert.h"
#include "daemon/executable.h"
#include "port/spawn.h"
#include "reactor/loop.h"
#include "reactor/process.h"

namespace dlog::daemon {

objects::CloudProcess::Launcher cloud_launcher(const port::Ports& ports) {
    DLOG_ASSERT(ports.spawn.core() == CoreId(0));
    return [] {
        DLOG_ASSERT(reactor::Loop::current() != nullptr);
        // The credential chains run helper programs, which may need any environment variable.
        return reactor::start_process(*reactor::Loop::current(),
                                      {.program = find_program("dlog-objects"),
                                       .arguments = {"--serve"},
                                       .inherited = {""},
                                       .stream_count = objects::kCloudStreamCount});
    };
}

}  // namespace dlog::daemon
