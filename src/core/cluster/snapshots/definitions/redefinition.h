/// Changes the definition of one topic outside of SQL.
#pragma once

#include <functional>

#include "metadata/catalog/changes.h"
#include "node/core.h"
#include "port/task.h"

namespace dlog::definitions {

/// Runs after the barrier. A rejection discards the change.
using Precondition = std::function<port::Task<metadata::Rejection>()>;

/// Commits like DDL without rows (supervisor/commits/ddl.h), so that the timestamp is above every
/// snapshot that has been read under the old definition.
[[nodiscard]] port::Task<metadata::Rejection> commit_redefinition(node::Core* core,
                                                                  metadata::TopicChange change,
                                                                  metadata::Author author,
                                                                  Precondition precondition = {});

}  // namespace dlog::definitions
