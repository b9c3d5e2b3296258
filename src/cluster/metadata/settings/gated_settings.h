/// Topic settings unknown to older versions. They are rejected until the feature level is raised.
///
/// An older node would store such a setting but ignore it: it would accept rows that violate a
/// constraint, and not update a live view. As the controller it would reject every later change to
/// the topic's other settings.
#pragma once

#include <string>

#include "metadata/authors.h"
#include "metadata/state.h"

namespace dlog::metadata {

/// Returns an error message if a topic setting needs a higher feature level, else an empty string.
/// Only settings that `next` adds are checked, because earlier versions stored some without this
/// check.
[[nodiscard]] std::string fault_of_new_settings(const State& state, const ConfigMap& present,
                                                const ConfigMap& next);

/// Returns an error message if `author` may not change the topic's live query to that in `next`.
[[nodiscard]] std::string fault_of_replaced_query(const State& state, const Author& author,
                                                  const ConfigMap& present, const ConfigMap& next);

/// Returns an error message if `next` keeps the topic's rule, but not a column that it reads.
[[nodiscard]] std::string fault_of_rule_columns(const ConfigMap& present, const ConfigMap& next);

}  // namespace dlog::metadata
