/// Runs a mirror, and shows how it does: in lines, and to Prometheus.
#pragma once

#include <expected>
#include <optional>
#include <string>

#include "cli/mirror/cluster_pair.h"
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
};

/// Reads --topics and --exclude.
[[nodiscard]] std::expected<mirror::Selection, std::string> topics_of(const Invocation& invocation);
/// Also reads --groups, --exclude-groups and --users.
[[nodiscard]] std::expected<mirror::MirrorConfig, std::string> mirror_config_of(
    const Invocation& invocation);
/// Also reads --once, --interval-ms, --http, --quiet and --json.
[[nodiscard]] std::expected<FollowOptions, std::string> follow_options_of(
    const Invocation& invocation);

/// Returns the exit code.
[[nodiscard]] port::Task<int> follow(TwoSites* both, FollowOptions options);

}  // namespace dlog::cli
