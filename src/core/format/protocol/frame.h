/// Encodes and decodes whole frames: a length prefix, a header and a message.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <type_traits>

#include "base/bytes.h"
#include "protocol/api.h"
#include "protocol/messages/header.h"
#include "protocol/reader.h"
#include "protocol/types.h"
#include "protocol/writer.h"

namespace dlog::protocol {

/// The first eight bytes of a request, which are the same for every API and version.
struct RequestStart {
    std::int16_t api_key = 0;
    std::int16_t api_version = 0;
    std::int32_t correlation_id = 0;

    bool operator==(const RequestStart&) const = default;
};

/// `frame` excludes the length prefix.
[[nodiscard]] Result<RequestStart> read_request_start(ByteView frame);

/// Decodes the header version that the API key and version imply. Fails with kUnsupportedVersion
/// for an unknown API, but accepts an unsupported request version.
[[nodiscard]] Result<RequestHeader> decode_request_header(Reader& reader);
[[nodiscard]] Result<ResponseHeader> decode_response_header(Reader& reader, ApiKey key,
                                                            std::int16_t version);

void encode_request_header(Writer& writer, ApiKey key, std::int16_t version,
                           std::int32_t correlation_id,
                           const std::optional<std::string>& client_id);
void encode_response_header(Writer& writer, ApiKey key, std::int16_t version,
                            std::int32_t correlation_id);

/// Appends a whole frame, including its length prefix.
template <class Request>
[[nodiscard]] Result<void> encode_request_frame(Writer& writer, std::int16_t version,
                                                std::int32_t correlation_id,
                                                const std::optional<std::string>& client_id,
                                                const Request& request) {
    const std::size_t begin = writer.begin_frame();
    encode_request_header(writer, Request::kKey, version, correlation_id, client_id);
    static_cast<void>(request.encode(writer, version));
    writer.end_frame(begin);
    return writer.finish();
}
template <class Response>
[[nodiscard]] Result<void> encode_response_frame(Writer& writer, std::int16_t version,
                                                 std::int32_t correlation_id,
                                                 const Response& response) {
    const std::size_t begin = writer.begin_frame();
    encode_response_header(writer, Response::kKey, version, correlation_id);
    static_cast<void>(response.encode(writer, version));
    writer.end_frame(begin);
    return writer.finish();
}

/// Decodes the message after the header. Trailing bytes are ignored, as in Kafka's brokers and
/// clients; call `reader.finish()` to reject them.
template <class Message>
[[nodiscard]] Result<Message> decode_body(Reader& reader, std::int16_t version) {
    return Message::decode(reader, version);
}

}  // namespace dlog::protocol
