#include "console/browse_route.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "access/tenant.h"
#include "base/json.h"
#include "base/result.h"
#include "client/admin/overview.h"
#include "client/start_point.h"
#include "console/record_list.h"
#include "console/record_page.h"
#include "console/record_query.h"
#include "console/record_search.h"
#include "port/clock.h"
#include "web/json_response.h"
#include "web/user_client.h"

namespace dlog::console {

using http::Response;
using port::Task;

namespace {

constexpr std::int64_t kPageRecords = 100;
/// A page costs a fetch for each partition, and its cursors must fit into a URL.
constexpr std::size_t kBrowsedPartitionsMax = 256;
/// A search that finds too little returns a short page after this time.
constexpr Duration kPageSearchTime = seconds(2);
/// Shared by the parts of a page.
constexpr std::size_t kPartsBytesMax = 8 << 20;

struct PageStart {
    PageCursor cursor;
    Direction direction = Direction::kForward;
};

Response reject_leaderless() {
    return web::json_rejection(503, "The leader of a partition is not responding.",
                               "Retry, or select another partition.");
}

RouteResult<PageStart> start_at_cursor(const std::string& text, Direction direction,
                                       const std::vector<OffsetRange>& ranges) {
    auto cursor = parse_cursor(text);
    if (!cursor || cursor->size() > ranges.size()) {
        return unexpected(web::json_rejection(400, "The cursor is not valid for these partitions.",
                                              "Use older or newer from the previous response."));
    }
    // Partitions may have been added, and records deleted, since the previous page.
    cursor->resize(ranges.size(), Offset{0});
    for (std::size_t i = 0; i < ranges.size(); ++i)
        (*cursor)[i] = std::clamp((*cursor)[i], ranges[i].first, ranges[i].end);
    return PageStart{*std::move(cursor), direction};
}

/// Returns the offset of the first committed record of `range` at or after `time`, or its end.
/// ListOffsets also matches aborted records and transaction markers, and older records can follow
/// those, such as imported ones.
Task<RouteResult<Offset>> first_committed_from(const Request* request, std::string topic,
                                               OffsetRange range, Timestamp time) {
    Offset found = range.end;
    const RecordSearch::Visit visit = [&](std::int32_t /*partition*/,
                                          const record::Record& record) {
        if (record.timestamp >= time) found = std::min(found, record.offset);
        return found == range.end;
    };
    // The first offset usually matches, and takes only a small fetch.
    for (const Offset end : {std::min(range.first + 1, range.end), range.end}) {
        RecordSearch search(request->context.turns,
                            access::charged_user(request->caller.principal.name), topic,
                            {{range.partition, range.first, end}}, Direction::kForward);
        while (found == range.end && !search.is_done()) {
            if (request->core().ports.clock.now() > request->deadline) {
                co_return unexpected(web::json_rejection(
                    503, "The search for the first record at that time timed out.",
                    "Start from an offset, or filter by _timestamp in SQL."));
            }
            DLOG_CO_TRY(as_route_result(co_await search.step(request->cluster, &visit)));
        }
    }
    co_return found;
}

Task<RouteResult<PageStart>> page_start(const Request* request, client::TopicInfoPtr topic,
                                        std::vector<OffsetRange> ranges) {
    const http::RequestHead& head = request->message.head;
    const std::string* const from = head.parameter("from");
    const std::string* const after = head.parameter("after");
    const std::string* const before = head.parameter("before");
    if (int{from != nullptr} + int{after != nullptr} + int{before != nullptr} > 1)
        co_return unexpected(web::json_rejection(400, "Use only one of from, after and before."));
    if (after != nullptr) co_return start_at_cursor(*after, Direction::kForward, ranges);
    if (before != nullptr) co_return start_at_cursor(*before, Direction::kBackward, ranges);
    const auto point = client::parse_start_point(from == nullptr ? "beginning" : *from,
                                                 request->core().shard.wall_now());
    if (!point) co_return unexpected(web::json_rejection(400, point.error()));
    using Kind = client::StartPoint::Kind;
    std::map<client::PartitionName, Offset> at_time;
    if (point->kind == Kind::kTime) {
        at_time = co_await client::list_cluster_offsets(request->cluster, {&topic, 1},
                                                        Timestamp{point->number}, request->deadline,
                                                        client::Isolation::kReadCommitted);
    }
    // No record follows the end, so that position selects the last page.
    PageStart start{{}, point->kind == Kind::kEnd ? Direction::kBackward : Direction::kForward};
    for (const auto& [partition, first, end] : ranges) {
        const client::PartitionName place{topic->name, partition};
        if (point->kind == Kind::kTime && !at_time.contains(place))
            co_return unexpected(reject_leaderless());
        Offset offset = point->within(first, end, at_time[place]);
        if (point->kind == Kind::kTime) {
            const OffsetRange rest{partition, offset, end};
            DLOG_CO_TRY_ASSIGN(offset, co_await first_committed_from(request, topic->name, rest,
                                                                     Timestamp{point->number}));
        }
        start.cursor.push_back(offset);
    }
    co_return start;
}

/// Reads `range` until `part` is full. Continues after `until` only if that is needed for progress.
Task<RouteResult<void>> fill_part(const Request* request, const RecordQuery* query,
                                  OffsetRange range, Direction direction, PagePart* part,
                                  Instant until) {
    const RecordSearch::Visit visit = [&](std::int32_t /*partition*/,
                                          const record::Record& record) {
        return !query->filter.takes(record) || part->add(record);
    };
    RecordSearch search(request->context.turns,
                        access::charged_user(request->caller.principal.name), query->topic->name,
                        {range}, direction);
    search.decode_on(request->core());
    const Offset start = search.boundary();
    while (!search.is_done() &&
           (search.boundary() == start || request->core().ports.clock.now() < until)) {
        DLOG_CO_TRY(as_route_result(co_await search.step(request->cluster, &visit)));
    }
    part->finish(search.boundary());
    co_return RouteResult<void>();
}

Task<RouteResult<Page>> read_page(const Request* request, const RecordQuery* query,
                                  const std::vector<OffsetRange>* ranges, const PageStart* start) {
    port::Clock& clock = request->core().ports.clock;
    const Instant until = clock.now() + kPageSearchTime;
    std::vector<PagePart> parts;
    std::size_t size_bytes = 0;
    for (std::size_t i = 0; i < ranges->size(); ++i) {
        OffsetRange range = (*ranges)[i];
        (start->direction == Direction::kForward ? range.first : range.end) = start->cursor[i];
        PagePart& part =
            parts.emplace_back(range.partition, start->direction, query->limit,
                               std::min(kPartsBytesMax / ranges->size(), Page::kBytesMax));
        // A part can exceed its share by one record. Later pages read the remaining partitions.
        if (size_bytes > 2 * kPartsBytesMax || clock.now() > request->deadline) {
            part.finish(start->cursor[i]);
            continue;
        }
        const Instant now = clock.now();
        const Duration share{(until - now).ns / static_cast<std::int64_t>(ranges->size() - i)};
        DLOG_CO_TRY(
            co_await fill_part(request, query, range, start->direction, &part, now + share));
        size_bytes += part.size_bytes();
    }
    co_return Page(std::move(parts), query->limit);
}

}  // namespace

Task<RouteResult<Response>> browse_topic(const Request* request, std::string name) {
    DLOG_CO_TRY_ASSIGN(const RecordQuery query, co_await record_query(request, name, kPageRecords));
    const std::size_t partition_count = query.partition ? 1 : query.topic->partitions.size();
    if (partition_count > kBrowsedPartitionsMax) {
        co_return web::json_rejection(
            400,
            "A page can merge at most " + std::to_string(kBrowsedPartitionsMax) + " partitions.",
            "Select one partition.");
    }
    const std::vector<OffsetRange> ranges = query.selected(
        co_await ranges_of(request->cluster, query.topic, request->at, request->deadline));
    if (ranges.size() < partition_count) co_return reject_leaderless();
    DLOG_CO_TRY_ASSIGN(const PageStart start, co_await page_start(request, query.topic, ranges));
    DLOG_CO_TRY_ASSIGN(const Page page, co_await read_page(request, &query, &ranges, &start));
    const bool is_forward = start.direction == Direction::kForward;
    const PageCursor& lower = is_forward ? start.cursor : page.next;
    const PageCursor& upper = is_forward ? page.next : start.cursor;
    std::int64_t older = 0;
    std::int64_t newer = 0;
    for (std::size_t i = 0; i < ranges.size(); ++i) {
        older += lower[i].since(ranges[i].first);
        newer += ranges[i].end.since(upper[i]);
    }
    co_return web::json_response(json_object({{"records", json_array(page.records)},
                                              {"older", json_string(cursor_text(lower))},
                                              {"newer", json_string(cursor_text(upper))},
                                              {"older_offsets", std::to_string(older)},
                                              {"newer_offsets", std::to_string(newer)}}));
}

}  // namespace dlog::console
