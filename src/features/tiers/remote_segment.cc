#include "tiers/remote_segment.h"

#include <algorithm>
#include <charconv>
#include <vector>

#include "base/ascii.h"
#include "base/hex.h"
#include "base/split.h"
#include "base/text.h"
#include "storage/record_count.h"
#include "tiers/segment_fields.h"
#include "tiers/segment_index.h"

namespace dlog::tiers {
namespace {

constexpr std::size_t kClusterIdBytesMax = 64;
constexpr std::size_t kWordDigits = 16;
/// Keeps sums of object sizes far from overflow.
constexpr std::int64_t kSegmentBytesMax = std::int64_t{1} << 40;

std::string segment_stem(const SegmentId& id) {
    constexpr std::size_t kOffsetDigits = 20;
    return object_prefix(id.owner) + zero_padded(id.start.value, kOffsetDigits) + '.' +
           std::to_string(id.claim.value) + '.' + std::to_string(id.created.ms) + '.' +
           hex(id.random, kWordDigits);
}

/// Returns 0 for anything but a number. The caller detects that by formatting the name again.
template <class T>
T name_field(std::string_view text, int base = 10) {
    T value = 0;
    std::from_chars(text.data(), text.data() + text.size(), value, base);
    return std::max<T>(value, 0);
}

}  // namespace

bool is_valid_cluster_id(std::string_view id) {
    const auto is_safe = [](char c) { return is_alphanumeric(c) || c == '-' || c == '_'; };
    return !id.empty() && id.size() <= kClusterIdBytesMax && std::ranges::all_of(id, is_safe);
}

std::string object_prefix(const Owner& owner) {
    return owner.cluster_id + '/' + hex(owner.topic_id.high, kWordDigits) +
           hex(owner.topic_id.low, kWordDigits) + '/' + std::to_string(owner.partition.value) + '/';
}

std::string log_object_name(const SegmentId& id) {
    return segment_stem(id) + ".log";
}

std::string index_object_name(const SegmentId& id) {
    return segment_stem(id) + ".meta";
}

std::optional<SegmentId> parse_object_name(std::string_view name) {
    const std::vector<std::string_view> path = split_at(name, '/');
    if (path.size() != 4 || !is_valid_cluster_id(path[0]) || path[1].size() != 2 * kWordDigits) {
        return std::nullopt;
    }
    const std::vector<std::string_view> fields = split_at(path[3], '.');
    if (fields.size() != 5) return std::nullopt;
    SegmentId id{
        .owner = {.cluster_id = std::string(path[0]),
                  .topic_id = {name_field<std::uint64_t>(path[1].substr(0, kWordDigits), 16),
                               name_field<std::uint64_t>(path[1].substr(kWordDigits), 16)},
                  .partition = PartitionId(name_field<std::int32_t>(path[2]))},
        .start = Offset(name_field<std::int64_t>(fields[0])),
        .claim = ClaimId(name_field<std::int64_t>(fields[1])),
        .created = {name_field<std::int64_t>(fields[2])},
        .random = name_field<std::uint64_t>(fields[3], 16)};
    if (name != log_object_name(id) && name != index_object_name(id)) return std::nullopt;
    return id;
}

void put_segment(std::string& out, const RemoteSegment& segment) {
    const SegmentId& id = segment.id;
    FieldWriter fields(out);
    fields.number(std::ssize(id.owner.cluster_id));
    out += id.owner.cluster_id;
    fields.word(id.owner.topic_id.high);
    fields.word(id.owner.topic_id.low);
    fields.number(id.owner.partition.value);
    fields.number(id.start.value);
    fields.number(id.claim.value);
    fields.number(id.created.ms);
    fields.word(id.random);
    fields.number(segment.end.since(id.start));
    fields.size(segment.log_bytes);
    fields.size(segment.meta_bytes);
    fields.size(segment.index_bytes);
    fields.hash(segment.index_hash);
    fields.timestamp(segment.max_timestamp);
    fields.timestamp(segment.last_append);
    fields.number(segment.earliest_commit.value);
    fields.number(segment.latest_commit.since(segment.earliest_commit));
    fields.number(segment.record_count - storage::kNotCounted);
}

storage::Result<RemoteSegment> take_segment(ByteView& in) {
    RemoteSegment segment;
    SegmentId& id = segment.id;
    FieldReader fields(in);
    id.owner.cluster_id = as_text(fields.bytes(fields.size(kClusterIdBytesMax)));
    id.owner.topic_id.high = fields.word();
    id.owner.topic_id.low = fields.word();
    id.owner.partition.value = static_cast<std::int32_t>(fields.number(INT32_MAX));
    id.start.value = fields.number();
    id.claim.value = fields.number();
    id.created.ms = fields.number();
    id.random = fields.word();
    segment.end = id.start + fields.number(INT64_MAX - id.start.value);
    segment.log_bytes = fields.size(kSegmentBytesMax);
    segment.meta_bytes = fields.size(kSegmentBytesMax);
    segment.index_bytes = fields.size(std::min(segment.meta_bytes, kIndexBytesMax));
    segment.index_hash = fields.hash();
    segment.max_timestamp = fields.timestamp();
    segment.last_append = fields.timestamp();
    segment.earliest_commit.value = fields.number(kHybridTimeMax.value - 1);
    segment.latest_commit =
        segment.earliest_commit + fields.number(kHybridTimeMax.since(segment.earliest_commit) - 1);
    segment.record_count = fields.number() + storage::kNotCounted;
    fields.require(is_valid_cluster_id(id.owner.cluster_id) && segment.end > id.start);
    DLOG_TRY(fields.result());
    return segment;
}

}  // namespace dlog::tiers
