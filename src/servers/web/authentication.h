/// Signing in by HTTP: the check of a password or a token, and the routes that give and take the
/// console's cookie.
#pragma once

#include <expected>
#include <string>

#include "access/principal.h"
#include "base/time.h"
#include "guard/core_guard.h"
#include "guard/acceptor.h"
#include "http/response.h"
#include "port/task.h"
#include "web/authorization.h"
#include "web/route.h"

namespace dlog::web {

struct SignedIn {
    access::Caller caller;
    Instant ends = kNever;
};

/// The error is the answer to the client.
[[nodiscard]] port::Task<std::expected<SignedIn, http::Response>> sign_in(
    guard::CoreGuard* guard, const guard::AcceptedClient* client, Credentials credentials);

/// 401 with the ways to sign in that this connection allows (RFC 9110 §11.6.1), or 403 if there are
/// none.
[[nodiscard]] http::Response ask_who(guard::CoreGuard& guard, const guard::AcceptedClient& client,
                                     std::string sentence);
/// Changes a 401 so that a browser leaves it to the page, and does not ask for a password itself.
[[nodiscard]] http::Response leave_to_page(http::Response response);
/// Lets the answer remove the cookie from the browser.
void remove_cookie(const node::Core& core, http::Response& response);

/// `POST /v1/sign-in` takes {"user": …, "password": …} or {"token": …}, and answers with the
/// cookie.
[[nodiscard]] Route sign_in_route(guard::CoreGuard& guard);
/// `DELETE /v1/sign-in`.
[[nodiscard]] Route sign_out_route(guard::CoreGuard& guard);

}  // namespace dlog::web
