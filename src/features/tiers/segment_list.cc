#include "tiers/segment_list.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/assert.h"
#include "base/hex.h"
#include "base/result.h"
#include "storage/record_count.h"
#include "tiers/segment_fields.h"

namespace dlog::tiers {
namespace {

constexpr std::int64_t kListVersion = 1;
constexpr std::string_view kPageMagic = "DLTP";
/// These keep sums over a whole list, and increments, far from overflow.
constexpr std::int64_t kPageLogBytesMax = std::int64_t{1} << 50;
constexpr std::int64_t kCounterMax = std::int64_t{1} << 62;

void put_unlisted(std::string& out, const Unlisted& unlisted) {
    FieldWriter fields(out);
    fields.number(unlisted.sequence);
    fields.timestamp(unlisted.deletable_at);
    fields.number(unlisted.segment ? 0 : (unlisted.keeps_page ? 2 : 1));
    if (unlisted.segment) return put_segment(out, *unlisted.segment);
    fields.number(unlisted.from.value);
    fields.number(unlisted.to.value);
    put_page_reference(out, *unlisted.page);
}

storage::Result<Unlisted> take_unlisted(ByteView& in) {
    Unlisted unlisted;
    FieldReader fields(in);
    unlisted.sequence = fields.number();
    unlisted.deletable_at = fields.timestamp();
    const std::int64_t kind = fields.number(2);
    if (kind > 0) {
        unlisted.keeps_page = kind == 2;
        unlisted.from.value = fields.number();
        unlisted.to.value = fields.number();
    }
    DLOG_TRY(fields.result());
    if (kind == 0) {
        DLOG_TRY_ASSIGN(unlisted.segment, take_segment(in));
    } else {
        DLOG_TRY_ASSIGN(unlisted.page, take_page_reference(in));
    }
    return unlisted;
}

bool has_no_gap(const SegmentList& list) {
    if (list.is_empty()) return list.start == list.end;
    Offset next = list.total().start;
    if (next > list.start) return false;
    for (const ListPage& page : list.pages) {
        if (page.extent.start != next) return false;
        next = page.extent.end;
    }
    for (const RemoteSegment& segment : list.recent) {
        if (segment.start() != next) return false;
        next = segment.end;
    }
    return next == list.end && list.start < list.end;
}

}  // namespace

void Extent::extend(const Extent& next) {
    if (segment_count == 0) {
        *this = next;
        return;
    }
    end = next.end;
    segment_count += next.segment_count;
    log_bytes += next.log_bytes;
    max_timestamp = std::max(max_timestamp, next.max_timestamp);
    last_append = std::max(last_append, next.last_append);
    earliest_commit = std::min(earliest_commit, next.earliest_commit);
    latest_commit = std::max(latest_commit, next.latest_commit);
    const bool is_counted = record_count >= 0 && next.record_count >= 0 &&
                            next.record_count < kCounterMax - record_count;
    record_count = is_counted ? record_count + next.record_count : storage::kNotCounted;
}

Extent extent_of(const RemoteSegment& segment) {
    return {.start = segment.start(),
            .end = segment.end,
            .segment_count = 1,
            .log_bytes = segment.log_bytes,
            .max_timestamp = segment.max_timestamp,
            .last_append = segment.last_append,
            .earliest_commit = segment.earliest_commit,
            .latest_commit = segment.latest_commit,
            .record_count = segment.record_count};
}

Extent extent_of(std::span<const RemoteSegment> segments) {
    Extent extent;
    for (const RemoteSegment& segment : segments) extent.extend(extent_of(segment));
    return extent;
}

Extent SegmentList::total() const {
    Extent extent{.start = start, .end = end};
    for (const ListPage& page : pages) extent.extend(page.extent);
    for (const RemoteSegment& segment : recent) extent.extend(extent_of(segment));
    return extent;
}

bool are_consecutive(std::span<const RemoteSegment> segments) {
    const auto is_break = [](const RemoteSegment& one, const RemoteSegment& next) {
        return one.end != next.start();
    };
    return std::ranges::adjacent_find(segments, is_break) == segments.end();
}

void put_page_reference(std::string& out, const ListPage& page) {
    const Extent& extent = page.extent;
    FieldWriter fields(out);
    fields.number(page.claim.value);
    fields.number(page.created.ms);
    fields.word(page.random);
    fields.size(page.size_bytes);
    fields.hash(page.hash);
    fields.number(extent.start.value);
    fields.number(extent.end.since(extent.start));
    fields.number(extent.segment_count);
    fields.size(extent.log_bytes);
    fields.timestamp(extent.max_timestamp);
    fields.timestamp(extent.last_append);
    fields.number(extent.earliest_commit.value);
    fields.number(extent.latest_commit.value);
    fields.number(extent.record_count - storage::kNotCounted);
}

storage::Result<ListPage> take_page_reference(ByteView& in) {
    ListPage page;
    Extent& extent = page.extent;
    FieldReader fields(in);
    page.claim.value = fields.number();
    page.created.ms = fields.number();
    page.random = fields.word();
    page.size_bytes = fields.size(kPageBytesMax);
    page.hash = fields.hash();
    extent.start.value = fields.number();
    extent.end = extent.start + fields.number(INT64_MAX - extent.start.value);
    extent.segment_count = fields.number(kPageEntriesMax);
    extent.log_bytes = fields.size(kPageLogBytesMax);
    extent.max_timestamp = fields.timestamp();
    extent.last_append = fields.timestamp();
    extent.earliest_commit.value = fields.number(kHybridTimeMax.value - 1);
    extent.latest_commit.value = fields.number(kHybridTimeMax.value - 1);
    extent.record_count = fields.number() + storage::kNotCounted;
    fields.require(extent.segment_count > 0 && extent.end > extent.start);
    DLOG_TRY(fields.result());
    return page;
}

void put_table(FieldWriter& fields, const TablePointer& table) {
    fields.number(table.version);
    fields.text(table.bytes);
}

TablePointer take_table(FieldReader& fields) {
    return {fields.number(kCounterMax), fields.text(TablePointer::kBytesMax)};
}

void put_list(std::string& out, const SegmentList& list) {
    FieldWriter fields(out);
    fields.number(kListVersion);
    put_table(fields, list.table);
    fields.key(list.key);
    fields.number(static_cast<std::int64_t>(list.state));
    fields.term(list.leader);
    fields.number(list.claim.value);
    fields.number(list.sequence);
    fields.number(list.replaced_sequence);
    fields.number(list.metadata_recoveries);
    fields.number(list.manifest_sequence);
    fields.timestamp(list.purge_at);
    fields.number(list.start.value);
    fields.number(list.end.value);
    fields.size(list.pages.size());
    fields.size(list.recent.size());
    fields.size(list.unlisted.size());
    for (const ListPage& page : list.pages) put_page_reference(out, page);
    for (const RemoteSegment& segment : list.recent) put_segment(out, segment);
    for (const Unlisted& unlisted : list.unlisted) put_unlisted(out, unlisted);
}

storage::Result<SegmentList> take_list(ByteView& in) {
    SegmentList list;
    FieldReader fields(in);
    fields.require(fields.number() == kListVersion, storage::Error::kBadVersion);
    list.table = take_table(fields);
    list.key = fields.key();
    list.state = static_cast<ListState>(fields.number(std::to_underlying(ListState::kDeleted)));
    list.leader = fields.term();
    list.claim.value = fields.number(kCounterMax);
    list.sequence = fields.number(kCounterMax);
    list.replaced_sequence = fields.number(list.sequence);
    list.metadata_recoveries = fields.number();
    list.manifest_sequence = fields.number(list.sequence);
    list.purge_at = fields.timestamp();
    list.start.value = fields.number();
    list.end.value = fields.number();
    const std::size_t pages = fields.size(kListItemsMax);
    const std::size_t recent = fields.size(kListItemsMax - pages);
    const std::size_t unlisted = fields.size(kListItemsMax - pages - recent);
    DLOG_TRY(fields.result());
    while (list.pages.size() < pages) {
        DLOG_TRY_ASSIGN(list.pages.emplace_back(), take_page_reference(in));
    }
    while (list.recent.size() < recent) {
        DLOG_TRY_ASSIGN(list.recent.emplace_back(), take_segment(in));
    }
    while (list.unlisted.size() < unlisted) {
        DLOG_TRY_ASSIGN(list.unlisted.emplace_back(), take_unlisted(in));
    }
    if (!has_no_gap(list)) return unexpected(storage::Error::kBadContent);
    return list;
}

std::string page_object_name(const Owner& owner, const ListPage& page) {
    return object_prefix(owner) + "pages/" + std::to_string(page.claim.value) + '.' +
           std::to_string(page.created.ms) + '.' + hex(page.random, 2 * sizeof page.random);
}

std::string table_prefix(const std::string& cluster_id, TopicId topic) {
    return cluster_id + "/iceberg/" + hex(topic.high, 16) + hex(topic.low, 16) + '/';
}

std::string encode_page(std::span<const RemoteSegment> segments, ListPage& page) {
    DLOG_ASSERT(!segments.empty() && segments.size() <= kPageEntriesMax, segments.size());
    DLOG_ASSERT(are_consecutive(segments));
    std::string out(kPageMagic);
    FieldWriter fields(out);
    fields.number(kListVersion);
    fields.size(segments.size());
    for (const RemoteSegment& segment : segments) put_segment(out, segment);
    DLOG_ASSERT(out.size() <= kPageBytesMax, out.size());
    page.size_bytes = out.size();
    page.hash = merkle::blake3(as_bytes(out));
    page.extent = extent_of(segments);
    return out;
}

storage::Result<std::vector<RemoteSegment>> decode_page(const ListPage& page, ByteView bytes) {
    FieldReader fields(bytes);
    fields.require(bytes.size() == page.size_bytes, storage::Error::kBadLength);
    fields.require(merkle::blake3(bytes) == page.hash, storage::Error::kBadChecksum);
    fields.require(as_text(fields.bytes(kPageMagic.size())) == kPageMagic,
                   storage::Error::kBadMagic);
    fields.require(fields.number() == kListVersion, storage::Error::kBadVersion);
    const std::size_t count = fields.size(kPageEntriesMax);
    DLOG_TRY(fields.result());
    std::vector<RemoteSegment> segments;
    for (std::size_t i = 0; i < count; ++i) {
        DLOG_TRY_ASSIGN(RemoteSegment segment, take_segment(bytes));
        if (segment.start() < page.extent.start || segment.end > page.extent.end) continue;
        segments.push_back(std::move(segment));
    }
    fields.require(bytes.empty(), storage::Error::kBadLength);
    fields.require(are_consecutive(segments) && extent_of(segments) == page.extent);
    DLOG_TRY(fields.result());
    return segments;
}

}  // namespace dlog::tiers
