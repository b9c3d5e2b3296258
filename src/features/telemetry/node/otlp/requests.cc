#include "telemetry/node/otlp/requests.h"

#include <string>
#include <string_view>

#include "base/ascii.h"
#include "base/result.h"
#include "base/trim.h"
#include "codec/compression.h"
#include "http/grpc.h"

namespace dlog::otlp {

using codec::Compression;
using telemetry::Format;

namespace {

constexpr std::string_view kProtobuf = "application/x-protobuf";
constexpr std::string_view kJson = "application/json";

std::string field_of(const http::RequestHead& head, std::string_view name) {
    const std::string* const value = head.header(name);
    return value == nullptr ? "" : lower_ascii(*value);
}

std::expected<Compression, http::Response> compression_of(std::string_view name) {
    if (name.empty() || name == "identity") return Compression::kNone;
    if (name == "x-snappy-framed") return Compression::kSnappy;
    if (const auto known = codec::compression_named(name)) return *known;
    return unexpected(http::say(415, "The compression must be gzip, zstd, snappy or lz4."));
}

std::expected<Format, http::Response> format_of(Protocol protocol, std::string_view content_type) {
    const std::string_view type = trim(content_type.substr(0, content_type.find(';')), " \t");
    if (protocol == Protocol::kOtlpHttp) {
        if (type == kProtobuf) return Format::kOtlp;
        if (type == kJson) return Format::kOtlpJson;
        return unexpected(
            http::say(415, "Content-Type must be application/x-protobuf or application/json."));
    }
    // See "Content-Type" in remote write 2.0. Version 1.0 senders omit `proto=`, and some omit the
    // header.
    if (type == kProtobuf || type.empty()) {
        if (content_type.contains("proto=io.prometheus.write.v2.request")) {
            return Format::kRemoteWrite2;
        }
        if (!content_type.contains("proto=") || content_type.contains("=prometheus.writerequest")) {
            return Format::kRemoteWrite1;
        }
    }
    return unexpected(http::say(415,
                                "Content-Type must be application/x-protobuf, with proto "
                                "prometheus.WriteRequest or io.prometheus.write.v2.Request."));
}

std::expected<telemetry::Request, http::Response> read_call(telemetry::Table signal,
                                                            const http::Request& request) {
    if (!http::is_grpc(request.head)) {
        return unexpected(http::say(415, "This path requires gRPC with protobuf."));
    }
    const auto message = http::grpc_message(request.body);
    if (!message) return unexpected(http::say(400, "Expected exactly one gRPC message."));
    telemetry::Request read{.signal = signal, .body = message->bytes};
    if (message->is_compressed) {
        DLOG_TRY_ASSIGN(read.compression, compression_of(field_of(request.head, "grpc-encoding")));
    }
    return read;
}

std::string type_of(Format format) {
    return std::string(format == Format::kOtlpJson ? kJson : kProtobuf);
}

/// Remote write has no partial success. A 400 tells the sender not to retry, and the version 2.0
/// headers report what was written anyway.
http::Response answer_remote_write(const telemetry::Outcome& outcome) {
    http::Response response = outcome.dropped_count() == 0 ? http::Response{.status = 204}
                                                           : http::say(400, outcome.complaint());
    const auto add_count = [&response](std::string_view kind, std::uint64_t count) {
        response.headers.emplace_back("X-Prometheus-Remote-Write-" + std::string(kind) + "-Written",
                                      std::to_string(count));
    };
    add_count("Samples", outcome.accepted - outcome.histograms);
    add_count("Histograms", outcome.histograms);
    add_count("Exemplars", outcome.exemplars);
    return response;
}

}  // namespace

std::expected<telemetry::Request, http::Response> read_request(Entry entry,
                                                               const http::Request& request) {
    if (entry.protocol == Protocol::kOtlpGrpc) return read_call(entry.signal, request);
    telemetry::Request read{.signal = entry.signal, .body = request.body};
    DLOG_TRY_ASSIGN(read.format, format_of(entry.protocol, field_of(request.head, "content-type")));
    const std::string encoding = field_of(request.head, "content-encoding");
    const bool is_snappy_implied = encoding.empty() && entry.protocol == Protocol::kRemoteWrite;
    DLOG_TRY_ASSIGN(read.compression, compression_of(is_snappy_implied ? "snappy" : encoding));
    return read;
}

http::Response answer_of(const telemetry::Request& request, const telemetry::Outcome& outcome) {
    if (request.format == Format::kRemoteWrite1 || request.format == Format::kRemoteWrite2) {
        return answer_remote_write(outcome);
    }
    return {.content_type = type_of(request.format), .body = otlp_response(request, outcome)};
}

http::Response as_status(Format format, http::Response rejection) {
    rejection.body = otlp_status(format, trim(rejection.body, "\n"));
    rejection.content_type = type_of(format);
    return rejection;
}

}  // namespace dlog::otlp
