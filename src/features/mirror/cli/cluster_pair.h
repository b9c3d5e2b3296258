/// Connects a command to the --from and --to clusters, each with its own credentials.
#pragma once

#include <functional>

#include "client/error.h"
#include "mirror/clusters.h"
#include "port/ports.h"
#include "port/task.h"

namespace dlog::cli {

struct Invocation;

struct ClusterPair {
    /// The base ports, without either cluster's TLS configuration.
    const port::Ports& ports;
    mirror::Sites& sites;
    /// Called on the first stop signal. If it is not set, the signal terminates the process.
    std::function<void()>& stop;
    /// Null unless --witness is given.
    client::Cluster* witness = nullptr;
};

/// A command that runs against both clusters and returns the exit code.
using ClusterPairBody = std::move_only_function<port::Task<int>(ClusterPair&)>;

enum class Reach {
    kBoth,         ///< Fail immediately unless both clusters respond.
    kTargetOnly,   ///< The source is never contacted, and --from is optional.
    kSourceOnly,   ///< The target is never contacted, and --to is optional.
    kTargetFirst,  ///< Fail immediately unless the target responds.
    kLater,        ///< The command waits for the clusters to become reachable.
};

[[nodiscard]] int run_on_cluster_pair(const Invocation& invocation, Reach reach,
                                      ClusterPairBody body);

/// Prints the error and returns the exit code. Unlike `tell`, it keeps line breaks in the message
/// and adds no --bootstrap hint.
int report_mirror_error(const client::Error& error);

}  // namespace dlog::cli
