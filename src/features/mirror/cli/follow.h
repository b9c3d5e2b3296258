/// Runs a mirror and reports its progress as log lines and Prometheus metrics.
#pragma once

#include <expected>
#include <optional>
#include <string>

#include "mirror/cli/cluster_pair.h"
#include "mirror/mirror.h"
#include "port/net.h"
#include "port/task.h"

namespace dlog::cli {

struct Invocation;

struct FollowOptions {
    mirror::MirrorConfig config;
    std::optional<port::Endpoint> http = {};
    bool is_quiet = false;
    bool is_json = false;
    std::string on_failover = {};  ///< A shell command.
};

/// Reads --topics and --exclude.
[[nodiscard]] std::expected<mirror::Selection, std::string> topics_of(const Invocation& invocation);
/// Reads the topic selection, --groups, --exclude-groups and --users.
[[nodiscard]] std::expected<mirror::MirrorConfig, std::string> mirror_config_of(
    const Invocation& invocation);
/// Reads the mirror configuration, --once, --interval-ms, --http, --quiet, --json and
/// --on-failover.
[[nodiscard]] std::expected<FollowOptions, std::string> follow_options_of(
    const Invocation& invocation);

/// Runs the mirror until it is stopped, --once completes, or an automatic failover has fenced the
/// old source. Returns the exit code.
[[nodiscard]] port::Task<int> follow(ClusterPair* both, FollowOptions options);

}  // namespace dlog::cli
