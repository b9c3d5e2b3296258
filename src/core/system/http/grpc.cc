#include "http/grpc.h"

#include "base/ascii.h"
#include "base/assert.h"
#include "base/bytes.h"
#include "base/hex.h"
#include "base/trim.h"

namespace dlog::http {

namespace {

constexpr std::string_view kContentType = "application/grpc";
constexpr std::size_t kMessageBytesMax = 1 << 10;

std::string_view code_of(int status) {
    switch (status) {
        case 400:
            return "3";  // INVALID_ARGUMENT
        case 401:
            return "16";  // UNAUTHENTICATED
        case 403:
            return "7";  // PERMISSION_DENIED
        case 404:
        case 405:
        case 415:
            return "12";  // UNIMPLEMENTED
        case 413:
        case 431:
            return "8";  // RESOURCE_EXHAUSTED
        case 408:
        case 429:
        case 503:
            return "14";  // UNAVAILABLE, which clients retry
        default:
            return "13";  // INTERNAL
    }
}

std::string percent_encoded(std::string_view text) {
    std::string encoded;
    for (const std::uint8_t byte : as_bytes(text)) {
        if (byte >= 0x20 && byte < 0x7f && byte != '%') {
            encoded += static_cast<char>(byte);
        } else {
            encoded += '%' + upper_ascii(hex(byte, 2));
        }
    }
    return encoded;
}

}  // namespace

bool is_grpc(const RequestHead& head) {
    const std::string* const type = head.header("content-type");
    return type != nullptr && (*type == kContentType || *type == "application/grpc+proto");
}

std::uint64_t grpc_size(std::string_view body) {
    DLOG_ASSERT(body.size() >= kGrpcPrefixBytes, body.size());
    return kGrpcPrefixBytes + load_big_endian<std::uint32_t>(as_bytes(body).data() + 1);
}

std::optional<GrpcMessage> grpc_message(std::string_view body) {
    if (body.size() < kGrpcPrefixBytes || grpc_size(body) != body.size()) return std::nullopt;
    if (body[0] != 0 && body[0] != 1) return std::nullopt;
    return GrpcMessage{.is_compressed = body[0] == 1, .bytes = body.substr(kGrpcPrefixBytes)};
}

Frames grpc_frames(Response response) {
    Frames frames{.headers = {{":status", "200"},
                              {"content-type", std::string(kContentType)},
                              {"grpc-accept-encoding", "identity,gzip,zstd,snappy"}}};
    if (response.status == 200) {
        std::uint8_t prefix[kGrpcPrefixBytes] = {};
        store_big_endian(prefix + 1, static_cast<std::uint32_t>(response.body.size()));
        frames.body = std::string(as_text(prefix)) + response.body;
        frames.trailers = {{"grpc-status", "0"}};
        return frames;
    }
    // An error is a Trailers-Only response: the status is sent in the headers.
    const std::string_view text = std::string_view(response.body).substr(0, kMessageBytesMax);
    frames.headers.emplace_back("grpc-status", code_of(response.status));
    frames.headers.emplace_back("grpc-message", percent_encoded(trim(text, " \n")));
    for (const auto& [name, seconds] : response.headers) {
        if (name != "Retry-After") continue;
        frames.headers.emplace_back("grpc-retry-pushback-ms", seconds + "000");
    }
    return frames;
}

}  // namespace dlog::http
