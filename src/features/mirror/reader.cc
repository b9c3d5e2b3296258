#include "mirror/reader.h"

#include <algorithm>
#include <set>
#include <string>
#include <string_view>

#include "base/assert.h"
#include "base/result.h"
#include "client/admin/admin.h"
#include "client/consumer/read_committed.h"
#include "client/partition_text.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "protocol/messages/fetch.h"
#include "transfer/requests.h"

namespace dlog::mirror {

using protocol::ErrorCode;
using protocol::FetchRequest;
using protocol::FetchResponse;

namespace {

constexpr std::int32_t kProbeBytes = 64 << 10;
constexpr std::int32_t kBulkBytes = 2 << 20;
constexpr std::int32_t kFetchRequestBytes = 8 << 20;
constexpr Duration kWithheldPause = milliseconds(5);
constexpr std::size_t kHeldBytesMax = 128 << 20;
constexpr std::int16_t kLastVersionWithNames = 12;

/// While records are flowing, use a short fetch wait: a partition that is still processing its last
/// batches misses the current request, and must wait for the next.
constexpr Duration kBusyWait = milliseconds(20);
constexpr Duration kIdleWait = milliseconds(500);
/// Each request lists all waiting partitions. This pause bounds the cost of many idle partitions.
constexpr Duration kPauseMin = milliseconds(5);
constexpr Duration kPauseForEach = microseconds(50);

/// Dequeues the reads for one request, at most one per partition.
std::vector<Reader::ReadPtr> take_reads(std::deque<Reader::ReadPtr>& queue) {
    std::vector<Reader::ReadPtr> reads;
    std::set<std::pair<std::string_view, std::int32_t>> named;
    for (Reader::ReadPtr& read : std::exchange(queue, {})) {
        if (read.use_count() == 1) continue;
        if (named.emplace(read->place.topic, read->place.partition).second) {
            reads.push_back(std::move(read));
        } else {
            queue.push_back(std::move(read));
        }
    }
    return reads;
}

FetchRequest request_for(const std::vector<Reader::ReadPtr>& reads, ReadKind kind, Duration wait) {
    FetchRequest request;
    request.max_wait_ms = client::wire_ms(wait, 0);
    request.min_bytes = kind == ReadKind::kWait ? 1 : 0;
    request.max_bytes = kFetchRequestBytes;
    request.isolation_level =
        std::to_underlying(kind == ReadKind::kDirty   ? client::Isolation::kReadCut
                           : kind == ReadKind::kProbe ? client::Isolation::kReadUncommitted
                                                      : client::Isolation::kReadCommitted);
    for (const Reader::ReadPtr& read : reads) {
        const Place& place = read->place;
        if (request.topics.empty() || request.topics.back().topic != place.topic ||
            request.topics.back().topic_id != place.id) {
            request.topics.push_back({.topic = place.topic, .topic_id = place.id});
        }
        auto& partition = request.topics.back().partitions.emplace_back();
        partition.partition = place.partition;
        partition.fetch_offset = read->from.value;
        partition.partition_max_bytes = read->bytes_max;
    }
    return request;
}

/// Indexes the partitions of a Fetch response, which identifies topics either by id or by name.
class FetchResponses {
  public:
    explicit FetchResponses(const FetchResponse& response) {
        for (const auto& topic : response.responses) {
            for (const auto& data : topic.partitions) {
                all_[{topic.topic, topic.topic_id, data.partition_index}] = &data;
            }
        }
    }
    [[nodiscard]] const FetchResponse::PartitionData* find(const Place& place) const {
        auto found = all_.find({"", place.id, place.partition});
        if (found == all_.end()) found = all_.find({place.topic, TopicId(), place.partition});
        return found == all_.end() ? nullptr : found->second;
    }

