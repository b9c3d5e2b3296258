/// Frames unary gRPC calls as HTTP/2 requests and responses (gRPC's PROTOCOL-HTTP2.md). No I/O.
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

/// Each message is prefixed with a compression flag and a length.
inline constexpr std::size_t kGrpcPrefixBytes = 5;

[[nodiscard]] bool is_grpc(const RequestHead& head);

/// Returns the size of the first message including its prefix. `body` must contain the prefix.
[[nodiscard]] std::uint64_t grpc_size(std::string_view body);

struct GrpcMessage {
    bool is_compressed = false;
    std::string_view bytes;
};

/// Returns nullopt unless the body is exactly one message.
[[nodiscard]] std::optional<GrpcMessage> grpc_message(std::string_view body);

/// The parts of an HTTP/2 response. Field names are lowercase.
struct Frames {
    using Fields = std::vector<std::pair<std::string, std::string>>;
    Fields headers;
    std::string body = {};
    Fields trailers = {};
};

/// The body of a 200 response becomes the gRPC message. Any other status is mapped to the
/// equivalent gRPC status, with the body as the error message.
[[nodiscard]] Frames grpc_frames(Response response);

}  // namespace dlog::http
