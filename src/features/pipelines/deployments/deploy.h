/// Creates, replaces, pauses and resumes functions and triggers.
///
/// A deployment has these steps:
///
/// 1. Create the topic with the definition, unless it exists. The node records the owner.
/// 2. Write the module.
/// 3. Set the definition and enable it, in one change.
/// 4. Wait for the status that the topic's leader writes. Only the leader can check everything: the
///    module, the owner's privileges, the allowed hosts and cycles.
/// 5. If it is `invalid`, go back to the previous definition, or delete a new topic.
/// 6. Delete the modules that are no longer named.
#pragma once

#include <string>

#include "client/cluster.h"
#include "client/error.h"
#include "pipelines/deployments/describe.h"
#include "port/task.h"
#include "schema/pipeline.h"

namespace dlog::deployments {

struct Request {
    std::string topic;
    schema::Pipeline pipeline;
    std::string module = {};  ///< the bytes that `pipeline.module` identifies
    /// A replaced pipeline keeps its progress, unless it gets another input.
    bool may_replace = true;
};

/// After a successful return, the pipeline processes every record that is written from then on.
[[nodiscard]] port::Task<client::Result<Deployment>> deploy(client::Cluster& cluster,
                                                            Request request);

/// Records that are being processed may still be delivered after this returns.
[[nodiscard]] port::Task<client::Result<Deployment>> pause(client::Cluster& cluster,
                                                           std::string topic);
/// Leaves the pipeline paused if the node rejects it. Rejects a copy that may repeat or skip
/// records (`Deployment::is_unaligned`), and so does `deploy`.
[[nodiscard]] port::Task<client::Result<Deployment>> resume(client::Cluster& cluster,
                                                            std::string topic);
/// Like `resume`, but accepts such a copy. It is then an ordinary pipeline, even if it stays
/// paused.
[[nodiscard]] port::Task<client::Result<Deployment>> force_resume(client::Cluster& cluster,
                                                                  std::string topic);
/// Deletes the topic, and with it the module, the progress and the log.
[[nodiscard]] port::Task<client::Result<Deployment>> remove(client::Cluster& cluster,
                                                            std::string topic);

}  // namespace dlog::deployments
