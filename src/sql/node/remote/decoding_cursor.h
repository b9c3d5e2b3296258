/// Decodes the records of a cursor, so that everything above the log reads JSON.
#pragma once

#include <functional>
#include <memory>

#include "contract/log.h"
#include "serde/decoding/topic_schemas.h"

namespace dlog::remote {

/// Returns a topic's schemas with every acknowledged change of the registry.
using FindCurrentSchemas = std::function<contract::Result<decoding::TopicSchemasPtr>()>;

/// False if the topic's records are always read as they are stored.
[[nodiscard]] bool may_need_decoding(const contract::Topic& topic);

/// A record whose schema id is not in `Topic::subjects` is an invalid record only if the registry
/// confirms that. Otherwise the cursor fails: with `contract::outdated_definition` if the subject
/// has gained that version, and else with the registry's error.
[[nodiscard]] std::unique_ptr<contract::Cursor> decode_records(
    std::unique_ptr<contract::Cursor> stored, const contract::Scan& scan,
    FindCurrentSchemas find_current);

}  // namespace dlog::remote
