/// The console's session cookie. It names the user and is signed with the cluster's secret, so
/// every node accepts it and none has to store it. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "access/principal.h"
#include "base/time.h"
#include "metadata/state.h"

namespace dlog::web {

/// Browsers send a cookie to all ports of a host, so each cluster uses its own cookie name.
[[nodiscard]] std::string cookie_name(const metadata::State& state);

/// Returns the value of the named cookie in a `Cookie` header (RFC 6265 §4.2.1).
[[nodiscard]] std::optional<std::string_view> find_cookie(std::string_view header,
                                                          std::string_view name);

/// Returns the cookie's value, which is valid until `end`, a sign-out or a change of password.
/// Returns nothing if the cluster has no secret yet, or if the value is too large for browsers.
[[nodiscard]] std::optional<std::string> make_cookie(const metadata::State& state,
                                                     access::Caller caller, Timestamp end);

/// Returns the user, without a host, or nothing if the value is forged or no longer valid.
[[nodiscard]] std::optional<access::Caller> read_cookie(const metadata::State& state,
                                                        std::string_view value, Timestamp now);

}  // namespace dlog::web
