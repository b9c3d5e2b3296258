/// Describes functions and triggers, from their topics' settings and records.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/admin/node_actors.h"
#include "client/cluster.h"
#include "client/error.h"
#include "pipelines/deployments/state.h"
#include "port/task.h"
#include "schema/pipeline.h"

namespace dlog::deployments {

/// The settings of a pipeline's topic.
struct Deployment {
    std::string topic;
    std::string topic_id = {};
    std::string definition = {};
    schema::Pipeline pipeline = {};
    std::string owner = {};  ///< the principal
    bool is_enabled = false;
    /// A mirror or a restore is still writing the topic.
    bool is_copy = false;
    /// See `schema::kUnalignedPipeline`.
    bool is_unaligned = false;

    [[nodiscard]] std::string_view kind() const {
        return pipeline.is_function() ? "function" : "trigger";
    }
    [[nodiscard]] std::string name() const { return topic.substr(0, topic.rfind('.')); }
    /// Omits a webhook's path and password, which are often secret.
    [[nodiscard]] std::string target() const;
};

/// Fails with UNKNOWN_TOPIC_OR_PARTITION if there is no such topic.
[[nodiscard]] port::Task<client::Result<Deployment>> find_deployment(client::Cluster& cluster,
                                                                     std::string topic);

struct Description {
    Deployment deployment;
    /// Unset if the user may not read the topic.
    std::optional<State> state = {};
    /// The number of input offsets that are not processed yet. Unset if it is unknown.
    std::optional<std::int64_t> lag = {};

    /// running, retrying, invalid, starting, ready (to be called), paused, mirrored or unknown.
    [[nodiscard]] std::string_view state_name() const;
    [[nodiscard]] std::string error() const;
    [[nodiscard]] std::string json() const;
};

/// Describes the pipelines whose topics end with `ending`, by name. An empty one selects all.
/// Omits those whose settings the user may not describe.
[[nodiscard]] port::Task<client::Result<std::vector<Description>>> describe_all(
    client::Cluster& cluster, std::string ending);

[[nodiscard]] std::string log_entry_json(const LogEntry& entry);

/// Lists all pipelines for `dlog actor list --all` and the console.
[[nodiscard]] port::Task<client::Result<std::vector<client::NodeActor>>> find_pipeline_actors(
    client::Cluster& cluster);

}  // namespace dlog::deployments
