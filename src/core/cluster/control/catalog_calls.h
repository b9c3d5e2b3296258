/// The requests of a DDL commit (metadata/catalog/changes.h), from any core of any node.
///
/// Each is retried across controller failovers until the deadline, and returns once all cores of
/// this node have the metadata that the controller had after it. After the deadline or at shutdown
/// it fails with kRequestTimedOut: the outcome is then unknown, and the request may be repeated.
#pragma once

#include <optional>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "metadata/catalog/changes.h"
#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::control {

/// Returns an id for a new topic or a change.
[[nodiscard]] TopicId random_id(node::Core& core);

/// Sets `request.creator` to this process. Manual replica assignments are not supported.
[[nodiscard]] port::Task<metadata::Rejection> create_hidden(node::Core* home,
                                                            metadata::CreateHidden request,
                                                            Instant deadline);
/// Sets `request.committer.process` to this process. If it times out, discard the change.
[[nodiscard]] port::Task<metadata::PrepareReply> prepare_change(node::Core* home,
                                                                metadata::Prepare request,
                                                                Instant deadline);
[[nodiscard]] port::Task<metadata::FinishReply> finish_change(node::Core* home,
                                                              metadata::Finish request,
                                                              Instant deadline);
[[nodiscard]] port::Task<metadata::Rejection> purge_topics(node::Core* home,
                                                           metadata::Purge request,
                                                           Instant deadline);
[[nodiscard]] port::Task<metadata::Rejection> lower_starts(node::Core* home,
                                                           metadata::LowerStarts request,
                                                           Instant deadline);

/// Returns true once all cores of this node have every change of the catalog that was committed
/// before the call, or false at the deadline. It writes nothing.
[[nodiscard]] port::Task<bool> catch_up_with_controller(node::Core* home, Instant deadline);
/// Also ensures that each change that this node still lacks is stamped above `time`, even after a
/// controller failover.
[[nodiscard]] port::Task<bool> catch_up_until(node::Core* home, HybridTime time, Instant deadline);

/// The RPC handler. Returns nullopt to reject the request.
[[nodiscard]] port::Task<std::optional<Buffer>> serve_catalog_call(node::Core& core,
                                                                   Buffer request);

}  // namespace dlog::control
