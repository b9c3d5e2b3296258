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
#include "digest/hash.h"
#include "guard/acceptor.h"
#include "guard/memory_budget.h"
#include "http/server.h"
#include "port/task.h"
#include "web/route.h"

namespace dlog::web {

class Gateway;

/// Finds the route of each request, and knows who asks before the body comes.
class ConnectionHandler final : public http::Handler {
  public:
    /// `accepted_client` without its connection, which comes from `peer`.
    ConnectionHandler(Gateway& gateway, std::string peer, guard::AcceptedClient accepted_client);
    ConnectionHandler(const ConnectionHandler&) = delete;
    ConnectionHandler& operator=(const ConnectionHandler&) = delete;
    ~ConnectionHandler() override;

    [[nodiscard]] port::Task<std::optional<http::Response>> refuse(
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
        /// The last user who signed in: not every request costs the check of a password.
        access::Caller known = {};
        digest::Bytes known_by = {};  ///< A hash of the header.
        Instant known_until = {};
    };

    ConnectionHandler(Gateway& gateway, std::shared_ptr<Shared> shared)
        : gateway_(gateway), shared_(std::move(shared)) {}

    [[nodiscard]] std::optional<http::Response> find_route(const http::RequestHead& head);
    /// Returns the refusal of a request for a route that is not open.
    [[nodiscard]] port::Task<std::optional<http::Response>> admit(const http::RequestHead* head);
    /// Finds out whether the client of an open route is a user.
    [[nodiscard]] port::Task<std::optional<http::Response>> greet(const http::RequestHead* head);
    /// Returns false if the node does not begin to serve soon.
    [[nodiscard]] port::Task<bool> await_service();
    /// Among the connections that are open, once it asks for more than what is open to everybody.
    [[nodiscard]] std::optional<http::Response> count_in();
    /// Waits until there is room for the body, and holds it until the request is answered.
    [[nodiscard]] port::Task<void> make_room(const http::RequestHead* head);
    [[nodiscard]] port::Task<std::optional<http::Response>> identify(const http::RequestHead* head);
    [[nodiscard]] port::Task<std::optional<http::Response>> take_header(std::string authorization);
    [[nodiscard]] std::optional<http::Response> take_cookie(std::string_view value);

    Gateway& gateway_;
    const std::shared_ptr<Shared> shared_;
    const Route* route_ = nullptr;  ///< of the request under way
    access::Caller caller_;         ///< of the request under way
    bool is_user_ = false;          ///< that caller, if its route is open
    guard::MemoryBudget::Hold body_;
};

}  // namespace dlog::web
