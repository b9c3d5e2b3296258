#include "http/body_decoder.h"

#include <algorithm>

#include "base/parse_number.h"
#include "base/result.h"
#include "http/request_head.h"

namespace dlog::http {

namespace {

constexpr StatusCode kTooLarge = 413;
/// Limits for a chunk-size line with its extensions, and for all trailers together.
constexpr std::size_t kLineBytesMax = 4096;
constexpr std::size_t kTrailerBytesMax = 8192;

}  // namespace

BodyDecoder::BodyDecoder(const RequestHead& head, std::size_t bytes_max)
    : bytes_max_(bytes_max),
      phase_(head.is_chunked       ? Phase::kChunkLine
             : head.body_bytes > 0 ? Phase::kContent
                                   : Phase::kDone),
      missing_bytes_(head.body_bytes) {}

std::expected<std::size_t, StatusCode> BodyDecoder::feed(std::string_view bytes) {
    if (missing_bytes_ > bytes_max_ - body_.size()) return unexpected(kTooLarge);
    std::size_t at = 0;
    while (at < bytes.size() && !is_done()) {
        if (phase_ == Phase::kContent || phase_ == Phase::kChunk) {
            const auto count = std::min<std::uint64_t>(missing_bytes_, bytes.size() - at);
            body_.append(bytes.substr(at, count));
            at += count;
            missing_bytes_ -= count;
            if (missing_bytes_ > 0) continue;
            phase_ = phase_ == Phase::kContent ? Phase::kDone : Phase::kChunkEnd;
            continue;
        }
        line_ += bytes[at++];
        if (line_.size() > kLineBytesMax) return unexpected(kBadRequest);
        if (line_.ends_with("\r\n")) DLOG_TRY(take_line());
    }
    return at;
}

std::expected<void, StatusCode> BodyDecoder::take_line() {
    line_.resize(line_.size() - 2);
    if (phase_ == Phase::kChunkEnd) {
        if (!line_.empty()) return unexpected(kBadRequest);
        phase_ = Phase::kChunkLine;
        return {};
    }
    if (phase_ == Phase::kTrailer) {
        trailer_bytes_ += line_.size();
        if (trailer_bytes_ > kTrailerBytesMax) return unexpected(kBadRequest);
        if (line_.empty()) phase_ = Phase::kDone;
        line_.clear();
        return {};
    }
    return begin_chunk();
}

std::expected<void, StatusCode> BodyDecoder::begin_chunk() {
    const std::string_view size = std::string_view(line_).substr(0, line_.find_first_of("; \t"));
    if (!parse_into(size, missing_bytes_, 16)) return unexpected(kBadRequest);
    if (missing_bytes_ > bytes_max_ - body_.size()) return unexpected(kTooLarge);
    phase_ = missing_bytes_ > 0 ? Phase::kChunk : Phase::kTrailer;
    line_.clear();
    return {};
}

}  // namespace dlog::http
