/// Per-API properties from the schema files.
#pragma once

#include <cstdint>
#include <string_view>

#include "protocol/messages/api_key.h"

namespace dlog::protocol {

struct ApiInfo {
    ApiKey key{};
    std::string_view name;
    std::int16_t lowest_version = 0;
    std::int16_t highest_version = -1;
    /// 32767 when no version is flexible.
    std::int16_t first_flexible_version = 0;
    /// Kafka serves the highest version only if unstable.api.versions.enable is set.
    bool is_highest_unstable = false;

    /// True if Kafka 4 removed all versions of the API, and only its key remains.
    [[nodiscard]] constexpr bool is_removed() const { return highest_version < lowest_version; }
    [[nodiscard]] constexpr std::int16_t highest_stable_version() const {
        return static_cast<std::int16_t>(highest_version - (is_highest_unstable ? 1 : 0));
    }
};

}  // namespace dlog::protocol
