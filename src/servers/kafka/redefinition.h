/// Changes the definition of one topic outside of SQL.
#pragma once

#include "metadata/catalog/changes.h"
#include "node/core.h"
#include "port/task.h"

namespace dlog::kafka {

/// Commits like DDL without rows (supervisor/commits/ddl.h), so that the timestamp is above every
/// snapshot that has been read under the old definition.
[[nodiscard]] port::Task<metadata::Rejection> commit_redefinition(node::Core* core,
                                                                  metadata::TopicChange change,
                                                                  metadata::Author author);

}  // namespace dlog::kafka
