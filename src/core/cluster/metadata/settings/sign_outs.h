/// The time at which each user last signed out of the console, which revokes the user's earlier
/// cookies. Like the backup history, it is stored as settings of a node that does not exist.
#pragma once

#include <string_view>
#include <vector>

#include "base/time.h"
#include "metadata/controller.h"

namespace dlog::metadata {

/// Setting this on the `ConfigResource::kCaller` with a user's name signs that user out.
inline constexpr std::string_view kSignOutSetting = "sign.out";
inline constexpr Duration kCookieLifetimeMax = seconds(12 * 3'600);

/// Increases with each sign-out. Returns 0 once all cookies that it has revoked have expired.
[[nodiscard]] std::int64_t last_sign_out_ms(const State& state, std::string_view user);

/// Appends the record of a sign-out, and those that remove expired ones.
void sign_out(const State& state, std::string_view user, Timestamp now,
              std::vector<Record>& records);

}  // namespace dlog::metadata
