/// HTTP authentication: verifies passwords and tokens, and provides the routes that set and remove
/// the console's cookie.
#pragma once

#include <expected>
#include <string>

#include "access/principal.h"
#include "base/time.h"
#include "guard/acceptor.h"
#include "guard/core_guard.h"
#include "http/response.h"
#include "port/task.h"
#include "web/authorization.h"
#include "web/route.h"

namespace dlog::web {

struct Authenticated {
    access::Caller caller;
    Instant ends = kNever;
};

/// On failure, the error is the response to send to the client.
[[nodiscard]] port::Task<std::expected<Authenticated, http::Response>> sign_in(
    guard::CoreGuard* guard, const guard::AcceptedClient* client, Credentials credentials);

/// Returns 401 with the authentication schemes that this connection allows (RFC 9110 §11.6.1), or
/// 403 if there are none.
[[nodiscard]] http::Response ask_who(guard::CoreGuard& guard, const guard::AcceptedClient& client,
                                     std::string sentence);
/// Rewrites a 401 response so that the console's page handles it and the browser shows no password
/// dialog.
[[nodiscard]] http::Response suppress_auth_dialog(http::Response response);
/// Whether the browser uses HTTPS, which a proxy on the node's machine may terminate.
[[nodiscard]] bool uses_https(const http::RequestHead& head, const guard::AcceptedClient& client);
/// Adds a header for a cookie that scripts and other sites cannot use.
void set_cookie(http::Response& response, const std::string& name, std::string_view value,
                Duration lifetime, bool is_https);
/// Returns the response with the session cookie. `state` has the password that was checked.
[[nodiscard]] http::Response start_session(const node::Core& core, const metadata::State& state,
                                           const Authenticated& user, bool is_https);
/// Adds a header that removes the cookie from the browser.
void remove_cookie(const node::Core& core, http::Response& response);

/// `POST /v1/sign-in` takes {"user": …, "password": …} or {"token": …}, and sets the cookie.
[[nodiscard]] Route sign_in_route(guard::CoreGuard& guard);
/// `DELETE /v1/sign-in` revokes all of the user's cookies, on all nodes.
[[nodiscard]] Route sign_out_route(guard::CoreGuard& guard);

}  // namespace dlog::web
