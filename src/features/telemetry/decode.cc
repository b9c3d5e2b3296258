#include "telemetry/decode.h"

#include <protozero/exception.hpp>
#include <protozero/pbf_writer.hpp>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/json.h"
#include "base/result.h"
#include "telemetry/decoders.h"
#include "telemetry/otlp_json.h"
#include "telemetry/series_limit.h"

namespace dlog::telemetry {

namespace {

using Bytes = std::vector<std::uint8_t>;

/// The first chunk of a stream in snappy's framing format (its framing_format.txt, §4.1).
constexpr std::string_view kSnappyStream("\xff\x06\x00\x00sNaPpY", 10);

/// Decompresses a framed snappy stream. Checksums are not verified; raw blocks have none either.
codec::Result<ByteView> decompress_snappy_stream(ByteView stream, Bytes& storage) {
    constexpr std::size_t kHeadBytes = 4;
    constexpr std::size_t kChecksumBytes = 4;
    constexpr std::uint8_t kCompressed = 0;
    constexpr std::uint8_t kPlain = 1;
    constexpr std::uint8_t kFirstToSkip = 0x80;
    codec::Decompressor decompressor;
    Bytes block;
    while (!stream.empty()) {
        if (stream.size() < kHeadBytes) return unexpected(codec::Error::kTruncated);
        const std::uint8_t kind = stream[0];
        const std::size_t size = load_little_endian<std::uint32_t>(stream.data()) >> 8;
        if (size > stream.size() - kHeadBytes) return unexpected(codec::Error::kTruncated);
        ByteView chunk = stream.subspan(kHeadBytes, size);
        stream = stream.subspan(kHeadBytes + size);
        if (kind >= kFirstToSkip) continue;
        if (kind > kPlain || size < kChecksumBytes) return unexpected(codec::Error::kCorrupt);
        chunk = chunk.subspan(kChecksumBytes);
        const std::size_t room = kRequestBytesMax - storage.size();
        if (kind == kCompressed) {
            DLOG_TRY_ASSIGN(chunk, codec::decompress_all(decompressor, codec::Compression::kSnappy,
                                                         chunk, room, block));
        }
        if (chunk.size() > room) return unexpected(codec::Error::kTooLarge);
        storage.insert(storage.end(), chunk.begin(), chunk.end());
    }
    return ByteView(storage);
}

std::expected<std::string_view, Rejection> decompress(const Request& request, const Rules& rules,
                                                      Bytes& storage) {
    if (request.compression == codec::Compression::kNone || request.body.empty()) {
        return request.body;
    }
    const ByteView body = as_bytes(request.body);
    codec::Decompressor decompressor;
    const std::size_t limit = rules.client == nullptr ? kRequestBytesMax : KafkaClient::kBytesMax;
    const bool is_stream = rules.client == nullptr &&
                           request.compression == codec::Compression::kSnappy &&
                           request.body.starts_with(kSnappyStream);
    const auto plain =
        is_stream ? decompress_snappy_stream(body, storage)
                  : codec::decompress_all(decompressor, request.compression, body, limit, storage);
    if (plain) return as_text(*plain);
    if (plain.error() == codec::Error::kTooLarge) {
        return unexpected(Rejection{true, "The request has more than 32 MiB after decompression."});
    }
    const std::string name(codec::compression_name(request.compression));
    return unexpected(Rejection{false, "The body is not valid " + name + '.'});
}

void read_protobuf(const Request& request, std::string_view bytes, Intake& intake) {
    if (request.format == Format::kRemoteWrite1) return decode_remote_write_1(bytes, intake);
    if (request.format == Format::kRemoteWrite2) return decode_remote_write_2(bytes, intake);
    if (request.signal == Table::kMetrics) return decode_otlp_metrics(bytes, intake);
    if (request.signal == Table::kLogs) return decode_otlp_logs(bytes, intake);
    decode_otlp_traces(bytes, intake);
}

std::string_view rejected_member(Table signal) {
    if (signal == Table::kMetrics) return "rejectedDataPoints";
    return signal == Table::kLogs ? "rejectedLogRecords" : "rejectedSpans";
}

}  // namespace

std::expected<Outcome, Rejection> decode(const Request& request, const Rules& rules) {
    DLOG_ASSERT((request.signal == Table::kMetrics) == (rules.series != nullptr));
    DLOG_ASSERT(rules.earliest.ms >= 0, rules.earliest.ms);
    Bytes plain;
    DLOG_TRY_ASSIGN(std::string_view bytes, decompress(request, rules, plain));
    std::string transcoded;
    if (request.format == Format::kOtlpJson) {
        auto protobuf = protobuf_of_json(request.signal, bytes);
        if (!protobuf) return unexpected(Rejection{false, std::move(protobuf).error()});
        transcoded = *std::move(protobuf);
        bytes = transcoded;
    }
    if (rules.series != nullptr) rules.series->advance(rules.now);
    const bool is_sampled = request.signal == Table::kTraces && rules.slow_span;
    Intake intake(is_sampled ? Table::kPending : request.signal, rules);
    try {
        read_protobuf(request, bytes, intake);
    } catch (const protozero::exception& exception) {
        return unexpected(
            Rejection{false, "The protobuf is not valid: " + std::string(exception.what()) + '.'});
    }
    if (intake.is_too_large()) {
        return unexpected(Rejection{
            true, "The request expands to more than 128 MiB of rows. Send smaller batches."});
    }
    intake.outcome.batches = intake.rows.finish();
    return std::move(intake.outcome);
}

std::string otlp_response(const Request& request, const Outcome& outcome) {
    const std::string complaint = outcome.complaint();
    if (request.format == Format::kOtlpJson) {
        if (complaint.empty()) return "{}";
        const std::string count = json_string(std::to_string(outcome.dropped_count()));
        return json_object(
            {{"partialSuccess", json_object({{rejected_member(request.signal), count},
                                             {"errorMessage", json_string(complaint)}})}});
    }
    std::string answer;
    if (complaint.empty()) return answer;
    std::string partial_success;
    protozero::pbf_writer(partial_success).add_uint64(1, outcome.dropped_count());
    protozero::pbf_writer(partial_success).add_string(2, complaint);
    protozero::pbf_writer(answer).add_message(1, partial_success);
    return answer;
}

std::string otlp_status(Format format, std::string_view message) {
    if (format == Format::kOtlpJson) return json_object({{"message", json_string(message)}});
    std::string status;
    protozero::pbf_writer(status).add_string(2, message.data(), message.size());
    return status;
}

}  // namespace dlog::telemetry
