/// The engine sees only the topics that its user may describe. So the node makes stored SQL follow
/// a rename, and rejects the changes that would leave another topic behind.
#pragma once

#include <vector>

#include "contract/error.h"
#include "metadata/catalog/changes.h"
#include "node/metadata_snapshot.h"
#include "supervisor/requests/node_log.h"

namespace dlog::supervisor {

/// Adds the topics whose SQL uses one that `changes` rename. The controller updates their names.
[[nodiscard]] contract::Result<void> add_dependents(const NodeLog& log,
                                                    std::vector<metadata::TopicChange>& changes);

/// Fails with 2BP01, without naming the dependent, if the user may not describe a member of the
/// namespace that `change` removes, a user of the type that it changes, or a view or function that
/// cannot follow its rename.
[[nodiscard]] contract::Result<void> check_hidden_dependents(const NodeLog& log,
                                                             const node::TopicView& topic,
                                                             const metadata::TopicChange& change);

}  // namespace dlog::supervisor
