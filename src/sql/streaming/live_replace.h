/// CREATE OR REPLACE of a materialized view or a continuous query.
///
/// It changes only the definition in the topic's settings. The topic keeps its id, its progress and
/// its consumers. A continuous query therefore goes on from the next record. A view's plan gets
/// another `shape`, so its next refresh replaces all rows at once. Whatever these two rules would
/// not keep correct is rejected.
#pragma once

#include <map>
#include <string>

#include "ddl/database.h"
#include "session/streamsession/live_session.h"
#include "streaming/live_plan.h"

namespace dlog::duck {

/// Returns the settings that define the plan's live query.
[[nodiscard]] std::map<std::string, std::string> live_settings(const LivePlan& plan);

/// `existing` is locked. `session` is used to plan its present query. Throws on error.
void replace_live_query(ddl::Database& database, LiveSession& session,
                        const contract::TopicPtr& existing, const LivePlan& plan);

}  // namespace dlog::duck
