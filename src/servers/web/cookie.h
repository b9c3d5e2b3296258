/// The cookie of a user who has signed in to the console. It names the user, and is signed with the
/// cluster's secret, so every node accepts it and none has to remember it. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "access/principal.h"
#include "base/time.h"
#include "metadata/state.h"

namespace dlog::web {

/// Browsers send a cookie to all ports of its host, so each cluster has a name of its own for it.
[[nodiscard]] std::string cookie_name(const metadata::State& state);

/// Returns the value of that cookie in a header `Cookie` (RFC 6265 §4.2.1).
[[nodiscard]] std::optional<std::string_view> find_cookie(std::string_view header,
                                                          std::string_view name);

/// Returns the cookie's value. It is good until `end`, and while the user's password stays the
/// same. Returns nothing if the cluster has no secret yet, or browsers would not keep so much.
[[nodiscard]] std::optional<std::string> make_cookie(const metadata::State& state,
                                                     access::Caller caller, Timestamp end);

/// Returns the user, without a host, or nothing if the value is forged or no longer good.
[[nodiscard]] std::optional<access::Caller> read_cookie(const metadata::State& state,
                                                        std::string_view value, Timestamp now);

}  // namespace dlog::web
