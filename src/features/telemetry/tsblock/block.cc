#include "telemetry/tsblock/block.h"

namespace dlog::tsblock {
namespace {

/// The directory's position, the time range and the magic bytes.
constexpr std::size_t kTrailerBytes = 3 * sizeof(std::int64_t) + kBlockMagic.size();

TimeRange take_times(FieldReader& in) {
    const std::int64_t first_ms = in.signed_number();
    const std::uint64_t last_ms = static_cast<std::uint64_t>(first_ms) + in.unsigned_number();
    return {first_ms, static_cast<std::int64_t>(last_ms)};
}

}  // namespace

std::optional<std::vector<Page>> find_pages(ByteView block, PageType type, TimeRange times) {
    if (block.size() < kTrailerBytes || !as_text(block).ends_with(kBlockMagic)) return std::nullopt;
    FieldReader trailer(block.last(kTrailerBytes));
    block = block.first(block.size() - kTrailerBytes);
    const auto position = trailer.fixed<std::uint64_t>();
    if (position > block.size()) return std::nullopt;
    std::vector<Page> pages;
    if (!times.overlaps({trailer.fixed<std::int64_t>(), trailer.fixed<std::int64_t>()}))
        return pages;
    FieldReader contents(block.first(position));
    FieldReader directory(block.subspan(position));
    while (!directory.empty()) {
        const Page page{.type = static_cast<PageType>(directory.at_most(1)),
                        .times = take_times(directory),
                        .first_name = directory.text(),
                        .last_name = directory.text(),
                        .entries = contents.bytes(directory.unsigned_number()),
                        .chunks = contents.bytes(directory.unsigned_number())};
        if (page.type == type && page.times.overlaps(times)) pages.push_back(page);
    }
    if (directory.has_failed() || contents.has_failed()) return std::nullopt;
    return pages;
}

std::optional<ByteView> PageReader::decompress(ByteView compressed, Bytes& storage) {
    const auto plain = codec::decompress_all(decompressor_, codec::Compression::kZstd, compressed,
                                             page_bytes_max_, storage);
    return plain ? std::optional(*plain) : std::nullopt;
}

std::optional<std::span<const Entry>> PageReader::open(const Page& page) {
    entries_.clear();
    compressed_chunks_ = page.chunks;
    chunks_.reset();
    const std::optional<ByteView> plain = decompress(page.entries, entry_storage_);
    if (!plain) return std::nullopt;
    FieldReader in(*plain);
    for (std::size_t position = 0; !in.empty(); position += entries_.back().chunk_size) {
        entries_.push_back({.name = in.text(),
                            .key = in.text(),
                            .times = take_times(in),
                            .chunk_position = position,
                            .chunk_size = in.at_most(kPageBytesMax)});
    }
    if (in.has_failed()) return std::nullopt;
    return entries_;
}

const Columns* PageReader::read(const Entry& entry) {
    if (!chunks_) chunks_ = decompress(compressed_chunks_, chunk_storage_);
    if (!chunks_ || entry.chunk_position + entry.chunk_size > chunks_->size()) return nullptr;
    const ByteView chunk = chunks_->subspan(entry.chunk_position, entry.chunk_size);
    return decode_chunk(chunk, samples_) ? &samples_ : nullptr;
}

}  // namespace dlog::tsblock
