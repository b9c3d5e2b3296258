/// The JSON that requests, responses and records share. Only .cc files should include it.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "registry/confluent/records.h"
#include "registry/confluent/schema.h"

namespace dlog::confluent {

using Json = nlohmann::json;

/// Fails if `text` is invalid or deeply nested.
[[nodiscard]] Result<Json> parse_json(std::string_view text);
[[nodiscard]] Result<Json> parse_object(std::string_view text);
[[nodiscard]] std::string to_text(const Json& json);

// These return nothing for a member that is absent or null, and fail if it has another type.
[[nodiscard]] Result<std::optional<std::string>> string_member(const Json& object,
                                                               const char* name);
[[nodiscard]] Result<std::optional<std::int32_t>> integer_member(const Json& object,
                                                                 const char* name);
[[nodiscard]] Result<std::optional<bool>> bool_member(const Json& object, const char* name);

/// Reads the members `schema`, `schemaType`, `references`, `metadata`, `ruleSet` and `guid`.
[[nodiscard]] Result<Schema> read_schema(const Json& object);
/// The inverse of `read_schema`.
[[nodiscard]] Json schema_json(const Schema& schema);

/// `level_member` is `compatibility` in requests, and `compatibilityLevel` elsewhere.
[[nodiscard]] Result<Config> read_config(const Json& object, const char* level_member);
[[nodiscard]] Json config_json(const Config& config, const char* level_member);

}  // namespace dlog::confluent
