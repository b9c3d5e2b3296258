#include "cli/records/partition_reader.h"

#include <algorithm>

#include "base/assert.h"
#include "base/result.h"
#include "cli/skip_deleted.h"
#include "client/partition_text.h"

namespace dlog::cli {

namespace {

constexpr Offset kNoEnd{INT64_MAX};

bool contains(const client::TopicPartitions& partitions, const TopicPartition& one) {
    const auto topic = partitions.find(one.first);
    return topic != partitions.end() &&
           std::ranges::find(topic->second, one.second) != topic->second.end();
}

client::CommittedOffset offset_of(const TopicPartition& partition, Offset next) {
    return {
        .topic = partition.first, .partition = partition.second, .offset = next, .metadata = {}};
}

/// Returns a partition that has unread records, if no partition has made progress. A broker sends
/// such responses while it waits for the object store.
const client::Fetched* stalled_in(const std::vector<client::Fetched>& polled) {
    const client::Fetched* stalled = nullptr;
    for (const client::Fetched& fetched : polled) {
        if (fetched.error || fetched.next_offset > fetched.from) return nullptr;
        if (fetched.from < fetched.high_watermark) stalled = &fetched;
    }
    return stalled;
}

}  // namespace

void PartitionReader::add(const TopicPartition& partition, const PartitionRange& range) {
    const Offset end = plan_.follows ? kNoEnd : range.end;
    places_[partition] = {.next = range.begin, .end = end};
    if (range.begin < end) fetcher_.assign(partition.first, partition.second, range.begin);
}

port::Task<std::vector<client::CommittedOffset>> PartitionReader::remove(
    client::TopicPartitions partitions) {
    while (printing_ && contains(partitions, *printing_)) co_await printed_.wait();
    std::vector<client::CommittedOffset> offsets;
    std::erase_if(places_, [&](const auto& entry) {
        const auto& [partition, place] = entry;
        if (!contains(partitions, partition)) return false;
        fetcher_.unassign(partition.first, partition.second);
        offsets.push_back(offset_of(partition, place.next));
        return true;
    });
    co_return offsets;
}

std::vector<client::CommittedOffset> PartitionReader::printed() const {
    std::vector<client::CommittedOffset> offsets;
    for (const auto& [partition, place] : places_) {
        offsets.push_back(offset_of(partition, place.next));
    }
    return offsets;
}

port::Task<client::Result<void>> PartitionReader::step() {
    for (const TopicPartition& partition : fetcher_.take_new_partitions()) add(partition, {});
    const Instant deadline = session_.deadline();
    DLOG_CO_TRY_ASSIGN(auto polled, co_await fetcher_.poll(deadline));
    while (const client::Fetched* const stalled = stalled_in(polled)) {
        if (session_.ports.clock.now() >= deadline) {
            co_return unexpected(client::Error{
                .kind = client::ErrorKind::kTimedOut,
                .detail = client::partition_text(stalled->topic, stalled->partition) +
                          " returns no records at offset " + std::to_string(stalled->from.value) +
                          "; if it is tiered, see `dlog tier status` and the node's log"});
        }
        DLOG_CO_TRY_ASSIGN(polled, co_await fetcher_.poll(deadline));
    }
    for (const client::Fetched& fetched : polled) {
        if (!is_full()) co_await print(&fetched);
    }
    co_return client::Result<void>();
}

port::Task<void> PartitionReader::print(const client::Fetched* fetched) {
    const TopicPartition partition{fetched->topic, fetched->partition};
    const auto place = places_.find(partition);
    // The partition may have been revoked and reassigned while the fetch was in flight.
    if (place == places_.end() || place->second.next != fetched->from) co_return;
    DLOG_ASSERT(!printing_);
    printing_ = partition;
    client::Result<Offset> next = co_await printer_.print(fetched, place->second.end);
    if (next && fetched->error && !is_full()) next = co_await go_on(fetched);
    if (next) place->second.next = *next;
    if (!next) exit_code_ = tell(next.error());
    if (!next || *next >= place->second.end) fetcher_.unassign(partition.first, partition.second);
    printing_.reset();
    printed_.notify_all();
}

/// Finds the offset to resume at after a fetch error, and warns if unread records were deleted.
port::Task<client::Result<Offset>> PartitionReader::go_on(const client::Fetched* fetched) {
    const Offset unread = fetched->next_offset;
    DLOG_CO_TRY_ASSIGN(const Offset next, co_await skip_deleted(session_, fetcher_, fetched));
    static_cast<void>(tell(kOk, client::partition_text(fetched->topic, fetched->partition) +
                                    ": offsets " + std::to_string(unread.value) +
                                    " up to, not including, " + std::to_string(next.value) +
                                    " were deleted before they were read"));
    co_return next;
}

}  // namespace dlog::cli
