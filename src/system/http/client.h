/// Sends requests to servers by HTTP/1.1, and keeps the connections for the next ones.
#pragma once

#include <cstddef>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "base/time.h"
#include "http/body_decoder.h"
#include "port/net.h"
#include "port/ports.h"
#include "port/task.h"

namespace dlog::http {

using Fields = std::vector<std::pair<std::string, std::string>>;

struct Reply {
    int status = 0;
    Fields headers;  ///< Names are in lower case.
    std::string body;

    /// The value of the first header of this name; empty if there is none.
    [[nodiscard]] std::string_view header(std::string_view name) const;
};

/// Reads one response from the bytes of a connection (RFC 9112 §6.3). Pure. Errors are sentences.
class ReplyReader {
  public:
    /// The response to HEAD has no body, whatever its headers say.
    ReplyReader(bool is_for_head, std::size_t body_bytes_max)
        : is_for_head_(is_for_head), body_bytes_max_(body_bytes_max) {}

    /// Takes the next bytes. No bytes mean that the server has closed the connection.
    [[nodiscard]] std::expected<void, std::string> feed(std::string_view bytes);
    [[nodiscard]] bool is_done() const { return is_done_; }
    /// True if the connection may carry another request.
    [[nodiscard]] bool keeps_alive() const { return keeps_alive_; }
    [[nodiscard]] Reply take();

  private:
    [[nodiscard]] std::expected<void, std::string> read_head(const std::string& head);
    [[nodiscard]] std::expected<void, std::string> feed_body(std::string_view bytes);

    const bool is_for_head_;
    const std::size_t body_bytes_max_;
    std::string unread_;
    std::size_t head_bytes_ = 0;  ///< with those of interim responses
    Reply reply_;
    std::optional<BodyDecoder> body_;  ///< Not set if the body ends with the connection.
    bool keeps_alive_ = false;
    bool is_done_ = false;
};

struct Call {
    port::Endpoint endpoint;
    std::string method;
    std::string target;  ///< The path and the query, encoded.
    Fields headers;      ///< With Host, without Content-Length.
    Buffer body;
    std::size_t reply_bytes_max = 0;
};

struct CallFailure {
    port::NetError error = port::NetError::kReset;
    std::string text;
};

/// Belongs to one core, and outlives its calls. Each call that is under way has its own connection.
class Client {
  public:
    static constexpr Duration kConnectMost = seconds(10);
    /// A call fails if no byte moves for so long.
    static constexpr Duration kSilenceMost = seconds(60);
    /// Servers close idle connections after 5 s or more.
    static constexpr Duration kIdleMost = seconds(4);

    /// Connects through `net`, which may encrypt; if it is null, through the Net of `ports`.
    Client(const port::Ports& ports, std::shared_ptr<port::Net> net)
        : ports_(ports), net_(std::move(net)) {}

    /// Sends the request once. After a failure the server may or may not have acted on it.
    [[nodiscard]] port::Task<std::expected<Reply, CallFailure>> send(Call call);

  private:
    struct Idle {
        port::Endpoint endpoint;
        port::ConnectionPtr connection;
        Instant since;
    };
    [[nodiscard]] port::Task<port::NetResult<port::ConnectionPtr>> connect(port::Endpoint endpoint);

    const port::Ports ports_;
    const std::shared_ptr<port::Net> net_;
    std::vector<Idle> idle_;
};

}  // namespace dlog::http
