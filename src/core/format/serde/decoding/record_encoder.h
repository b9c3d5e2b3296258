/// The inverse of `RecordDecoder`: frames a key or value with the latest version of its subject,
/// which must exist. An error names the subject and the field, and has no final period.
#pragma once

#include <string>
#include <string_view>

#include "serde/codec.h"
#include "serde/decoding/topic_schemas.h"

namespace dlog::decoding {

/// `text` has the form of `DecodedRecord::key`.
[[nodiscard]] serde::Result<std::string> encode_key(const TopicSchemas& schemas,
                                                    std::string_view text);
/// For `message`, see `serde::Codec`.
[[nodiscard]] serde::Result<std::string> encode_value(const TopicSchemas& schemas,
                                                      std::string_view json,
                                                      std::string_view message = {});

}  // namespace dlog::decoding
