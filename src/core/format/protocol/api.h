/// The table of Kafka APIs, and the header versions of their requests and responses.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "protocol/api_info.h"
#include "protocol/messages/api_key.h"

namespace dlog::protocol {

/// All APIs, sorted by key. `messages/api_table.h` has the same table as the constant `kApis`.
[[nodiscard]] std::span<const ApiInfo> all_apis();
/// Returns null for an unknown API key. Removed APIs are still found.
[[nodiscard]] const ApiInfo* find_api(std::int16_t key);
[[nodiscard]] const ApiInfo& api_info(ApiKey key);
/// Returns a name such as "Fetch", or "Unknown" for an unknown API key.
[[nodiscard]] std::string_view api_name(ApiKey key);

/// Also defined for unsupported versions, so that the header can be parsed before the request is
/// rejected.
[[nodiscard]] std::int16_t request_header_version(ApiKey key, std::int16_t version);
/// Always 0 for ApiVersions, because the client must parse that response before it knows the
/// broker's versions (KIP-511).
[[nodiscard]] std::int16_t response_header_version(ApiKey key, std::int16_t version);

}  // namespace dlog::protocol
