/// The settings and counters that the pipelines of a node share. Everything runs on core 0.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "node/core.h"
#include "pipelines/deployments/state.h"
#include "wasm/transform/transformer.h"

namespace dlog::pipelines {

/// Identifies pipelines in quotas and in the audit log.
inline constexpr std::string_view kClientId = "dlog-pipeline";

struct Settings {
    std::vector<std::string> allowed_hosts = {};
    std::size_t per_user_max = 64;
    std::size_t function_slots = 64;
    std::function<std::unique_ptr<transform::Transformer>(transform::Definition)> make_transformer =
        {};
};

/// What the function processes of one owner use.
struct Usage {
    std::size_t slots = 0;
    std::size_t loading = 0;
};

struct Context {
    node::Core& core;
    const Settings settings;
    /// The committed counts and the failed attempts since the node has started.
    deployments::Counts counts = {};
    std::uint64_t failures = 0;
    /// By principal. An owner without a process has no entry.
    std::map<std::string, Usage> usage = {};
};

}  // namespace dlog::pipelines
