#include "search/searchstore/segment.h"

#include <fcntl.h>

#include <cerrno>
#include <system_error>
#include <utility>
#include <vector>

#include "base/sqlstate.h"
#include "duck/errors.h"
#include "files/datafile/file.h"

namespace dlog::duck {
namespace {

constexpr std::string_view kSegmentMagic = "DLOGSEG1";
/// Six numbers and the magic.
constexpr std::size_t kSegmentTrailerBytes = 7 * sizeof(std::int64_t);

/// Removes the trailer from the end of `bytes`.
std::optional<SegmentTrailer> take_segment_trailer(ByteView& bytes) {
    if (bytes.size() < kSegmentTrailerBytes || !as_text(bytes).ends_with(kSegmentMagic))
        return std::nullopt;
    bytes = bytes.first(bytes.size() - kSegmentMagic.size());
    const auto take = [&] {
        bytes = bytes.first(bytes.size() - sizeof(std::int64_t));
        return load_little_endian<std::int64_t>(bytes.data() + bytes.size());
    };
    SegmentTrailer trailer;
    trailer.built_ms = take();
    trailer.build_bytes = take();
    trailer.row_count = take();
    trailer.cut.end = take();
    trailer.cut.first = take();
    const auto count = static_cast<std::uint64_t>(take());
    if (count > bytes.size() / (2 * sizeof(std::int64_t))) return std::nullopt;
    std::vector<contract::ExcludedTransaction> excluded(count);
    for (contract::ExcludedTransaction& transaction : excluded) {
        transaction.producer = take();
        transaction.first = take();
    }
    trailer.cut.excluded = contract::ExcludedTransactions(std::move(excluded));
    return trailer;
}

}  // namespace

std::string SegmentTrailer::encode() const {
    std::vector<std::int64_t> numbers;
    for (const contract::ExcludedTransaction& transaction : cut.excluded)
        numbers.insert(numbers.end(), {transaction.first, transaction.producer});
    numbers.insert(numbers.end(), {static_cast<std::int64_t>(cut.excluded.size()), cut.first,
                                   cut.end, row_count, build_bytes, built_ms});
    return std::string(reinterpret_cast<const char*>(numbers.data()),
                       numbers.size() * sizeof(std::int64_t))
        .append(kSegmentMagic);
}

SegmentPtr Segment::open(const columnar::FileName& name, bool is_fulltext, ByteView bytes,
                         std::shared_ptr<const void> owner) {
    auto segment = std::make_shared<Segment>();
    segment->owner_ = std::move(owner);
    segment->offsets_ = name.offsets;
    segment->bytes_ = std::ssize(bytes);
    std::optional<SegmentTrailer> trailer = take_segment_trailer(bytes);
    if (!trailer) return nullptr;
    segment->trailer_ = *std::move(trailer);
    segment->trailer_.cut.epoch = segment->confirmed_epoch_ = name.epoch;
    segment->current_rows = segment->trailer_.row_count;
    if (is_fulltext) {
        if (auto text = fulltext::Segment::open(bytes)) segment->text_.emplace(*std::move(text));
    } else if (auto graph = hnsw::Graph::open(bytes)) {
        segment->graph_ = *std::move(graph);
    }
    return segment->text_ || segment->graph_ ? segment : nullptr;
}

SegmentPtr Segment::map(const ColumnFilePtr& file, bool is_fulltext) {
    const auto size = static_cast<std::size_t>(file->bytes());
    if (size < kSegmentTrailerBytes) return nullptr;
    const std::shared_ptr<std::uint8_t> mapping = datafile::File(file->path(), O_RDONLY).map(size);
    if (mapping == nullptr && errno == ENOENT) return nullptr;
    if (mapping == nullptr)
        raise(sqlstate::kIoError,
              "cannot map an index segment: " + std::generic_category().message(errno));
    SegmentPtr segment = open(file->name(), is_fulltext, {mapping.get(), size}, mapping);
    if (segment) segment->file_ = file;
    return segment;
}

bool Segment::is_in_log(contract::Log& log, const contract::TopicPtr& topic, std::int32_t partition,
                        const contract::OffsetRange& range) {
    const contract::OffsetRange& cut = trailer_.cut;
    // Under a ranked strategy, deleting a key's winning record can make a later record its row.
    if (topic->is_keyed() && topic->strategy.is_ranked() && range.first > cut.first) return false;
    if (range.epoch == confirmed_epoch_ && range.end >= cut.end) return true;
    if (!value_or_raise(log.still_has(topic, partition, {.end = cut.end, .epoch = cut.epoch})))
        return false;
    if (range.epoch != contract::kNoEpoch && range.end >= cut.end) confirmed_epoch_ = range.epoch;
    return true;
}

}  // namespace dlog::duck
