#include "record/end_marker.h"

#include <algorithm>
#include <array>

#include "base/assert.h"
#include "base/result.h"
#include "record/batch.h"
#include "record/builder.h"
#include "record/record_format.h"

namespace dlog::record {

namespace {

// A control record's key: version and type, 16 bits each. A marker's value: version (16 bits) and
// the coordinator's epoch (32 bits). Later versions only add fields at the end.
constexpr std::size_t kKeySize = 4;
constexpr std::size_t kTypeAt = 2;
constexpr std::size_t kValueSize = 6;
constexpr std::size_t kCoordinatorEpochAt = 2;
// DLog appends the commit timestamp (64 bits), which Kafka's clients ignore.
constexpr std::size_t kTimedValueSize = kValueSize + 8;

constexpr std::int16_t kAbort = 0;
constexpr std::int16_t kCommit = 1;

}  // namespace

Buffer build_end_marker(const EndMarker& marker, Timestamp now) {
    DLOG_ASSERT(marker.producer_id.value >= 0 && marker.producer_epoch.value >= 0,
                marker.producer_id, marker.producer_epoch);
    std::array<std::uint8_t, kKeySize> key{};
    std::array<std::uint8_t, kTimedValueSize> value{};
    store_big_endian(key.data() + kTypeAt, marker.is_commit ? kCommit : kAbort);
    store_big_endian(value.data() + kCoordinatorEpochAt, marker.coordinator_epoch);
    store_big_endian(value.data() + kValueSize, marker.commit_time.value);
    const bool is_timed = marker.is_commit && marker.commit_time > HybridTime{};
    BatchBuilder builder({.producer_id = marker.producer_id,
                          .producer_epoch = marker.producer_epoch,
                          .is_transactional = true,
                          .is_control = true});
    builder.append(now, ByteView(key),
                   ByteView(value).first(is_timed ? kTimedValueSize : kValueSize));
    auto batch = builder.build();
    DLOG_ASSERT(batch.has_value());  // Only compression can fail.
    return *std::move(batch);
}

Result<EndMarker> read_end_marker(ByteView batch) {
    DLOG_TRY_ASSIGN(const BatchHeader header, read_batch_header(batch));
    if (header.size_bytes() > batch.size()) return unexpected(Error::kTruncated);
    if (!header.is_control() || header.is_compressed()) return unexpected(Error::kBadAttributes);
    if (header.record_count == 0) return unexpected(Error::kBadCount);
    const std::uint8_t* const end = batch.data() + header.size_bytes();
    std::int32_t size = 0;
    const std::uint8_t* const body = codec::read_varint(batch.data() + kBatchHeaderSize, end, size);
    if (body == nullptr || size < 0 || size > end - body) return unexpected(Error::kCorruptRecord);
    RecordFields record;
    if (!read_record_body(body, body + size, record)) return unexpected(Error::kCorruptRecord);
    const auto bytes_of = [](const std::uint8_t* data, std::int32_t bytes) {
        return ByteView(data, static_cast<std::size_t>(std::max(bytes, 0)));
    };
    return end_marker_of(header, {.key = bytes_of(record.key, record.key_size),
                                  .value = bytes_of(record.value, record.value_size)});
}

Result<EndMarker> end_marker_of(const BatchHeader& batch, const Record& record) {
    if (!batch.is_control() || !batch.has_producer()) return unexpected(Error::kBadAttributes);
    const ByteView key = record.key.value_or(ByteView{});
    const ByteView value = record.value.value_or(ByteView{});
    if (key.size() < kKeySize) return unexpected(Error::kCorruptRecord);
    const auto type = load_big_endian<std::int16_t>(key.data() + kTypeAt);
    if (type != kAbort && type != kCommit) return unexpected(Error::kControlBatch);
    if (value.size() < kValueSize) return unexpected(Error::kCorruptRecord);
    const bool is_timed = type == kCommit && value.size() >= kTimedValueSize;
    const auto time = is_timed ? load_big_endian<std::int64_t>(value.data() + kValueSize) : 0;
    return EndMarker{
        .producer_id = batch.producer_id,
        .producer_epoch = batch.producer_epoch,
        .coordinator_epoch = load_big_endian<std::int32_t>(value.data() + kCoordinatorEpochAt),
        .is_commit = type == kCommit,
        .commit_time = HybridTime(is_hybrid_time(time) ? time : 0)};
}

}  // namespace dlog::record
