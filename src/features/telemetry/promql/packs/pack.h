/// A pack has the committed records of one offset range of one partition of `dlog_metrics`. Samples
/// in the form that the node writes are in a block by series. All other records are kept verbatim.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "contract/log.h"
#include "telemetry/tsblock/block.h"
#include "telemetry/tsblock/block_writer.h"

namespace dlog::packs {

using contract::Result;
using tsblock::Bytes;

inline constexpr std::size_t kPackBytesMax = std::size_t{8} << 20;
/// The limits for a page of the block, and for all verbatim records, after decompression.
inline constexpr std::size_t kPageBytesMax = std::size_t{8} << 20;
inline constexpr std::size_t kVerbatimBytesMax = std::size_t{32} << 20;
/// A larger row is kept verbatim, so that a chunk of histograms fits in a page.
inline constexpr std::size_t kSampleRowBytesMax = std::size_t{64} << 10;
/// A sample's time is not negative, and less than this. It then fits in 64 bits as nanoseconds.
inline constexpr std::int64_t kTimeEndMs = std::int64_t{1} << 43;

enum Flag : std::uint8_t {
    kHasDeltas = 1,
    kHasExemplars = 2,
    /// Only SQL can interpret some of the verbatim records.
    kHasOthers = 4,
    /// The pack is empty, and hides the earlier packs of its offsets, which TRUNCATE has removed.
    kIsTruncation = 8,
};

struct Header {
    /// The topic id of `dlog_metrics`, or of its original if it is a mirror or a restored topic.
    std::string source_id;
    /// The id of the topic from which the records were read.
    std::string read_id;
    std::int32_t partition = 0;
    std::int64_t first = 0;
    std::int64_t end = 0;
    std::uint8_t flags = 0;
    /// Of the records' timestamps.
    tsblock::TimeRange times = {};
};

/// The views point into the bytes that were parsed.
struct Pack {
    Header header;
    ByteView block;
    /// A zstd frame, or empty.
    ByteView verbatim;
};

[[nodiscard]] Bytes encode_pack(const Pack& pack);
[[nodiscard]] Result<Pack> parse_pack(ByteView bytes);
[[nodiscard]] contract::Error corrupt_pack();

/// Appends a record to the verbatim records. `sample_bytes` is the position of the row's exemplars
/// if the block has the rest of the row, and otherwise 0.
void put_verbatim(Bytes& out, const contract::Record& record, std::size_t sample_bytes);
/// Returns `sample_bytes`. The record points into the input and into `headers`.
std::size_t take_verbatim(tsblock::FieldReader& in, contract::Record& record,
                          std::vector<contract::Header>& headers);

// These functions write the three parts of a row as `telemetry::Rows` does, without the last brace.
// Their output is part of the format.

void begin_row(std::string& row, std::int64_t ms);
/// Returns the members `name` and `labels`, or nothing if the series key is malformed.
[[nodiscard]] std::optional<std::string> series_members(std::string_view key);
void append_sample(std::string& row, tsblock::Kind kind, const tsblock::Sample& sample);

}  // namespace dlog::packs
