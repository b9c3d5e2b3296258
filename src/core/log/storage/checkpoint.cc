#include "storage/checkpoint.h"

#include <algorithm>
#include <set>

#include "base/assert.h"
#include "base/result.h"
#include "storage/file_crc.h"

namespace dlog::storage {
namespace {

// The file format is specified in docs/formats/checkpoint.md.
constexpr std::uint32_t kMagic = 0x50'43'4c'44;  // "DLCP"
constexpr std::uint16_t kCheckpointVersion = 3;
constexpr std::uint16_t kCleanFlag = 1;
/// If this flag is set, the commit index follows the header. Otherwise all timestamps are 0.
constexpr std::uint16_t kCommitIndexFlag = 4;
/// If this flag is set, the local log start offset follows the header and the commit index.
constexpr std::uint16_t kTieredFlag = 8;
constexpr std::size_t kCheckpointHeaderSize = 64;
constexpr std::size_t kSegmentSize = 56;
constexpr std::size_t kEpochSize = 12;
constexpr std::size_t kProducerSize = 20;
constexpr std::size_t kProducerBatchSize = 24;
constexpr std::size_t kTransactionCountsSize = 8;
constexpr std::size_t kTransactionalSize = 36;
constexpr std::size_t kAbortedSize = 40;

class Writer {
  public:
    explicit Writer(std::uint8_t* at) : at_(at) {}
    template <class T>
    void put(T value) {
        store_little_endian(at_, value);
        at_ += sizeof(T);
    }
    void put_bytes(ByteView bytes) { at_ = std::ranges::copy(bytes, at_).out; }
    [[nodiscard]] const std::uint8_t* at() const { return at_; }

  private:
    std::uint8_t* at_;
};

/// Reads fields from a buffer whose length the caller has checked.
class Reader {
  public:
    explicit Reader(ByteView bytes) : bytes_(bytes) {}
    template <class T>
    T take() {
        DLOG_ASSERT(bytes_.size() >= sizeof(T), bytes_.size());
        const T value = load_little_endian<T>(bytes_.data());
        bytes_ = bytes_.subspan(sizeof(T));
        return value;
    }
    [[nodiscard]] std::size_t left() const { return bytes_.size(); }

