/// Decodes an HTTP/1.1 body with Content-Length or chunked encoding (RFC 9112 §6, §7.1).
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "http/request_head.h"

namespace dlog::http {

class BodyDecoder {
  public:
    /// `bytes_max` limits the size of the decoded body.
    BodyDecoder(const RequestHead& head, std::size_t bytes_max);

    /// Consumes input from the connection, and returns how many of its leading bytes belong to the
    /// body. Fails with 400 for a malformed chunk and 413 for a body that is too large.
    [[nodiscard]] std::expected<std::size_t, StatusCode> feed(std::string_view bytes);
    [[nodiscard]] bool is_done() const { return phase_ == Phase::kDone; }
    /// The part of the body received so far.
    [[nodiscard]] std::string& body() { return body_; }

  private:
    enum class Phase : std::uint8_t { kContent, kChunkLine, kChunk, kChunkEnd, kTrailer, kDone };
    [[nodiscard]] std::expected<void, StatusCode> take_line();
    [[nodiscard]] std::expected<void, StatusCode> begin_chunk();

    const std::size_t bytes_max_;
    Phase phase_;
    std::uint64_t missing_bytes_ = 0;  ///< Remaining in the body or the current chunk.
    std::string line_;
    std::size_t trailer_bytes_ = 0;
    std::string body_;
};

}  // namespace dlog::http
