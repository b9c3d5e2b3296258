/// Decodes request bodies and encodes responses.
#pragma once

#include <utility>

#include "base/time.h"
#include "kafka/audit_events.h"
#include "kafka/client_throttle.h"
#include "kafka/compute_pool.h"
#include "kafka/request.h"
#include "port/task.h"
#include "protocol/frame.h"
#include "protocol/reader.h"
#include "protocol/writer.h"

namespace dlog::kafka {

/// The maximum memory of one decoded request.
inline constexpr std::size_t kDecodedBytesMax = std::size_t{64} << 20;

/// Returns the maximum number of array elements in a request. It grows with the cluster, so that a
/// request can always name all partitions.
[[nodiscard]] std::size_t request_elements_max(const Request& request);

template <class Message>
[[nodiscard]] protocol::Result<Message> decode_request(const Request& request) {
    protocol::Reader reader(request.body, kDecodedBytesMax);
    reader.limit_elements(request_elements_max(request));
    return protocol::decode_body<Message>(reader, request.version);
}

/// These return a response that closes the connection and logs the error.
[[nodiscard]] Response undecodable(const Request& request, const protocol::Error& error);
[[nodiscard]] Response unencodable(const Request& request, const protocol::Error& error);

/// May run on any thread.
template <class Message>
[[nodiscard]] Response encode_response(const Request& request, const Message& message) {
    protocol::Writer writer;
    const auto encoded =
        protocol::encode_response_frame(writer, request.version, request.correlation_id, message);
    if (!encoded) return unencodable(request, encoded.error());
    Response response;
    response.parts.emplace_back(writer.take());
    return response;
}

/// Sets the throttle time, if the message has that field, and records the outcome for the audit
/// log.
template <class Message>
void complete_response(const Request& request, Message& message) {
    if constexpr (requires { message.throttle_time_ms; }) {
        message.throttle_time_ms = throttle_ms(request);
    }
    if (request.trail != nullptr) request.trail->outcome = first_error_of(message);
}

template <class Message>
[[nodiscard]] Response respond(const Request& request, Message& message) {
    complete_response(request, message);
    return encode_response(request, message);
}

/// Like `respond`, for a message that lists all settings of `count` resources. If there are many,
/// the message is encoded and freed in the compute pool.
template <class Message>
[[nodiscard]] port::Task<Response> respond_with_settings(const Request* request, Message message,
                                                         std::size_t count) {
    constexpr std::size_t kOnLoopMax = 256;
    if (count <= kOnLoopMax) co_return respond(*request, message);
    complete_response(*request, message);
    Response response;
    co_await offload_for(*request->core, *request->caller)(
        [&] { response = encode_response(*request, std::exchange(message, {})); });
    co_return response;
}

/// Rejects the whole request. The response type must have a top-level error code.
template <class Message>
[[nodiscard]] Response reject_all(const Request& request, protocol::ErrorCode code) {
    Message message;
    message.error_code = code;
    return respond(request, message);
}

/// The upper limit for `timeout_ms` in requests about proofs and encryption keys.
inline constexpr Duration kRequestTimeoutMax = seconds(60);

}  // namespace dlog::kafka
