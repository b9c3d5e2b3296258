/// An answer by HTTP/1.1, whole or as a stream.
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

/// The body of an answer that is too large for memory, or not known yet.
class BodySource {
  public:
    virtual ~BodySource() = default;
    /// The next piece; nothing at the end. An empty piece breaks the answer off: the client sees
    /// that it is not whole.
    [[nodiscard]] virtual port::Task<std::optional<Buffer>> next() = 0;
};

struct Response {
    int status = 200;
    std::string content_type = "text/plain; charset=utf-8";
    std::vector<std::pair<std::string, std::string>> headers = {};
    std::string body = {};
    /// Follows `body`, if set.
    std::unique_ptr<BodySource> stream = {};
};

[[nodiscard]] std::string_view reason_of(int status);
/// With this status, and the sentence as the body.
[[nodiscard]] Response say(int status, std::string sentence);
/// With this status, and its reason as the body.
[[nodiscard]] Response refusal(int status);
/// Like `say`, and tells the client to ask again after `wait`.
[[nodiscard]] Response come_later(int status, std::string sentence, Duration wait);
/// The methods that a path has, for who asked with another: "GET, HEAD".
[[nodiscard]] Response method_not_allowed(std::string allowed);

/// How an answer's end is told.
enum class Framing : std::uint8_t { kLength, kChunks, kClose };

/// The first line and all header fields, with the empty line.
[[nodiscard]] std::string render_head(const Response& response, Framing framing, bool keeps_alive);
/// A piece of a body as a chunk; the last chunk for an empty one.
[[nodiscard]] std::string render_chunk(std::string_view piece);
/// The line before the bytes of a chunk. An empty line follows them.
[[nodiscard]] std::string render_chunk_size(std::size_t size);

}  // namespace dlog::http
