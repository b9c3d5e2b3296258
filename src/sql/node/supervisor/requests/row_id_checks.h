/// Checks on the changes after which the records of a topic replace each other. Only the node sees
/// all live queries, because a session sees only the topics that its user may describe.
#pragma once

#include <span>
#include <string_view>

#include "client/admin/admin.h"
#include "contract/error.h"
#include "node/core.h"

namespace dlog::supervisor {

/// Whether this setting only prepares a table without a PRIMARY KEY for its first UPDATE or DELETE.
/// That needs no more than the privilege to write.
[[nodiscard]] bool only_gives_row_ids(const node::TopicView& topic, std::string_view setting,
                                      std::string_view value);

/// Fails with 55006 if the changes give the topic row ids or a PRIMARY KEY, and a live query could
/// not follow that. It does not name the query.
[[nodiscard]] contract::Result<void> check_live_queries(
    const node::Core& core, const node::TopicView& topic,
    std::span<const client::SettingChange> changes);

}  // namespace dlog::supervisor
