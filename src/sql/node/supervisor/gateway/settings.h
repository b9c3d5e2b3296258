/// The node's configuration for external tables and COPY.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "port/process.h"
#include "port/task.h"

namespace dlog::gateway {

struct Settings {
    /// The directories that `file://` URLs may name: absolute paths that end with a slash.
    std::vector<std::string> directories = {};
    /// Runs their system calls (`objects::RunBlocking`), on threads that nothing else waits for.
    std::function<port::Task<void>(std::function<void()>)> run_blocking = {};
    /// Starts `dlog-objects` on the first core. SQL has a process of its own, so that a slow bucket
    /// cannot delay tiered storage. Without it, only the built-in S3 client is available.
    std::function<port::StartResult()> cloud_launcher = {};
};

}  // namespace dlog::gateway
