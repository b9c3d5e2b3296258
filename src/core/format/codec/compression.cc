/// Codec names and compression.
#include "codec/compression.h"

#include <lz4frame.h>
#include <snappy.h>
#include <zlib.h>
#include <zstd.h>

#include <algorithm>

#include "base/assert.h"
#include "base/result.h"
#include "codec/compressor.h"
#include "codec/snappy_frame.h"

namespace dlog::codec {

namespace {

constexpr std::string_view kNames[kCompressionCount] = {"none", "gzip", "snappy", "lz4", "zstd"};

/// Writes xerial-framed blocks of 32 KiB, which every client can read.
void compress_snappy(ByteView plain, std::vector<std::uint8_t>& out) {
    constexpr std::size_t kBlock = 32 * 1024;
    while (!plain.empty()) {
        const ByteView block = plain.first(std::min(plain.size(), kBlock));
        const std::size_t start = out.size();
        out.resize(start + kSnappyBlockLengthBytes + snappy::MaxCompressedLength(block.size()));
        std::size_t length = 0;
        snappy::RawCompress(as_text(block).data(), block.size(),
                            reinterpret_cast<char*>(out.data()) + start + kSnappyBlockLengthBytes,
                            &length);
        store_big_endian(out.data() + start, static_cast<std::uint32_t>(length));
        out.resize(start + kSnappyBlockLengthBytes + length);
        plain = plain.subspan(block.size());
    }
}

}  // namespace

struct Compressor::Stream {
    ~Stream() {
        if (gzip.state != nullptr) deflateEnd(&gzip);
        LZ4F_freeCompressionContext(lz4);
        ZSTD_freeCCtx(zstd);
    }
    Result<void> add(ByteView piece, std::vector<std::uint8_t>& out);
    Result<void> add_gzip(ByteView piece, std::vector<std::uint8_t>& out);
    Result<void> add_lz4(ByteView piece, std::vector<std::uint8_t>& out);
    Result<void> add_zstd(ByteView piece, std::vector<std::uint8_t>& out);

