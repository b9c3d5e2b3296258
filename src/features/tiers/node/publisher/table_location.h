/// Locates the Iceberg table of a tiered topic. These functions work on every node.
#pragma once

#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "base/buffer.h"
#include "node/core.h"
#include "objects/store.h"
#include "port/task.h"
#include "tiers/node/coordinator/segment_lists.h"
#include "tiers/node/publisher/context.h"
#include "tiers/publication/history.h"

namespace dlog::publisher {

/// The prefix of the table's objects in the node's store.
[[nodiscard]] std::string prefix_of(const node::Core& core, TopicId topic);
/// The URL by which Iceberg's readers know the table. The node must have a store.
[[nodiscard]] std::string location_of(const node::Core& core, TopicId topic);

/// The error for an object of a table that is "missing" or "corrupt".
[[nodiscard]] std::string damage_text(const objects::Store& store, const std::string& name,
                                      const char* damage);
/// Reads one of the table's objects. Fails unless it has the hash in `reference`.
[[nodiscard]] port::Task<Result<Buffer>> read_verified(node::Core* core, TopicId topic,
                                                       publication::Reference reference);

/// Returns the REST catalog's response for the committed table, or nullopt if there is none yet.
[[nodiscard]] port::Task<Result<std::optional<std::string>>> load_table(node::Core* core,
                                                                        TopicId topic);

/// Converts the failure of a call to the store.
template <class T>
[[nodiscard]] Result<T> from_store(objects::Result<T> result) {
    if (!result) return std::unexpected(tiercoordinator::text_of(result.error()));
    if constexpr (std::is_void_v<T>) {
        return {};
    } else {
        return *std::move(result);
    }
}

}  // namespace dlog::publisher
