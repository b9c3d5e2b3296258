/// `Client::consume_from_timestamp`: a bounded read of all partitions, merged by timestamp.
#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "base/result.h"
#include "client/partition_text.h"
#include "dlog/client.h"
#include "sdk/consumer_core.h"
#include "sdk/convert.h"

namespace dlog {

namespace sdk {

namespace {

/// Markers and aborted records move the position without ending a poll, so polls are short.
constexpr TimeSpan kBoundedPoll = TimeSpan::milliseconds(5);

struct HeldRecord {
    Record record;
    std::shared_ptr<const Records> memory;
};
using HeldRecords = std::vector<HeldRecord>;

/// Reads up to `limit` records before the offset `end`. Fails after `patience` without progress.
Result<HeldRecords> read_before(ConsumerCore& consumer, TopicPartition partition, std::int64_t end,
                                std::size_t limit, Duration patience) {
    HeldRecords held;
    std::int64_t reached = -1;
    Instant deadline;
    while (held.size() < limit) {
        DLOG_TRY_ASSIGN(const std::int64_t position, consumer.position(partition));
        if (position >= end) break;
        if (std::exchange(reached, position) != position) deadline = monotonic_now() + patience;
        Result<Records> polled = consumer.poll(kBoundedPoll);
        const bool is_late = monotonic_now() > deadline;
        if (!polled && (is_late || !polled.error().is_retriable)) {
            return std::unexpected(std::move(polled).error());
        }
        if (!polled) continue;
        if (polled->empty() && is_late && consumer.position(partition) == position) {
            return std::unexpected(error_of(
                ErrorKind::kTimedOut, client::partition_text(partition.topic, partition.partition) +
                                          ": no response for offset " + std::to_string(position)));
        }
        const auto memory = std::make_shared<const Records>(*std::move(polled));
        for (const Record& record : *memory) {
            if (record.offset < end && held.size() < limit) held.push_back({record, memory});
        }
    }
    return held;
}

/// Unlike `std::merge`, this does not require sorted input: producers choose the timestamps.
HeldRecords merge_earliest(HeldRecords left, HeldRecords right, std::size_t limit) {
    HeldRecords merged;
    auto a = left.begin();
    auto b = right.begin();
    while (merged.size() < limit && (a != left.end() || b != right.end())) {
        const bool takes_left = b == right.end() || (a != left.end() && a->record.timestamp.ms <=
                                                                            b->record.timestamp.ms);
        merged.push_back(std::move(takes_left ? *a++ : *b++));
    }
    return merged;
}

}  // namespace

Result<Records> ConsumerCore::read_from_time(std::string_view topic, TimePoint time,
                                             std::size_t limit) {
    DLOG_TRY_ASSIGN(auto starts, find(topic, std::nullopt, From::time(time)));
    DLOG_TRY_ASSIGN(const auto ends, find(topic, std::nullopt, From::end()));
    std::ranges::sort(starts, {}, &client::ListedOffset::partition);
    HeldRecords earliest;
    // One partition at a time, so that the memory does not grow with the number of partitions.
    for (const client::ListedOffset& start : starts) {
        const auto end = std::ranges::find(ends, start.partition, &client::ListedOffset::partition);
        if (end == ends.end() || start.offset >= end->offset) continue;
        const TopicPartition partition{topic, start.partition};
        DLOG_TRY(assign(topic, start.partition, From::offset(start.offset.value)));
        DLOG_TRY_ASSIGN(HeldRecords held, read_before(*this, partition, end->offset.value, limit,
                                                      core_->request_timeout()));
        unassign(partition);
        earliest = merge_earliest(std::move(earliest), std::move(held), limit);
    }
    Ref<RecordsCore> all(new RecordsCore);
    for (HeldRecord& held : earliest) {
        all->records.push_back(held.record);
        all->polls.insert(std::move(held.memory));
    }
    return Records(all.leave());
}

}  // namespace sdk

Result<Records> Client::consume_from_timestamp(std::string_view topic, TimePoint time,
                                               std::size_t limit) {
    // A fetch that waits at the end of one partition would delay the next partition's.
    DLOG_TRY_ASSIGN(const Consumer reader, consumer({.fetch_wait_max = sdk::kBoundedPoll,
                                                     .queued_bytes_max = 1 << 20,
                                                     .on_missing_offset = MissingOffset::kBeginning,
                                                     .isolation = Isolation::kReadCommitted}));
    return reader.core_->read_from_time(topic, time, limit);
}

}  // namespace dlog
