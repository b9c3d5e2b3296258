#include "console/live_route.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "access/tenant.h"
#include "base/json.h"
#include "base/result.h"
#include "client/admin/admin.h"
#include "console/record_list.h"
#include "console/record_query.h"
#include "console/record_search.h"
#include "port/clock.h"
#include "web/json_response.h"
#include "web/user_client.h"

namespace dlog::console {

using http::Response;
using port::Task;

namespace {

constexpr std::size_t kLaterRecords = 100;
constexpr Duration kPace = seconds(1);
/// The time budget per second for reading new records. Records left unread are only counted.
constexpr Duration kReadMax = milliseconds(300);
constexpr Duration kLiveUpdateTimeout = seconds(5);

/// A search, and the records that it has found.
class Finding {
  public:
    Finding(RecordSearch search, const Filter& filter, std::size_t count_max)
        : search_(std::move(search)), filter_(filter), count_max_(count_max), list_(count_max) {}

    /// Continues the search. With `takes_any`, stops as soon as the result list is full, even if
    /// newer records remain.
    Task<client::Result<void>> go_on(client::Cluster& cluster, Instant until, bool takes_any) {
        const RecordSearch::Visit visit = [this](std::int32_t partition,
                                                 const record::Record& record) {
            if (!filter_.takes(record)) return true;
            ++found_;
            // Timestamps may be out of order, so also stop reading a partition once it has yielded
            // as many matches as the list can hold.
            return list_.add(partition, record) && ++found_in_[partition] < count_max_;
        };
        while (!search_.is_done() && cluster.ports().clock.now() < until &&
               !(takes_any && list_.is_full())) {
            DLOG_CO_TRY(co_await search_.step(cluster, &visit));
        }
        co_return client::Result<void>();
    }

    [[nodiscard]] const RecordSearch& search() const { return search_; }
    [[nodiscard]] const RecordList& list() const { return list_; }
    /// Returns the number of matching records that were dropped, plus the unread offsets.
    [[nodiscard]] std::int64_t left_out() const {
        return static_cast<std::int64_t>(found_ - list_.size()) + search_.unread();
    }

  private:
    RecordSearch search_;
    const Filter& filter_;
    const std::size_t count_max_;
    RecordList list_;
    std::size_t found_ = 0;
    std::map<std::int32_t, std::size_t> found_in_;
};

/// Searches backward for the newest records, then polls for new ones.
class LiveStream final : public EventStream {
  public:
    LiveStream(const Request& request, OpenStreams::Place place, RecordQuery query,
               const std::vector<OffsetRange>& ranges)
        : EventStream(request.core(), std::move(place), request.message.gone),
          turns_(request.context.turns),
          caller_(request.caller),
          query_(std::move(query)),
          is_past_(request.at.has_value()),
          silent_count_(count_silent(*query_.topic, ranges)) {
        for (const OffsetRange& range : ranges) ends_[range.partition] = range.end;
        first_.emplace(search_in(ranges), query_.filter, query_.limit);
    }

  private:
    Task<std::optional<Instant>> produce() override {
        const Instant next = core().ports.clock.now() + kPace;
        web::UserClient client(core(), caller_, gone());
        const auto sent = co_await send_news(client.cluster(), next);
        co_await client.close();
        if (gone().is_raised()) co_return std::nullopt;
        if (!sent) send(json_object({{"error", json_string(sent.error().text())}}));
        if (!sent || (is_past_ && !first_)) co_return std::nullopt;
        co_return next;
    }

    Task<client::Result<void>> send_news(client::Cluster& cluster, Instant until) {
        const Instant deadline = core().ports.clock.now() + kLiveUpdateTimeout;
        DLOG_CO_TRY_ASSIGN(const client::TopicInfoPtr topic,
                           co_await cluster.shape_of(query_.topic->name, deadline));
        if (topic->id != query_.topic->id) {
            co_return client::refused("the topic was deleted and recreated");
        }
        if (first_) co_return co_await send_first(cluster, until);
        const std::vector<OffsetRange> ranges =
            query_.selected(co_await ranges_of(cluster, topic, std::nullopt, deadline));
        const std::size_t silent_before =
            std::exchange(silent_count_, count_silent(*topic, ranges));
        Finding later(search_in(new_parts_of(ranges)), query_.filter, kLaterRecords);
        DLOG_CO_TRY(co_await later.go_on(cluster, core().ports.clock.now() + kReadMax, true));
        if (later.list().size() > 0 || later.left_out() > 0 || silent_count_ != silent_before) {
            send_event(false, later.list().json(), later.left_out(), 0);
        }
        co_return client::Result<void>();
    }

