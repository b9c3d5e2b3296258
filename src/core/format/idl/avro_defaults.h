/// Converts the defaults of Avro fields to the JSON that the decoders output.
#pragma once

#include <cstddef>
#include <map>
#include <utility>

#include "base/json_tree.h"
#include "serde/table.h"

namespace dlog::idl {

/// The `default` attributes, by record and field position.
using AvroDefaults = std::map<std::pair<serde::TypeId, std::size_t>, const JsonValue*>;

/// Sets `default_json`. A default that does not fit its type is ignored rather than rejected,
/// because Confluent's registry accepts such schemas. Fails if the defaults expand too much.
[[nodiscard]] serde::Result<void> convert_defaults(const AvroDefaults& defaults,
                                                   serde::Table& table);

}  // namespace dlog::idl
