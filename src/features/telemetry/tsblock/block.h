/// Reads a block: an immutable set of samples, in compressed pages that a directory locates by time
/// and metric name. `docs/formats/sample-blocks.md` describes the format.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "codec/compression.h"
#include "telemetry/tsblock/chunk.h"

namespace dlog::tsblock {

/// No chunk crosses a multiple of this time, so a query decodes little outside its range.
inline constexpr std::int64_t kWindowMs = 2 * 3'600'000;
/// The directory keeps only this prefix of a name.
inline constexpr std::size_t kNamePrefixBytes = 64;
inline constexpr std::string_view kBlockMagic = "DLOGTSB1";

/// An inclusive time range. The default is empty.
struct TimeRange {
    std::int64_t first_ms = INT64_MAX;
    std::int64_t last_ms = INT64_MIN;

    [[nodiscard]] bool contains(std::int64_t ms) const { return first_ms <= ms && ms <= last_ms; }
    [[nodiscard]] bool overlaps(TimeRange other) const {
        return first_ms <= other.last_ms && other.first_ms <= last_ms;
    }
    void extend(TimeRange other) {
        if (other.first_ms < first_ms) first_ms = other.first_ms;
        if (other.last_ms > last_ms) last_ms = other.last_ms;
    }
};

enum class PageType : std::uint8_t {
    kSeries,  ///< An entry is a chunk, with the metric name and the key of its series.
    kLabels,  ///< An entry is a label's name and value, which some series of a window has.
};

/// A directory entry. It points into the block.
struct Page {
    PageType type = PageType::kSeries;
    TimeRange times;
    std::string_view first_name;
    std::string_view last_name;
    /// Compressed separately, so that matching labels does not decompress samples.
    ByteView entries;
    ByteView chunks;

    [[nodiscard]] bool may_have(std::string_view name) const {
        name = name.substr(0, kNamePrefixBytes);
        return first_name <= name && name <= last_name;
    }
};

struct Entry {
    std::string_view name;
    /// A series key is its sorted label names and values, each after its length in four bytes.
    std::string_view key;
    /// Both bounds are times of samples.
    TimeRange times;
    std::size_t chunk_position = 0;
    std::size_t chunk_size = 0;
};

/// Returns the pages of one type that overlap `times`, or nothing if the block is malformed.
[[nodiscard]] std::optional<std::vector<Page>> find_pages(ByteView block, PageType type,
                                                          TimeRange times);

/// Reads one page at a time, and reuses its buffers. Each call fails if the page is malformed.
class PageReader {
  public:
    /// The default limit for a decompressed page, which is much more than a writer buffers.
    static constexpr std::size_t kPageBytesMax = std::size_t{256} << 20;

    void limit_pages(std::size_t bytes_max) { page_bytes_max_ = bytes_max; }
    /// The entries are valid until the next call.
    [[nodiscard]] std::optional<std::span<const Entry>> open(const Page& page);
    /// `entry` must be of the open page. The result is null on failure, and is valid until the next
    /// call.
    [[nodiscard]] const Columns* read(const Entry& entry);

  private:
    [[nodiscard]] std::optional<ByteView> decompress(ByteView compressed, Bytes& storage);

    std::size_t page_bytes_max_ = kPageBytesMax;
    codec::Decompressor decompressor_;
    Bytes entry_storage_;
    Bytes chunk_storage_;
    std::vector<Entry> entries_;
    ByteView compressed_chunks_;
    std::optional<ByteView> chunks_;
    Columns samples_;
};

}  // namespace dlog::tsblock
