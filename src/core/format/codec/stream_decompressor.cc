#include "codec/stream_decompressor.h"

#include <zlib.h>
#include <zstd.h>
#include <zstd_errors.h>

#include <algorithm>
#include <limits>

#include "base/assert.h"

namespace dlog::codec {

Compression file_compression(ByteView head) {
    if (head.size() >= 2 && head[0] == 0x1F && head[1] == 0x8B) return Compression::kGzip;
    if (head.size() < 4) return Compression::kNone;
    const bool is_frame = head[0] == 0x28 && head[1] == 0xB5 && head[2] == 0x2F && head[3] == 0xFD;
    // pzstd begins with a skippable frame (RFC 8878 §3.1.2).
    const bool is_skippable =
        head[0] >> 4 == 5 && head[1] == 0x2A && head[2] == 0x4D && head[3] == 0x18;
    return is_frame || is_skippable ? Compression::kZstd : Compression::kNone;
}

struct StreamDecompressor::Libraries {
    z_stream gzip{};
    bool has_gzip = false;
    /// By default, it rejects a window of more than 128 MiB.
    ZSTD_DCtx* zstd = nullptr;

    ~Libraries() {
        if (has_gzip) inflateEnd(&gzip);
        ZSTD_freeDCtx(zstd);
    }
};

StreamDecompressor::StreamDecompressor(Compression compression)
    : libraries_(std::make_unique<Libraries>()) {
    DLOG_ASSERT(compression == Compression::kGzip || compression == Compression::kZstd);
    if (compression == Compression::kZstd)
        libraries_->zstd = ZSTD_createDCtx();
    else
        libraries_->has_gzip = inflateInit2(&libraries_->gzip, MAX_WBITS + 16) == Z_OK;
}

StreamDecompressor::~StreamDecompressor() = default;

Result<std::size_t> StreamDecompressor::read(ByteView& input, MutableBytes window) {
    constexpr std::size_t kZlibBytesMax = std::numeric_limits<uInt>::max();
    DLOG_ASSERT(!window.empty() && window.size() <= kZlibBytesMax, window.size());
    if (input.empty() && !is_in_frame_) return 0;
    if (libraries_->zstd != nullptr) {
        ZSTD_inBuffer in{.src = input.data(), .size = input.size(), .pos = 0};
        ZSTD_outBuffer out{.dst = window.data(), .size = window.size(), .pos = 0};
        const std::size_t status = ZSTD_decompressStream(libraries_->zstd, &out, &in);
        if (ZSTD_getErrorCode(status) == ZSTD_error_frameParameter_windowTooLarge)
            return std::unexpected(Error::kTooLarge);
        if (ZSTD_isError(status) != 0) return std::unexpected(Error::kCorrupt);
        is_in_frame_ = status != 0;
        input = input.subspan(in.pos);
        return out.pos;
    }
    if (!libraries_->has_gzip) return std::unexpected(Error::kNoMemory);
    z_stream& gzip = libraries_->gzip;
    if (!is_in_frame_) inflateReset(&gzip);
    const std::size_t offered = std::min(input.size(), kZlibBytesMax);
    gzip.next_in = const_cast<Bytef*>(input.data());
    gzip.avail_in = static_cast<uInt>(offered);
    gzip.next_out = window.data();
    gzip.avail_out = static_cast<uInt>(window.size());
    const int status = inflate(&gzip, Z_NO_FLUSH);
    if (status != Z_OK && status != Z_STREAM_END && status != Z_BUF_ERROR)
        return std::unexpected(Error::kCorrupt);
    is_in_frame_ = status != Z_STREAM_END;
    input = input.subspan(offered - gzip.avail_in);
    return window.size() - gzip.avail_out;
}

Result<void> StreamDecompressor::finish() const {
    if (is_in_frame_) return std::unexpected(Error::kTruncated);
    return {};
}

}  // namespace dlog::codec
