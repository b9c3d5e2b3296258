#include "console/record_search.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "client/admin/admin.h"
#include "client/admin/overview.h"
#include "client/consumer/record_cursor.h"
#include "client/partition_text.h"
#include "node/subjects/topic_subjects.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "protocol/error_code.h"
#include "record/batch.h"
#include "serde/decoding/stored_record.h"

namespace dlog::console {

using port::Task;

namespace {

/// The fetch size per offset, capped at kFetchBytes. A fetch always returns at least one whole
/// batch.
constexpr std::int64_t kRecordBytes = 16 << 10;
constexpr std::int64_t kFetchBytes = 1 << 20;
/// The target size of a window. The next window grows if the current one is well below it.
constexpr std::size_t kWindowBytes = 2 << 20;
constexpr std::int64_t kGrowth = 8;
constexpr Duration kFetchWait = milliseconds(500);
constexpr Duration kFetchTimeout = seconds(5);
/// The maximum number of record views buffered to visit them in reverse order.
constexpr std::size_t kRecordsAtOnce = 65'536;

}  // namespace

Task<ReadTurns::Turn> ReadTurns::take(std::string user) {
    const auto [queue, is_free] = queues_.try_emplace(std::move(user));
    if (!is_free) {
        co_await queue->second.emplace_back(std::make_unique<port::Notifier>())->wait();
    }
    co_return Turn(this, [queue](ReadTurns* self) {
        if (queue->second.empty()) {
            self->queues_.erase(queue);
            return;
        }
        const std::unique_ptr<port::Notifier> next = std::move(queue->second.front());
        queue->second.pop_front();
        next->notify_all();
    });
}

Task<std::vector<OffsetRange>> ranges_of(client::Cluster& cluster, client::TopicInfoPtr topic,
                                         std::optional<Timestamp> at, Instant deadline) {
    const auto offsets_at = [&](Timestamp time) {
        return client::list_cluster_offsets(cluster, {&topic, 1}, time, deadline,
                                            client::Isolation::kReadCommitted);
    };
    const auto firsts = co_await offsets_at(client::kEarliestOffset);
    const auto ends = co_await offsets_at(client::kLatestOffset);
    const auto laters = at ? co_await offsets_at(Timestamp{at->ms + 1}) : ends;
    std::vector<OffsetRange> ranges;
    for (const auto& [partition, end] : ends) {
        const auto first = firsts.find(partition);
        const auto later = laters.find(partition);
        if (first == firsts.end() || later == laters.end()) continue;
        const Offset last = later->second == kNoOffset ? end : std::min(later->second, end);
        ranges.push_back({partition.second, first->second, std::max(last, first->second)});
    }
    co_return ranges;
}

RecordSearch::RecordSearch(ReadTurns& turns, std::string user, std::string topic,
                           const std::vector<OffsetRange>& ranges, Direction direction)
    : turns_(turns),
      user_(std::move(user)),
      topic_(std::move(topic)),
      is_forward_(direction == Direction::kForward) {
    for (const auto& [partition, first, end] : ranges) {
        boundary_ = is_forward_ ? first : end;
        if (end <= first) continue;
        // A single record can be 100 MB, so the first window covers only one offset.
        const Offset from = is_forward_ ? first : end - 1;
        spans_.push_back(
            {.partition = partition, .first = first, .from = from, .next = from, .end = end});
        unread_ += end.since(first);
    }
}

Task<client::Result<client::Fetched>> RecordSearch::fetch(client::Cluster& cluster,
                                                          const Span* span) {
    const auto bytes = static_cast<std::int32_t>(
        std::min(span->end.since(span->next), kFetchBytes / kRecordBytes) * kRecordBytes);
    client::Fetcher fetcher(cluster, {.wait_max = kFetchWait,
                                      .bytes_max = bytes,
                                      .partition_bytes_max = bytes,
                                      .isolation = client::Isolation::kReadCommitted});
    fetcher.assign(topic_, span->partition, span->next);
    co_return co_await client::fetch_past(
        &cluster, &fetcher, span->next, cluster.ports().clock.now() + kFetchTimeout,
        client::broker_error(protocol::ErrorCode::kOffsetNotAvailable,
                             client::partition_text(topic_, span->partition)));
}

record::Result<void> RecordSearch::read(const client::Fetched& fetched, Span& span,
                                        const Visit& visit) const {
    record::ReaderScratch scratch;
    std::vector<record::Record> records;
    const decoding::TopicSchemasPtr schemas = schemas_.value_or(nullptr);
    decoding::RecordDecoder decoder(schemas, {.is_as_written = true});
    const auto is_over_budget = [&] { return decoder.work_bytes() > decoding::kBatchWorkBytesMax; };
    const auto visit_all = [&] {
        if (!is_forward_) std::ranges::reverse(records);
        for (record::Record& one : records) {
            if (is_over_budget()) break;
            if (schemas) one = decoding::with_parts(one, decoding::decode_stored(decoder, one));
            if (!visit(span.partition, one)) span.wants_more = false;
        }
        records.clear();
    };
    for (const ByteView batch : fetched.batches) {
        DLOG_TRY_ASSIGN(record::BatchReader reader, record::BatchReader::open(batch, scratch));
        const Offset base = reader.header().base_offset;
        if (base >= span.end) break;
        // Batches are fetched whole, so extend the window to the start of its first batch.
        if (span.next == span.from) span.next = span.from = std::clamp(base, span.first, span.from);
        span.window_bytes += batch.size();
        for (record::Record one;;) {
            DLOG_TRY_ASSIGN(const bool has_one, reader.next(one));
            if (!has_one || one.offset >= span.end) break;
            if (one.offset >= span.next) records.push_back(one);
            if (records.size() == kRecordsAtOnce) visit_all();
        }
        visit_all();
        if (is_over_budget()) return unexpected(record::Error::kBomb);
    }
    return {};
}

Task<decoding::TopicSchemasPtr> RecordSearch::find_schemas() const {
    const node::TopicView* const topic = decoding_core_->view->find(std::string_view(topic_));
    if (topic == nullptr) co_return nullptr;
    const auto found = co_await decoding_core_->part<subjects::TopicSubjects>().find(
        std::string(subjects::subject_stem(*topic)), subjects::Freshness::kLocal);
    // The stored bytes are more useful in an outage than an error.
    co_return found.value_or(nullptr);
}

bool RecordSearch::move_back(Span& span) {
    if (!span.wants_more || span.from <= span.first) return false;
    const std::int64_t left = span.from.since(span.first);
    std::int64_t width = std::min(span.end.since(span.from), left);
    if (span.window_bytes * kGrowth <= kWindowBytes) {
        width = width > left / kGrowth ? left : width * kGrowth;
    } else if (span.window_bytes > 2 * kWindowBytes) {
        width = std::max<std::int64_t>(width / 2, 1);
    }
    span.end = span.from;
    span.next = span.from = span.end - width;
    span.window_bytes = 0;
    return true;
}

Task<client::Result<void>> RecordSearch::step(client::Cluster& cluster, const Visit* visit) {
    DLOG_ASSERT(!is_done());
    if (decoding_core_ != nullptr && !schemas_) schemas_ = co_await find_schemas();
    const ReadTurns::Turn turn = co_await turns_.take(user_);
    Span span = spans_.front();
    DLOG_CO_TRY_ASSIGN(const client::Fetched fetched, co_await fetch(cluster, &span));
    if (fetched.error) {
        // Retention may have deleted the start of the window since the search began.
        const bool is_gone = fetched.error->code == protocol::ErrorCode::kOffsetOutOfRange &&
                             fetched.log_start_offset > span.next;
        if (!is_gone) co_return unexpected(*fetched.error);
        const Offset start = std::min(fetched.log_start_offset, span.end);
        unread_ -= start.since(span.next) + span.from.since(span.first);
        span.first = span.from = span.next = start;
    } else {
        const Offset from = span.from;
        const Offset next = span.next;
        record::Result<void> outcome;
        co_await cluster.ports().spawn.offload([&] { outcome = read(fetched, span, *visit); });
        if (!outcome) {
            co_return unexpected(
                client::Error{.kind = client::ErrorKind::kCorrupt,
                              .detail = std::string(record::error_text(outcome.error()))});
        }
        span.next = std::min(fetched.next_offset, span.end);
        unread_ -= span.next.since(next) + from.since(span.from);
    }
    spans_.pop_front();
    if (is_forward_) boundary_ = span.next;
    if (span.next < span.end) {
        if (span.wants_more || !is_forward_) spans_.push_front(span);
    } else if (!is_forward_) {
        boundary_ = span.from;
        if (move_back(span)) spans_.push_back(span);
    }
    co_return client::Result<void>();
}

}  // namespace dlog::console
