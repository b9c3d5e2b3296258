/// One connection to the HTTP port.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "access/principal.h"
#include "base/time.h"
#include "crypto/digest/hash.h"
#include "guard/acceptor.h"
#include "guard/memory_budget.h"
#include "http/server.h"
#include "port/task.h"
#include "web/route.h"

namespace dlog::web {

class Gateway;

/// Finds the route of each request, and authenticates the caller before the body is read.
class ConnectionHandler final : public http::Handler {
  public:
    /// `accepted_client` no longer holds its connection. `peer` is that connection's remote
    /// address.
    ConnectionHandler(Gateway& gateway, std::string peer, guard::AcceptedClient accepted_client);
    ConnectionHandler(const ConnectionHandler&) = delete;
    ConnectionHandler& operator=(const ConnectionHandler&) = delete;
    ~ConnectionHandler() override;

    [[nodiscard]] port::Task<std::optional<http::Response>> reject(
        const http::RequestHead* head) override;
    [[nodiscard]] port::Task<http::Response> answer(http::Request request) override;
    [[nodiscard]] std::size_t body_bytes_max(const http::RequestHead& head) const override;
    [[nodiscard]] bool speaks_http2() const override;
    [[nodiscard]] std::unique_ptr<http::Handler> for_stream() override;

  private:
    /// The state that the requests of a connection share.
    struct Shared {
        const std::string peer;
        guard::AcceptedClient client;
        bool is_counted = false;
        /// The last authenticated user, cached so that not every request needs a password check.
        access::Caller known = {};
        /// A hash of the Authorization header that authenticated `known`.
        digest::Bytes known_by = {};
        Instant known_until = {};
    };

    ConnectionHandler(Gateway& gateway, std::shared_ptr<Shared> shared)
        : gateway_(gateway), shared_(std::move(shared)) {}

    [[nodiscard]] std::optional<http::Response> find_route(const http::RequestHead& head);
    /// Admits and authenticates a request for a protected route. Returns the rejection, if any.
    [[nodiscard]] port::Task<std::optional<http::Response>> admit(const http::RequestHead* head);
    /// Tries to authenticate the client on a route that does not require authentication.
    [[nodiscard]] port::Task<std::optional<http::Response>> greet(const http::RequestHead* head);
    /// Waits briefly for the node to start serving. Returns false on timeout.
    [[nodiscard]] port::Task<bool> await_service();
    /// Counts the connection against the connection limits, on its first request for a protected
    /// route.
    [[nodiscard]] std::optional<http::Response> count_in();
    /// Reserves memory for the request body, waiting if necessary, until the request is handled.
    [[nodiscard]] port::Task<void> make_room(const http::RequestHead* head);
    [[nodiscard]] port::Task<std::optional<http::Response>> identify(const http::RequestHead* head);
    [[nodiscard]] port::Task<std::optional<http::Response>> take_header(std::string authorization);
    [[nodiscard]] std::optional<http::Response> take_cookie(std::string_view value);

    Gateway& gateway_;
    const std::shared_ptr<Shared> shared_;
    const Route* route_ = nullptr;  ///< the route of the current request
    access::Caller caller_;         ///< the caller of the current request
    /// Whether the caller was authenticated on a route that does not require it.
    bool is_user_ = false;
    guard::MemoryBudget::Hold body_;
};

}  // namespace dlog::web
