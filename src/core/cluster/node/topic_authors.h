/// The user that a change of topics records, and the settings that only super users may choose.
/// Kafka's requests and SQL share these rules.
#pragma once

#include "access/principal.h"
#include "metadata/authors.h"
#include "metadata/controller.h"

namespace dlog::node {

struct Core;

[[nodiscard]] metadata::Author author_of(const Core& core, const access::Caller& caller);

/// Makes the caller the owner of a new live view, function or trigger, and removes their empty
/// settings. Returns false if the settings name that owner, or the origin of a verified topic, and
/// the caller is not a super user. Those need both in order to copy a cluster. It also returns
/// false for a mirror's journal to which the caller may not write.
[[nodiscard]] bool authorize_settings(const Core& core, const access::Caller& caller,
                                      metadata::NewTopic& topic);

}  // namespace dlog::node
