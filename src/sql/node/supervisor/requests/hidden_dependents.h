/// The engine keeps views and column types in step with DDL, but sees only the topics that its user
/// may describe. The node rejects the changes that would leave another topic behind.
#pragma once

#include "contract/error.h"
#include "metadata/catalog/changes.h"
#include "node/metadata_snapshot.h"
#include "supervisor/requests/node_log.h"

namespace dlog::supervisor {

/// Fails with 2BP01, without naming the dependent, if the user may not describe a member of the
/// namespace that `change` removes, a user of the type that it changes, or a view or function that
/// refers to the table, column or function that it renames.
[[nodiscard]] contract::Result<void> check_hidden_dependents(const NodeLog& log,
                                                             const node::TopicView& topic,
                                                             const metadata::TopicChange& change);

}  // namespace dlog::supervisor