    Compression compression = Compression::kNone;
    std::optional<int> level;
    ByteView rest;  ///< The input that follows the piece being compressed.
    bool is_first = true;
    z_stream gzip{};
    LZ4F_cctx* lz4 = nullptr;
    ZSTD_CCtx* zstd = nullptr;
};

Result<void> Compressor::Stream::add_gzip(ByteView piece, std::vector<std::uint8_t>& out) {
    constexpr int kGzipHeader = 16;
    constexpr int kMemoryLevel = 8;
    const int chosen =
        level ? std::clamp(*level, Z_BEST_SPEED, Z_BEST_COMPRESSION) : Z_DEFAULT_COMPRESSION;
    if (is_first && deflateInit2(&gzip, chosen, Z_DEFLATED, MAX_WBITS + kGzipHeader, kMemoryLevel,
                                 Z_DEFAULT_STRATEGY) != Z_OK) {
        return unexpected(Error::kNoMemory);
    }
    gzip.next_in = const_cast<Bytef*>(piece.data());
    gzip.avail_in = static_cast<uInt>(piece.size());
    int outcome = Z_OK;
    // The library's output size bound excludes input that it buffered from earlier pieces.
    do {
        const std::size_t start = out.size();
        out.resize(start + deflateBound(&gzip, piece.size()));
        gzip.next_out = out.data() + start;
        gzip.avail_out = static_cast<uInt>(out.size() - start);
        outcome = deflate(&gzip, rest.empty() ? Z_FINISH : Z_NO_FLUSH);
        DLOG_ASSERT(outcome == Z_OK || outcome == Z_STREAM_END, outcome, piece.size());
        out.resize(out.size() - gzip.avail_out);
    } while (rest.empty() ? outcome != Z_STREAM_END : gzip.avail_in > 0);
    return {};
}

/// Writes independent 64 KiB blocks, because Kafka's Java client rejects dependent blocks.
Result<void> Compressor::Stream::add_lz4(ByteView piece, std::vector<std::uint8_t>& out) {
    constexpr int kKafkaDefaultLevel = 9;
    LZ4F_preferences_t preferences{};
    preferences.frameInfo.blockSizeID = LZ4F_max64KB;
    preferences.frameInfo.blockMode = LZ4F_blockIndependent;
    preferences.autoFlush = 1;
    const int wanted = level.value_or(kKafkaDefaultLevel);
    preferences.compressionLevel =
        wanted == kKafkaDefaultLevel ? 0 : std::clamp(wanted, 3, LZ4F_compressionLevel_max());
    std::size_t end = out.size();
    out.resize(end + LZ4F_compressFrameBound(piece.size(), &preferences));
    const auto advance = [&end](std::size_t length) -> Result<void> {
        if (LZ4F_isError(length) != 0) return unexpected(Error::kNoMemory);
        end += length;
        return {};
    };
    if (is_first) {
        DLOG_TRY(advance(LZ4F_createCompressionContext(&lz4, LZ4F_VERSION)));
        DLOG_TRY(advance(LZ4F_compressBegin(lz4, &out[end], out.size() - end, &preferences)));
    }
    DLOG_TRY(advance(LZ4F_compressUpdate(lz4, &out[end], out.size() - end, piece.data(),
                                         piece.size(), nullptr)));
    if (rest.empty())
        DLOG_TRY(advance(LZ4F_compressEnd(lz4, &out[end], out.size() - end, nullptr)));
    out.resize(end);
    return {};
}

Result<void> Compressor::Stream::add_zstd(ByteView piece, std::vector<std::uint8_t>& out) {
    // The "ultra" levels use level 19's 8 MiB window, because their default needs up to 800 MB.
    constexpr int kFirstUltraLevel = 20;
    constexpr int kWindowLogMax = 23;
    if (is_first) {
        zstd = ZSTD_createCCtx();
        if (zstd == nullptr) return unexpected(Error::kNoMemory);
        const int chosen =
            level ? std::clamp(*level, ZSTD_minCLevel(), ZSTD_maxCLevel()) : ZSTD_CLEVEL_DEFAULT;
        ZSTD_CCtx_setParameter(zstd, ZSTD_c_compressionLevel, chosen);
        if (chosen >= kFirstUltraLevel)
            ZSTD_CCtx_setParameter(zstd, ZSTD_c_windowLog, kWindowLogMax);
        ZSTD_CCtx_setPledgedSrcSize(zstd, piece.size() + rest.size());
    }
    ZSTD_inBuffer input{piece.data(), piece.size(), 0};
    std::size_t unflushed = 0;
    do {
        const std::size_t start = out.size();
        out.resize(start + ZSTD_compressBound(piece.size()) + unflushed);
        ZSTD_outBuffer output{out.data() + start, out.size() - start, 0};
        if (is_first && rest.empty()) {
            // This call allocates no stream buffers.
            output.pos = ZSTD_compress2(zstd, output.dst, output.size, input.src, input.size);
        } else {
            unflushed = ZSTD_compressStream2(zstd, &output, &input,
                                             rest.empty() ? ZSTD_e_end : ZSTD_e_flush);
        }
        if (ZSTD_isError(output.pos) != 0 || ZSTD_isError(unflushed) != 0) {
            return unexpected(Error::kNoMemory);
        }
        out.resize(start + output.pos);
    } while (unflushed > 0 || (input.pos > 0 && input.pos < input.size));
    return {};
}

Result<void> Compressor::Stream::add(ByteView piece, std::vector<std::uint8_t>& out) {
    switch (compression) {
        case Compression::kNone:
            out.insert(out.end(), piece.begin(), piece.end());
            return {};
        case Compression::kGzip:
            return add_gzip(piece, out);
        case Compression::kSnappy:
            if (is_first) {
                out.insert(out.end(), std::begin(kSnappyFrameHeader), std::end(kSnappyFrameHeader));
            }
            compress_snappy(piece, out);
            return {};
        case Compression::kLz4:
            return add_lz4(piece, out);
        case Compression::kZstd:
            return add_zstd(piece, out);
    }
    DLOG_UNREACHABLE();
}

Compressor::Compressor(Compression compression, ByteView plain, std::optional<int> level)
    : stream_(std::make_unique<Stream>()) {
    DLOG_ASSERT(plain.size() <= INT32_MAX, plain.size());
    stream_->compression = compression;
    stream_->level = level;
    stream_->rest = plain;
}

Compressor::~Compressor() = default;

Result<bool> Compressor::step(std::size_t bytes_max, std::vector<std::uint8_t>& out) {
    ByteView& rest = stream_->rest;
    DLOG_ASSERT(bytes_max > 0 && (stream_->is_first || !rest.empty()), bytes_max);
    const ByteView piece = rest.first(std::min(bytes_max, rest.size()));
    rest = rest.subspan(piece.size());
    const std::size_t start = out.size();
    if (const auto added = stream_->add(piece, out); !added) {
        out.resize(start);
        return unexpected(added.error());
    }
    stream_->is_first = false;
    return !rest.empty();
}

std::string_view compression_name(Compression compression) {
    const auto id = static_cast<unsigned>(compression);
    DLOG_ASSERT(id < kCompressionCount, id);
    return kNames[id];
}

std::optional<Compression> compression_named(std::string_view name) {
    if (name == "uncompressed") return Compression::kNone;
    for (unsigned id = 0; id < kCompressionCount; ++id) {
        if (kNames[id] == name) return static_cast<Compression>(id);
    }
    return std::nullopt;
}

std::optional<Compression> compression_of_id(unsigned id) {
    if (id >= kCompressionCount) return std::nullopt;
    return static_cast<Compression>(id);
}

Result<void> compress(Compression compression, ByteView plain, std::optional<int> level,
                      std::vector<std::uint8_t>& out) {
    DLOG_TRY(Compressor(compression, plain, level).step(SIZE_MAX, out));
    return {};
}

}  // namespace dlog::codec
