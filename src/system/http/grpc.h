/// gRPC's calls with one message each way, as requests and answers of HTTP/2 (gRPC's
/// PROTOCOL-HTTP2.md). Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "http/request_head.h"
#include "http/response.h"

namespace dlog::http {

/// A flag and a length stand before each message.
inline constexpr std::size_t kGrpcPrefixBytes = 5;

[[nodiscard]] bool is_grpc(const RequestHead& head);

/// The size of the first message with its prefix. `body` has at least the prefix.
[[nodiscard]] std::uint64_t grpc_size(std::string_view body);

struct GrpcMessage {
    bool is_compressed = false;
    std::string_view bytes;
};

/// Returns nothing unless the body is exactly one message.
[[nodiscard]] std::optional<GrpcMessage> grpc_message(std::string_view body);

/// An answer as HTTP/2 sends it. Names are in lower case.
struct Frames {
    using Fields = std::vector<std::pair<std::string, std::string>>;
    Fields headers;
    std::string body = {};
    Fields trailers = {};
};

/// The body of a 200 becomes the message. Any other status becomes that of gRPC which means the
/// same, with the body as its text.
[[nodiscard]] Frames grpc_frames(Response response);

}  // namespace dlog::http
