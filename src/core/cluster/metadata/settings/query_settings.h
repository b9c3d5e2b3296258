/// Checks of changes to a topic's live query, and to the columns that its rule reads.
#pragma once

#include <string>

#include "metadata/authors.h"
#include "metadata/state.h"
#include "metadata/topic_spec.h"

namespace dlog::metadata {

/// Returns an error message if `author` may not change the topic's live query to that in `next`.
[[nodiscard]] std::string fault_of_replaced_query(const Author& author,
                                                  const schema::Descriptor& present,
                                                  const schema::Descriptor& next);

/// Returns an error message if `next` keeps the topic's rule, but not a column that it reads.
[[nodiscard]] std::string fault_of_rule_columns(TopicSpec present, TopicSpec next);

}  // namespace dlog::metadata
