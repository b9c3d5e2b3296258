/// Answers HTTP on connections that somebody else has accepted.
#pragma once

#include <cstddef>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "base/time.h"
#include "http/incoming.h"
#include "http/request_head.h"
#include "http/response.h"
#include "port/net.h"
#include "port/ports.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::http {

struct Request {
    RequestHead head;
    std::string body;
    std::string peer;
    /// Raised if the client goes away before it has its whole answer.
    std::shared_ptr<port::StopSignal> gone = {};
};

/// Answers the requests of one connection, one after the other.
class Handler {
  public:
    virtual ~Handler() = default;
    /// Asked once a request's head is there, before its body comes. Returns the answer to a refused
    /// request, and nothing if it is accepted.
    [[nodiscard]] virtual port::Task<std::optional<Response>> refuse(const RequestHead* /*head*/) {
        co_return std::nullopt;
    }
    /// HEAD is asked as GET; the body is left out then.
    [[nodiscard]] virtual port::Task<Response> answer(Request request) = 0;
    /// How large the body of a request may be; 0 for paths that take none.
    [[nodiscard]] virtual std::size_t body_bytes_max(const RequestHead& /*head*/) const {
        return 0;
    }
    /// Whether the client may speak HTTP/2, which it has to begin with (RFC 9113 §3.3).
    [[nodiscard]] virtual bool speaks_http2() const { return false; }
    /// Returns a handler for one request of HTTP/2. This one outlives it.
    [[nodiscard]] virtual std::unique_ptr<Handler> for_stream() { return nullptr; }
};

/// Belongs to one core. A request's head has to be there kTimeout after its first byte, or after
/// the connection came, and its body kTimeout later; a connection that is kept open may rest for
/// kIdleMost. At most kConnectionsMax are open: beyond that, the address that has the most loses
/// one.
class Server {
  public:
    static constexpr std::size_t kHeadBytesMax = 16 << 10;
    static constexpr std::size_t kConnectionsMax = 1024;
    static constexpr Duration kTimeout = seconds(10);
    static constexpr Duration kIdleMost = seconds(60);

    explicit Server(const port::Ports& ports) : ports_(ports) {}
    Server(const Server&) = delete;
    Server& operator=(const Server&) = delete;

    /// Serves the connection until it ends, and returns at once.
    void serve(port::ConnectionPtr connection, std::unique_ptr<Handler> handler);
    /// Ends all connections soon, and takes no more.
    void close();
    /// After `close`: returns when nothing is under way any more.
    [[nodiscard]] port::Task<void> drain();

  private:
    struct Client {
        port::ConnectionPtr connection;
        std::unique_ptr<Handler> handler;
        Incoming* incoming = nullptr;
    };
    /// Returns false if no other address has more connections than its share.
    [[nodiscard]] bool make_room_for(const std::string& host);
    void forget(port::Connection* connection);
    /// `hold` comes first so that it is dropped last.
    port::Task<void> serve_all(port::Gate::Hold hold, Client client);
    /// Waits for the first bytes, if the client may speak HTTP/2.
    [[nodiscard]] port::Task<bool> begins_http2(Client* client);
    /// Returns false when the connection is of no further use.
    [[nodiscard]] port::Task<bool> serve_one(Client* client);
    /// Waits for the first byte of the next request.
    [[nodiscard]] port::Task<bool> await_request(Client* client);
    [[nodiscard]] port::Task<std::expected<RequestHead, StatusCode>> read_head(Client* client);
    [[nodiscard]] port::Task<std::expected<std::string, StatusCode>> read_body(
        Client* client, const RequestHead* head);

    const port::Ports& ports_;
    port::Gate gate_;
    std::set<port::Connection*> connections_;
    /// The same connections, by their peers' addresses. No set is empty.
    std::map<std::string, std::set<port::Connection*>> by_host_;
};

}  // namespace dlog::http