  private:
    struct Key {
        std::string_view name;
        TopicId id;
        std::int32_t partition = 0;
        auto operator<=>(const Key&) const = default;
    };
    std::map<Key, const FetchResponse::PartitionData*> all_;
};

/// A partial batch at the end is normal, because brokers cut responses at a byte limit. A corrupt
/// batch ends the page, and is an error if it is the first.
Result<Page> page_of(const Reader::Read& read, const Buffer& frame,
                     const FetchResponse::PartitionData& data) {
    if (data.error_code != ErrorCode::kNone) {
        return unexpected(client::broker_error(data.error_code, read.place.text()));
    }
    Page page{.next = read.from,
              .log = {.start = Offset(data.log_start_offset), .end = Offset(data.high_watermark)},
              .stable_end = Offset(data.last_stable_offset)};
    const ByteView records = data.records.view();
    std::size_t size_bytes = 0;
    for (record::BatchSplitter splitter(records);;) {
        auto item = splitter.next();
        if (item ? !item->has_value() : item.error() == record::Error::kTruncated) break;
        record::Result<void> checked =
            item ? record::verify_crc((*item)->bytes) : unexpected(item.error());
        if (checked && (*item)->header.next_offset() <= page.next) {
            checked = unexpected(record::Error::kBadOffsets);
        }
        if (!checked && size_bytes > 0) break;
        if (!checked) {
            Error error =
                client::unreadable(read.place.topic, read.place.partition, checked.error());
            error.detail += ", at offset " + std::to_string(read.from.value);
            return unexpected(std::move(error));
        }
        page.batches.push_back(**item);
        page.next = (*item)->header.next_offset();
        size_bytes += (*item)->bytes.size();
    }
    if (size_bytes > 0) page.bytes = frame.slice_of(records.first(size_bytes));
    if (data.aborted_transactions) {
        for (const auto& one : *data.aborted_transactions) {
            page.aborted.emplace_back(ProducerId(one.producer_id), Offset(one.first_offset));
        }
    }
    return page;
}

/// True if the broker has records for the read, but returned none. It does so while it downloads
/// them from tiered storage (KIP-405).
bool is_withheld(const Reader::Read& read, const Page& page) {
    const Offset end = read.kind == ReadKind::kBulk ? page.stable_end : page.log.end;
    return read.kind != ReadKind::kWait && page.bytes.empty() && read.from < end;
}

/// Keeps the read alive until its result arrives.
port::Task<Result<Page>> await_page(Reader::ReadPtr read) {
    co_return co_await read->page.get();
}

}  // namespace

Reader::ReadPtr Reader::begin(Place place, Offset from, ReadKind kind) {
    DLOG_ASSERT(from >= Offset{0}, from);
    auto read = std::make_shared<Read>();
    read->place = std::move(place);
    read->from = from;
    read->kind = kind;
    read->bytes_max = kind == ReadKind::kProbe ? kProbeBytes : kBulkBytes;
    cluster_.ports().spawn.spawn(enqueue(gate_.enter(), read));
    return read;
}

port::Task<Result<Page>> Reader::read(Place place, Offset from, ReadKind kind) {
    const auto read_once = [&] { return await_page(begin(place, from, kind)); };
    co_return co_await client::retry(cluster_, cluster_.default_deadline(), read_once);
}

port::Task<Result<Range>> Reader::range_of(Place place) {
    Range range;
    const std::vector<std::int32_t> partitions = {place.partition};
    for (Offset* const offset : {&range.start, &range.end}) {
        const Timestamp time =
            offset == &range.start ? client::kEarliestOffset : client::kLatestOffset;
        DLOG_CO_TRY_ASSIGN(const auto listed,
                           co_await client::list_offsets(cluster_, place.topic, partitions, time,
                                                         cluster_.default_deadline()));
        if (listed.size() != 1 || listed.front().offset < Offset{0}) {
            co_return unexpected(
                Error{.kind = client::ErrorKind::kBadResponse, .detail = "ListOffsets"});
        }
        *offset = listed.front().offset;
    }
    co_return range;
}

port::Task<void> Reader::close() {
    while (gate_.held() > 0) co_await gate_.left().wait();
}

void Reader::fail(Read& read, Error error) {
    if (error.is_retriable()) cluster_.forget_topic(read.place.topic);
    read.page.keep(unexpected(std::move(error)));
}

/// Returns false, and fails the read, once its records have been withheld for a request timeout.
bool Reader::keep_waiting(Read& read) {
    const Instant now = cluster_.ports().clock.now();
    read.empty_since = std::min(read.empty_since, now);
    if (now - read.empty_since < cluster_.config().request_timeout) return true;
    fail(read, client::broker_error(ErrorCode::kOffsetNotAvailable, read.place.text()));
    return false;
}

bool Reader::holds_too_much() {
    std::erase_if(frames_, [](const Buffer& frame) { return frame.is_sole_slice(); });
    std::size_t held_bytes = 0;
    for (const Buffer& frame : frames_) held_bytes += frame.size();
    return held_bytes > kHeldBytesMax;
}

port::Task<void> Reader::enqueue([[maybe_unused]] port::Gate::Hold hold, ReadPtr read) {
    const auto leader = co_await leaders_.find(&read->place);
    if (!leader) co_return read->page.keep(unexpected(leader.error()));
    const ReadKind kind = read->kind;
    Line& line = lines_.try_emplace({*leader, kind}, Line{*leader, kind}).first->second;
    line.queue.push_back(std::move(read));
    if (!std::exchange(line.is_served, true)) {
        cluster_.ports().spawn.spawn(serve(gate_.enter(), &line));
    }
}

port::Task<void> Reader::serve([[maybe_unused]] port::Gate::Hold hold, Line* line) {
    port::Clock& clock = cluster_.ports().clock;
    while (!line->queue.empty()) {
        // Yield, so that other partitions can queue their reads in this event loop iteration.
        co_await port::yield(cluster_.ports().spawn);
        co_await port::SleepUntil(clock, line->next_request);
        while (line->kind != ReadKind::kProbe && holds_too_much() && !cluster_.is_closed()) {
            co_await port::sleep_for(clock, kPauseMin);
        }
        const std::vector<ReadPtr> reads = take_reads(line->queue);
        if (reads.empty()) continue;
        if (line->kind == ReadKind::kWait) {
            line->next_request = clock.now() + kPauseMin + kPauseForEach * std::ssize(reads);
        }
        const auto fetched = co_await fetch(line, &reads);
        if (fetched) continue;
        for (const ReadPtr& read : reads) fail(*read, fetched.error());
    }
    line->is_served = false;
}

/// Completes or requeues each read. On an error it does neither.
port::Task<Result<void>> Reader::fetch(Line* line, const std::vector<ReadPtr>* reads) {
    port::Clock& clock = cluster_.ports().clock;
    const bool waits = line->kind == ReadKind::kWait;
    DLOG_CO_TRY_ASSIGN(const client::ConnectionPtr connection,
                       co_await cluster_.connection_to(
                           line->leader, waits ? client::Lane::kWaits : client::Lane::kCalls));
    if (line->connection.lock() != connection) connections_[line->leader] = ++last_connection_;
    line->connection = connection;
    const std::uint64_t number = connections_[line->leader];
    const Duration wait = !waits                           ? Duration()
                          : clock.now() < line->busy_until ? kBusyWait
                                                           : kIdleWait;
    client::CallOptions options{.deadline = cluster_.default_deadline() + wait};
    if (std::ranges::any_of(*reads, [](const ReadPtr& read) { return read->place.id.is_zero(); })) {
        options.version_max = kLastVersionWithNames;
    }
    DLOG_CO_TRY_ASSIGN(const auto answer,
                       co_await connection->call(request_for(*reads, line->kind, wait), options));
    if (answer->error_code != ErrorCode::kNone) {
        co_return unexpected(client::broker_error(answer->error_code, "Fetch"));
    }
    // A broker that throttles a client returns a response without partitions (KIP-219).
    const Duration throttle = std::min(milliseconds(answer->throttle_time_ms), seconds(30));
    line->next_request = std::max(line->next_request, clock.now() + throttle);
    if (line->kind != ReadKind::kProbe) frames_.push_back(answer.frame);
    const FetchResponses answers(answer.message);
    std::vector<ReadPtr> unserved;
    bool has_records = false;
    for (const ReadPtr& read : *reads) {
        const auto* const data = answers.find(read->place);
        if (data == nullptr && throttle > Duration()) {
            unserved.push_back(read);
            continue;
        }
        auto page = data != nullptr ? page_of(*read, answer.frame, *data)
                                    : unexpected(client::broker_error(
                                          ErrorCode::kUnknownTopicOrPartition, read->place.text()));
        if (!page) {
            fail(*read, std::move(page).error());
            continue;
        }
        if (!waits && has_records && page->bytes.empty() && read->from < page->log.end) {
            // Only the first partition with records is guaranteed a complete batch (KIP-74).
            read->bytes_max = std::min(read->bytes_max * 4, kBulkBytes);
            unserved.push_back(read);
            continue;
        }
        if (is_withheld(*read, *page)) {
            if (keep_waiting(*read)) unserved.push_back(read);
            continue;
        }
        has_records = has_records || !page->bytes.empty();
        page->connection = number;
        read->page.keep(std::move(page));
    }
    if (has_records) line->busy_until = clock.now() + seconds(1);
    if (!has_records && !unserved.empty())
        line->next_request = std::max(line->next_request, clock.now() + kWithheldPause);
    line->queue.insert(line->queue.begin(), unserved.begin(), unserved.end());
    co_return Result<void>();
}

}  // namespace dlog::mirror
