/// HTTP/1.1 responses, buffered or streamed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "base/time.h"
#include "port/task.h"

namespace dlog::http {

/// Produces a response body that is too large for memory or is generated incrementally.
class BodySource {
  public:
    virtual ~BodySource() = default;
    /// Returns the next piece, or nullopt at the end. An empty piece aborts the response, so that
    /// the client can detect that it is incomplete.
    [[nodiscard]] virtual port::Task<std::optional<Buffer>> next() = 0;
};

struct Response {
    int status = 200;
    std::string content_type = "text/plain; charset=utf-8";
    std::vector<std::pair<std::string, std::string>> headers = {};
    std::string body = {};
    /// If set, its content is sent after `body`.
    std::unique_ptr<BodySource> stream = {};
};

[[nodiscard]] std::string_view reason_of(int status);
/// Returns a plain-text response with `sentence` as its body.
[[nodiscard]] Response say(int status, std::string sentence);
/// Returns a response with the status's reason phrase as its body.
[[nodiscard]] Response rejection(int status);
/// Like `say`, but adds a Retry-After header for `wait`.
[[nodiscard]] Response retry_later(int status, std::string sentence, Duration wait);
/// Returns a 405 response. `allowed` lists the supported methods, such as "GET, HEAD".
[[nodiscard]] Response method_not_allowed(std::string allowed);

/// How the end of a response body is signalled.
enum class Framing : std::uint8_t { kLength, kChunks, kClose };

/// Renders the status line, the header fields and the terminating empty line.
[[nodiscard]] std::string render_head(const Response& response, Framing framing, bool keeps_alive);
/// Encodes `piece` as a chunk. An empty piece yields the terminating chunk.
[[nodiscard]] std::string render_chunk(std::string_view piece);
/// Renders the chunk-size line. The caller appends the chunk data and a CRLF.
[[nodiscard]] std::string render_chunk_size(std::size_t size);

}  // namespace dlog::http
