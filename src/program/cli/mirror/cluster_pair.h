/// Connects a command to the clusters that --from and --to name, each with its own sign-in.
#pragma once

#include <functional>

#include "client/error.h"
#include "mirror/sites.h"
#include "port/ports.h"
#include "port/task.h"

namespace dlog::cli {

struct Invocation;

struct TwoSites {
    /// Without the TLS of either site.
    const port::Ports& ports;
    mirror::Sites& sites;
    /// The first signal to stop calls this. If it is not set, a signal ends the process.
    std::function<void()>& stop;
};

/// The result of `body` is the exit code.
using TwoSitesBody = std::move_only_function<port::Task<int>(TwoSites&)>;

enum class Reach {
    kBoth,        ///< The command fails at once unless both sites answer.
    kTargetOnly,  ///< The source is never asked, and --from may be missing.
    kLater,       ///< The command waits for its sites.
};

[[nodiscard]] int run_between_sites(const Invocation& invocation, Reach reach, TwoSitesBody body);

/// Like `tell`, but keeps the lines of a refusal, and has no advice about --bootstrap.
int tell_failure(const client::Error& error);

}  // namespace dlog::cli
