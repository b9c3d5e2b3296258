/// Encodes JSON in the form that the decoders output.
#pragma once

#include <string>

#include "base/json_tree.h"
#include "serde/table.h"

namespace dlog::serde {

/// Appends the payload, also if it fails. For Avro, `root` has no indexes.
[[nodiscard]] Result<void> encode_payload(const Table& table, const MessagePath& root,
                                          const JsonValue& json, std::string& payload);

}  // namespace dlog::serde
