/// The SQL engine's access to the schema registry.
#pragma once

#include <string>

#include "contract/error.h"
#include "node/core.h"
#include "node/subjects/topic_subjects.h"
#include "port/task.h"
#include "serde/decoding/topic_schemas.h"
#include "supervisor/requests/node_log.h"
#include "wire/ipc/messages/log.h"

namespace dlog::supervisor {

/// Sets `has_subjects`, from the node's copy of the registry.
void describe_subjects(const node::Core& core, TopicId id, ipc::TopicList::TopicData& topic);

/// Whether the first topic can have subjects, and the node has not loaded the registry yet.
[[nodiscard]] bool lacks_registry(const node::Core& core, const ipc::TopicList& topics);
/// Waits until the node has loaded the registry. An interrupt ends the wait.
[[nodiscard]] port::Task<contract::Result<void>> await_registry(NodeLog* log);

/// The response points into `schemas`.
[[nodiscard]] port::Task<contract::Result<ipc::SchemaList>> find_schemas(
    NodeLog* log, ipc::FindSchemas request, decoding::TopicSchemasPtr* schemas);

/// Fails if the topic's records could not be decoded under the new name.
[[nodiscard]] contract::Result<void> check_subjects_follow(const node::Core& core,
                                                           const node::TopicView& topic,
                                                           const std::string& new_name);

}  // namespace dlog::supervisor