  private:
    ByteView bytes_;
};

void put_segment(Writer& out, const Segment& segment) {
    out.put(segment.base_offset.value);
    out.put(segment.end_offset.value);
    out.put(segment.size_bytes);
    out.put(segment.max_timestamp.ms);
    out.put(segment.max_timestamp_offset.value);
    out.put(segment.last_append.ms);
    out.put(segment.record_count);
}

Segment take_segment(Reader& in) {
    Segment segment;
    segment.base_offset = Offset{in.take<std::int64_t>()};
    segment.end_offset = Offset{in.take<std::int64_t>()};
    segment.size_bytes = in.take<std::uint64_t>();
    segment.max_timestamp = Timestamp{in.take<std::int64_t>()};
    segment.max_timestamp_offset = Offset{in.take<std::int64_t>()};
    segment.last_append = Timestamp{in.take<std::int64_t>()};
    segment.record_count = in.take<std::int64_t>();
    return segment;
}

/// Whether the count is possible for records in [from, to).
bool is_sound_count(std::int64_t count, Offset from, Offset to) {
    return count >= kNotCounted && count <= to.since(from);
}

bool is_sound(const Segment& segment) {
    const bool is_counted = segment.record_count != kNotCounted;
    return segment.base_offset.value >= 0 && segment.end_offset >= segment.base_offset &&
           segment.size_bytes <= UINT32_MAX && !(is_counted && segment.is_empty()) &&
           is_sound_count(segment.record_count, segment.base_offset, segment.end_offset) &&
           (segment.size_bytes == 0) == (segment.end_offset == segment.base_offset);
}

void put_producer(Writer& out, ProducerId id, const ProducerState& state) {
    out.put(id.value);
    out.put(state.epoch.value);
    out.put(state.batch_count);
    out.put(static_cast<std::uint8_t>(state.is_whole));
    out.put(state.last_timestamp.ms);
    for (std::size_t i = 0; i < state.batch_count; ++i) {
        const ProducerBatch& batch = state.batches[i];
        out.put(batch.last_sequence);
        out.put(batch.offset_delta);
        out.put(batch.last_offset.value);
        out.put(batch.timestamp.ms);
    }
}

/// Producer ids must ascend. `after` is the previous id.
Result<ProducerId> take_producer(Reader& in, ProducerId after, ProducerMap& producers) {
    if (in.left() < kProducerSize) return unexpected(Error::kBadLength);
    const ProducerId id{in.take<std::int64_t>()};
    ProducerState state;
    state.epoch = ProducerEpoch{in.take<std::int16_t>()};
    state.batch_count = in.take<std::uint8_t>();
    const auto is_whole = in.take<std::uint8_t>();
    state.is_whole = is_whole != 0;
    state.last_timestamp = Timestamp{in.take<std::int64_t>()};
    if (state.batch_count > ProducerState::kBatchesMax || is_whole > 1 || id <= after) {
        return unexpected(Error::kBadContent);
    }
    if (in.left() < state.batch_count * kProducerBatchSize) return unexpected(Error::kBadLength);
    for (std::size_t i = 0; i < state.batch_count; ++i) {
        ProducerBatch& batch = state.batches[i];
        batch.last_sequence = in.take<std::int32_t>();
        batch.offset_delta = in.take<std::int32_t>();
        batch.last_offset = Offset{in.take<std::int64_t>()};
        batch.timestamp = Timestamp{in.take<std::int64_t>()};
        if (batch.last_sequence < 0 || batch.offset_delta < 0) {
            return unexpected(Error::kBadContent);
        }
    }
    producers.emplace(id, state);
    return id;
}

bool is_transactional(const ProducerState& state) {
    return state.has_open_transaction() || state.marker_offset != kNoOffset;
}

void put_transactions(Writer& out, const LogImage& image,
                      const std::vector<ProducerId>& producers) {
    out.put(static_cast<std::uint32_t>(producers.size()));
    out.put(static_cast<std::uint32_t>(image.aborted.size()));
    for (const ProducerId id : producers) {
        const ProducerState& state = image.producers.at(id);
        out.put(id.value);
        out.put(state.marker_offset.value);
        out.put(state.coordinator_epoch);
        out.put(state.transaction_start.value);
        out.put(state.transaction_records);
    }
    for (const AbortedTransaction& aborted : image.aborted) {
        out.put(aborted.producer_id.value);
        out.put(aborted.first_offset.value);
        out.put(aborted.marker_offset.value);
        out.put(aborted.last_stable_offset.value);
        out.put(aborted.record_count);
    }
}

/// Decodes the transaction section, which must fill the rest of the file.
Result<void> take_transactions(Reader& in, LogImage& image) {
    if (in.left() < kTransactionCountsSize) return unexpected(Error::kBadLength);
    const auto producer_count = in.take<std::uint32_t>();
    const auto aborted_count = in.take<std::uint32_t>();
    if (in.left() != std::uint64_t{producer_count} * kTransactionalSize +
                         std::uint64_t{aborted_count} * kAbortedSize) {
        return unexpected(Error::kBadLength);
    }
    const Offset end = image.segments.back().end_offset;
    std::set<Offset> starts;
    for (std::uint32_t i = 0; i < producer_count; ++i) {
        const auto producer = image.producers.find(ProducerId{in.take<std::int64_t>()});
        if (producer == image.producers.end()) return unexpected(Error::kBadContent);
        ProducerState& state = producer->second;
        state.marker_offset = Offset{in.take<std::int64_t>()};
        state.coordinator_epoch = in.take<std::int32_t>();
        state.transaction_start = Offset{in.take<std::int64_t>()};
        if (state.marker_offset < kNoOffset || state.marker_offset >= end ||
            state.transaction_start < kNoOffset || state.transaction_start >= end) {
            return unexpected(Error::kBadContent);
        }
        const bool is_open = state.has_open_transaction();
        state.transaction_records = in.take<std::int64_t>();
        const bool is_count_sound =
            is_open ? is_sound_count(state.transaction_records, state.transaction_start, end)
                    : state.transaction_records == 0;
        if (!is_count_sound) return unexpected(Error::kBadContent);
        // Two open transactions cannot start at the same offset.
        if (is_open && !starts.insert(state.transaction_start).second) {
            return unexpected(Error::kBadContent);
        }
    }
    image.aborted.reserve(aborted_count);
    Offset last = kNoOffset;
    for (std::uint32_t i = 0; i < aborted_count; ++i) {
        AbortedTransaction& aborted = image.aborted.emplace_back();
        aborted.producer_id = ProducerId{in.take<std::int64_t>()};
        aborted.first_offset = Offset{in.take<std::int64_t>()};
        aborted.marker_offset = Offset{in.take<std::int64_t>()};
        aborted.last_stable_offset = Offset{in.take<std::int64_t>()};
        aborted.record_count = in.take<std::int64_t>();
        if (aborted.first_offset < Offset{0} || aborted.marker_offset <= aborted.first_offset ||
            aborted.marker_offset <= last || aborted.marker_offset >= end ||
            !is_sound_count(aborted.record_count, aborted.first_offset, aborted.marker_offset)) {
            return unexpected(Error::kBadContent);
        }
        last = aborted.marker_offset;
    }
    return {};
}

/// Returns the size of the section.
Result<std::size_t> take_commit_index(ByteView rest, LogImage& image) {
    if (rest.size() < sizeof(std::uint32_t)) return unexpected(Error::kBadLength);
    const auto size = load_little_endian<std::uint32_t>(rest.data());
    rest = rest.subspan(sizeof(size));
    if (size > rest.size()) return unexpected(Error::kBadLength);
    DLOG_TRY_ASSIGN(image.commit_index, CommitIndex::decode(rest.first(size)));
    if (!image.commit_index.is_used()) return unexpected(Error::kBadContent);
    return sizeof(size) + size;
}

struct Counts {
    std::size_t sections_at = kCheckpointHeaderSize;
    std::uint32_t segments = 0;
    std::uint32_t epochs = 0;
    std::uint32_t producers = 0;
};

/// Checks everything that can be checked before the sections are read.
Result<Counts> take_header(ByteView file, LogImage& image) {
    if (file.size() < kCheckpointHeaderSize) return unexpected(Error::kBadLength);
    Reader in(file.first(kCheckpointHeaderSize));
    if (in.take<std::uint32_t>() != kMagic) return unexpected(Error::kBadMagic);
    if (in.take<std::uint16_t>() != kCheckpointVersion) return unexpected(Error::kBadVersion);
    const auto flags = in.take<std::uint16_t>();
    const auto crc = in.take<std::uint32_t>();
    Counts counts;
    counts.segments = in.take<std::uint32_t>();
    image.log_start_offset = Offset{in.take<std::int64_t>()};
    image.active_first_timestamp = Timestamp{in.take<std::int64_t>()};
    counts.epochs = in.take<std::uint32_t>();
    counts.producers = in.take<std::uint32_t>();
    if (in.take<std::uint64_t>() != file.size()) return unexpected(Error::kBadLength);
    if (crc != file_crc(file)) return unexpected(Error::kBadChecksum);
    image.cleaned_to = Offset{in.take<std::int64_t>()};
    const auto swapping = in.take<std::int64_t>();
    if (swapping > 0) image.swapping = Offset{swapping - 1};
    if ((flags & ~(kCleanFlag | kCommitIndexFlag | kTieredFlag)) != 0 ||
        image.cleaned_to < Offset{0} || swapping < 0 || counts.segments == 0) {
        return unexpected(Error::kBadContent);
    }
    image.is_clean = (flags & kCleanFlag) != 0;
    if ((flags & kCommitIndexFlag) != 0) {
        DLOG_TRY_ASSIGN(const std::size_t size,
                        take_commit_index(file.subspan(kCheckpointHeaderSize), image));
        counts.sections_at += size;
    }
    if ((flags & kTieredFlag) != 0) {
        Reader rest(file.subspan(counts.sections_at));
        if (rest.left() < sizeof(Offset)) return unexpected(Error::kBadLength);
        image.remote_end = Offset{rest.take<std::int64_t>()};
        if (!image.has_remote_range()) return unexpected(Error::kBadContent);
        counts.sections_at += sizeof(Offset);
    }
    const std::uint64_t least = std::uint64_t{counts.segments} * kSegmentSize +
                                std::uint64_t{counts.epochs} * kEpochSize +
                                std::uint64_t{counts.producers} * kProducerSize;
    if (least > file.size() - counts.sections_at) return unexpected(Error::kBadLength);
    return counts;
}

}  // namespace

Buffer encode_checkpoint(const LogImage& image) {
    DLOG_ASSERT(!image.segments.empty());
    std::vector<ProducerId> ids;
    std::size_t size = kCheckpointHeaderSize + image.segments.size() * kSegmentSize +
                       image.epochs.size() * kEpochSize;
    for (const auto& [id, state] : image.producers) {
        ids.push_back(id);
        size += kProducerSize + state.batch_count * kProducerBatchSize;
    }
    std::ranges::sort(ids);  // makes the encoding deterministic
    std::vector<ProducerId> transactional = ids;
    std::erase_if(transactional,
                  [&](ProducerId id) { return !is_transactional(image.producers.at(id)); });
    size += kTransactionCountsSize + transactional.size() * kTransactionalSize +
            image.aborted.size() * kAbortedSize;
    const bool is_stamped = image.commit_index.is_used();
    const std::string commit_index = is_stamped ? image.commit_index.encode() : std::string();
    if (is_stamped) size += sizeof(std::uint32_t) + commit_index.size();
    if (image.has_remote_range()) size += sizeof(Offset);

    Buffer file = Buffer::allocate(size);
    Writer out(file.mutable_data());
    out.put(kMagic);
    out.put(kCheckpointVersion);
    out.put(static_cast<std::uint16_t>((image.is_clean ? kCleanFlag : 0) |
                                       (is_stamped ? kCommitIndexFlag : 0) |
                                       (image.has_remote_range() ? kTieredFlag : 0)));
    out.put(std::uint32_t{0});
    out.put(static_cast<std::uint32_t>(image.segments.size()));
    out.put(image.log_start_offset.value);
    out.put(image.active_first_timestamp.ms);
    out.put(static_cast<std::uint32_t>(image.epochs.size()));
    out.put(static_cast<std::uint32_t>(image.producers.size()));
    out.put(static_cast<std::uint64_t>(size));
    out.put(image.cleaned_to.value);
    out.put(image.swapping ? image.swapping->value + 1 : std::int64_t{0});
    if (is_stamped) out.put(static_cast<std::uint32_t>(commit_index.size()));
    out.put_bytes(as_bytes(commit_index));
    if (image.has_remote_range()) out.put(image.remote_end.value);
    for (const Segment& segment : image.segments) put_segment(out, segment);
    for (const EpochStart& epoch : image.epochs) {
        out.put(epoch.epoch.value);
        out.put(epoch.start_offset.value);
    }
    for (const ProducerId id : ids) put_producer(out, id, image.producers.at(id));
    put_transactions(out, image, transactional);
    DLOG_ASSERT(out.at() == file.data() + size, size);
    store_little_endian(file.mutable_data() + kCrcAt, file_crc(file.view()));
    return file;
}

Result<LogImage> decode_checkpoint(ByteView file) {
    LogImage image;
    DLOG_TRY_ASSIGN(const Counts counts, take_header(file, image));
    Reader in(file.subspan(counts.sections_at));

    image.segments.reserve(counts.segments);
    for (std::uint32_t i = 0; i < counts.segments; ++i) {
        const Segment segment = take_segment(in);
        if (!is_sound(segment)) return unexpected(Error::kBadContent);
        // An empty segment cannot be followed by another one.
        if (i > 0 && (segment.base_offset < image.segments.back().end_offset ||
                      image.segments.back().is_empty())) {
            return unexpected(Error::kBadContent);
        }
        image.segments.push_back(segment);
    }
    if (image.log_start_offset < Offset{0} ||
        image.local_log_start_offset() > image.segments.back().end_offset) {
        return unexpected(Error::kBadContent);
    }
    const auto is_swapping = [&](const Segment& segment) {
        return segment.base_offset == image.swapping;
    };
    if (image.cleaned_to > image.segments.back().end_offset ||
        (image.swapping && std::ranges::none_of(image.segments, is_swapping))) {
        return unexpected(Error::kBadContent);
    }
    image.epochs.reserve(counts.epochs);
    for (std::uint32_t i = 0; i < counts.epochs; ++i) {
        EpochStart epoch;
        epoch.epoch = LeaderEpoch{in.take<std::int32_t>()};
        epoch.start_offset = Offset{in.take<std::int64_t>()};
        if (i > 0 && (epoch.epoch <= image.epochs.back().epoch ||
                      epoch.start_offset <= image.epochs.back().start_offset)) {
            return unexpected(Error::kBadContent);
        }
        image.epochs.push_back(epoch);
    }
    image.producers.reserve(counts.producers);
    ProducerId last = kNoProducer;
    for (std::uint32_t i = 0; i < counts.producers; ++i) {
        DLOG_TRY_ASSIGN(last, take_producer(in, last, image.producers));
    }
    DLOG_TRY(take_transactions(in, image));
    const Offset end = image.segments.back().end_offset;
    if (!image.commit_index.is_used()) {
        image.commit_index = CommitIndex(image.segments.front().base_offset, end);
    }
    if (image.commit_index.end() > end) return unexpected(Error::kBadContent);
    return image;
}

LogImage empty_image(Offset start_offset) {
    LogImage image;
    image.log_start_offset = start_offset;
    image.is_clean = true;
    image.commit_index = CommitIndex(start_offset, start_offset);
    image.segments.push_back({.base_offset = start_offset, .end_offset = start_offset});
    return image;
}

}  // namespace dlog::storage
