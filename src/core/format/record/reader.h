/// Zero-copy decoding of the records of a batch.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "codec/compression.h"
#include "record/batch.h"
#include "record/error.h"

namespace dlog::record {

struct RecordHeader {
    ByteView key;
    std::optional<ByteView> value;
};

/// An iterator over a record's already validated headers.
class RecordHeaders {
  public:
    RecordHeaders() = default;
    RecordHeaders(ByteView bytes, std::uint32_t count) : rest_(bytes), left_(count) {}
    [[nodiscard]] std::uint32_t count() const { return left_; }
    /// The bytes of the headers that `next` has not returned yet.
    [[nodiscard]] ByteView bytes() const { return rest_; }
    /// Returns the next header. Requires count() > 0.
    RecordHeader next();

  private:
    ByteView rest_;
    std::uint32_t left_ = 0;
};

/// The views point into the batch, or into the reader's scratch buffer if the batch is compressed.
struct Record {
    Offset offset;
    Timestamp timestamp;
    std::optional<ByteView> key;
    std::optional<ByteView> value;
    RecordHeaders headers;
};

/// Decompression buffers that are reused across batches. Owned by one core.
struct ReaderScratch {
    codec::Decompressor decompressor;
    /// Large enough for a client's LZ4 block, which then decompresses without an extra copy.
    std::vector<std::uint8_t> bytes = std::vector<std::uint8_t>(64 * 1024);
    std::size_t decompressed_bytes_max = std::size_t{128} << 20;
};

/// Reads the records of one whole batch in order. It checks bounds, not the CRC.
class BatchReader {
  public:
    /// Decompresses the batch into `scratch` if needed. The reader then needs exclusive use of it.
    [[nodiscard]] static Result<BatchReader> open(ByteView batch, ReaderScratch& scratch);

    /// Decodes the next record into `record`; false after the last.
    [[nodiscard]] Result<bool> next(Record& record);
    [[nodiscard]] const BatchHeader& header() const { return header_; }

  private:
    BatchReader(const BatchHeader& header, ByteView records) : header_(header), rest_(records) {}

    BatchHeader header_;
    ByteView rest_;
    std::int32_t read_count_ = 0;
};

}  // namespace dlog::record
