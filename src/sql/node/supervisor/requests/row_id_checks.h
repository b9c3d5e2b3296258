/// Keeps SQL from giving row ids to a table that is in use as a log. Only the node sees all of its
/// readers and writers (docs/decisions/0066-row-ids-and-writes-in-with.md).
#pragma once

#include <span>
#include <string>

#include "client/admin/admin.h"
#include "contract/error.h"
#include "node/core.h"
#include "port/task.h"
#include "supervisor/internal_client.h"

namespace dlog::supervisor {

/// Whether the changes give row ids to the topic.
[[nodiscard]] bool adds_row_ids(const node::Core& core, const std::string& topic,
                                std::span<const client::SettingChange> changes);

/// Fails with 55006 if a live query, a pipeline or a consumer group uses the topic. The error does
/// not name it, because the user may not be allowed to describe it. `client` must be a super user.
[[nodiscard]] port::Task<contract::Result<void>> check_unused_as_log(InternalClient* client,
                                                                     std::string topic);

}  // namespace dlog::supervisor