    Task<client::Result<void>> send_first(client::Cluster& cluster, Instant until) {
        DLOG_CO_TRY(co_await first_->go_on(cluster, until, false));
        const RecordList& list = first_->list();
        const bool is_done = first_->search().is_done();
        const bool has_changed = std::exchange(sent_version_, list.version()) != list.version();
        send_event(has_changed, has_changed ? list.json() : "[]", 0,
                   is_done ? 0 : first_->search().unread());
        if (is_done) first_.reset();
        co_return client::Result<void>();
    }

    /// Returns the new offset ranges. The starting partition rotates, because there may be more new
    /// records than can be read.
    std::vector<OffsetRange> new_parts_of(std::vector<OffsetRange> ranges) {
        for (OffsetRange& range : ranges) {
            Offset& end = ends_[range.partition];
            range.first = std::max(range.first, end);
            end = std::max(range.end, end);
        }
        if (!ranges.empty())
            std::ranges::rotate(
                ranges, ranges.begin() + static_cast<std::ptrdiff_t>(round_++ % ranges.size()));
        return ranges;
    }

    std::size_t count_silent(const client::TopicInfo& topic,
                             const std::vector<OffsetRange>& ranges) const {
        return (query_.partition ? 1 : topic.partitions.size()) - ranges.size();
    }

    RecordSearch search_in(const std::vector<OffsetRange>& ranges) {
        RecordSearch search(turns_, access::charged_user(caller_.principal.name),
                            query_.topic->name, ranges);
        search.decode_on(core());
        return search;
    }

    void send_event(bool begins, std::string records, std::int64_t passed_over,
                    std::int64_t unsearched) {
        send(json_object({{"begins", json_bool(begins)},
                          {"records", std::move(records)},
                          {"passed_over", std::to_string(passed_over)},
                          {"unsearched", std::to_string(unsearched)},
                          {"silent_partitions", std::to_string(silent_count_)}}));
    }

    ReadTurns& turns_;
    const access::Caller caller_;
    const RecordQuery query_;
    const bool is_past_;
    /// The number of partitions whose leader did not respond to the last poll.
    std::size_t silent_count_;
    /// The offset at which new records start, by partition.
    std::map<std::int32_t, Offset> ends_;
    /// The initial search for the newest records; empty once it has finished.
    std::optional<Finding> first_;
    /// The version of the result list that was last sent.
    std::optional<std::uint64_t> sent_version_;
    std::size_t round_ = 0;
};

/// Detects that all records were deleted. An empty response would wrongly suggest that none had
/// been written yet.
bool has_lost_all(const std::vector<OffsetRange>& ranges) {
    return std::ranges::all_of(ranges,
                               [](const OffsetRange& range) { return range.first == range.end; }) &&
           std::ranges::any_of(ranges,
                               [](const OffsetRange& range) { return range.first > Offset{0}; });
}

Task<Response> reject_too_early(const Request* request, std::string name,
                                std::vector<OffsetRange> ranges) {
    std::vector<std::int32_t> partitions;
    for (const OffsetRange& range : ranges) partitions.push_back(range.partition);
    const auto oldest = co_await client::list_offsets(request->cluster, name, std::move(partitions),
                                                      Timestamp{0}, request->deadline);
    if (!oldest) co_return web::rejection_of(oldest.error());
    Timestamp earliest = request->core().shard.wall_now();
    for (const client::ListedOffset& one : *oldest) {
        if (one.offset != kNoOffset) earliest = std::min(earliest, one.timestamp);
    }
    co_return web::too_early(
        "Records are available only", earliest,
        "The history is limited by the topic's retention.ms and retention.bytes.");
}

}  // namespace

Task<RouteResult<Response>> follow_topic(const Request* request, std::string name) {
    DLOG_CO_TRY_ASSIGN(RecordQuery query, co_await record_query(request, name, kRecordLimitMax));
    OpenStreams::Place place =
        request->context.streams.enter(access::charged_user(request->caller.principal.name));
    if (place == nullptr) co_return OpenStreams::rejection();
    const std::vector<OffsetRange> ranges = query.selected(
        co_await ranges_of(request->cluster, query.topic, request->at, request->deadline));
    if (request->at && has_lost_all(ranges))
        co_return co_await reject_too_early(request, name, ranges);
    co_return EventStream::respond(
        std::make_unique<LiveStream>(*request, std::move(place), std::move(query), ranges));
}

}  // namespace dlog::console
