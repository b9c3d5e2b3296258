/// The fingerprint of a live query's plan (`live::Progress::shape`).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "streaming/live_plan.h"

namespace dlog::duck {

/// Changes whenever the result may differ for the same records, but not with the names of tables
/// and columns. `topics` are all that the plan names, and `sql` has its query and inlined views.
[[nodiscard]] std::int64_t plan_shape(const LivePlan& plan, std::vector<contract::TopicPtr> topics,
                                      const std::string& sql);

/// See `schema::LiveInput::view_hash`.
[[nodiscard]] std::string view_hash_of(const contract::Topic& topic);

}  // namespace dlog::duck
