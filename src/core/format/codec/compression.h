/// Kafka's five compression types, with the framings that its clients use: gzip members, snappy
/// (xerial-framed or raw), LZ4 frames and zstd frames.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "codec/error.h"

namespace dlog::codec {

/// The ids are Kafka's, as in bits 0 to 2 of a batch's attributes.
enum class Compression : std::uint8_t { kNone = 0, kGzip = 1, kSnappy = 2, kLz4 = 3, kZstd = 4 };
inline constexpr int kCompressionCount = 5;

/// The values of `compression.type`: "none", "gzip", "snappy", "lz4", "zstd" ("uncompressed" is
/// accepted as an alias of "none").
[[nodiscard]] std::string_view compression_name(Compression compression);
[[nodiscard]] std::optional<Compression> compression_named(std::string_view name);
[[nodiscard]] std::optional<Compression> compression_of_id(unsigned id);

/// Decompresses one stream at a time into buffers that the caller provides. Owned by one core and
/// reused across streams: library contexts are created on first use and kept while they are below 4
/// MiB. Working memory is bounded for any input:
/// - gzip: 48 KiB.
/// - LZ4: 9 MiB (0.2 MiB for the 64 KiB blocks that clients write).
/// - snappy: one block, at most 22 times its compressed size and at most `output_bytes_max`.
/// - zstd: the frame's window, at most 128 MiB as in Kafka's Java client, touched only as needed.
class Decompressor {
  public:
    Decompressor();
    ~Decompressor();
    Decompressor(Decompressor&&) noexcept;
    Decompressor& operator=(Decompressor&&) noexcept;

    /// Starts a stream, which `compressed` must outlive. Output beyond `output_bytes_max` fails
    /// with kTooLarge.
    [[nodiscard]] Result<void> start(Compression compression, ByteView compressed,
                                     std::size_t output_bytes_max);
    /// Fills `window`, which must not be empty, and returns the number of bytes written. A short
    /// read means the end of the stream; later reads return 0. After an error, only `start` may be
    /// called.
    [[nodiscard]] Result<std::size_t> read(MutableBytes window);

  private:
    struct Impl;
    std::unique_ptr<Impl> impl_;
};

/// Decompresses the whole stream into the start of `storage`, which grows as needed and never
/// shrinks. If it has at least 64 KiB, default-size LZ4 blocks need no intermediate copy.
[[nodiscard]] Result<ByteView> decompress_all(Decompressor& decompressor, Compression compression,
                                              ByteView compressed, std::size_t output_bytes_max,
                                              std::vector<std::uint8_t>& storage);

/// Compresses `plain` and appends it to `out` in the framing of Kafka's Java client. `level` is
/// clamped to the codec's range. It defaults to Kafka's level: gzip 6, zstd 3, and LZ4 9, which in
/// Kafka selects the fast mode.
[[nodiscard]] Result<void> compress(Compression compression, ByteView plain,
                                    std::optional<int> level, std::vector<std::uint8_t>& out);

}  // namespace dlog::codec
