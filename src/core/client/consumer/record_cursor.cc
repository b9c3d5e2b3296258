#include "client/consumer/record_cursor.h"

#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "client/partition_text.h"

namespace dlog::client {

port::Task<Result<Fetched>> fetch_past(Cluster* cluster, Fetcher* fetcher, Offset from,
                                       Instant deadline, Error timeout) {
    Result<std::vector<Fetched>> polled;
    const auto has_news = [&] {
        return !polled ||
               (!polled->empty() && (polled->front().error || polled->front().next_offset > from));
    };
    while (!has_news() && cluster->ports().clock.now() < deadline) {
        polled = co_await fetcher->poll(deadline);
    }
    co_await fetcher->close();
    if (!has_news()) co_return unexpected(std::move(timeout));
    if (!polled) co_return unexpected(std::move(polled).error());
    if (polled->front().error) co_return unexpected(*polled->front().error);
    co_return std::move(polled->front());
}

port::Task<Result<Fetched>> fetch_once(Cluster* cluster, std::string topic, std::int32_t partition,
                                       Offset from, bool keeps_all_batches,
                                       std::optional<CutFilter> cut) {
    Fetcher fetcher(*cluster, {.isolation = cut ? Isolation::kReadCut : Isolation::kReadCommitted,
                               .keeps_all_batches = keeps_all_batches});
    fetcher.assign(topic, partition, from, std::move(cut).value_or(CutFilter{}));
    co_return co_await fetch_past(
        cluster, &fetcher, from, cluster->default_deadline(),
        {.kind = ErrorKind::kTimedOut, .detail = partition_text(topic, partition)});
}

Result<const record::Record*> RecordCursor::next() {
    const record::Result<bool> has_record = advance();
    if (has_record) return *has_record ? &record_ : nullptr;
    return unexpected(unreadable(fetched_->topic, fetched_->partition, has_record.error()));
}

void RecordCursor::restart(const Fetched& fetched) {
    DLOG_ASSERT(!reader_);
    fetched_ = &fetched;
    next_batch_ = 0;
}

record::Result<bool> RecordCursor::advance() {
    while (true) {
        if (!reader_) {
            if (next_batch_ == fetched_->batches.size()) return false;
            DLOG_TRY_ASSIGN(reader_,
                            record::BatchReader::open(fetched_->batches[next_batch_++], scratch_));
        }
        DLOG_TRY_ASSIGN(const bool has_record, reader_->next(record_));
        if (has_record && record_.offset >= fetched_->from) return true;
        if (!has_record) reader_.reset();
    }
}

}  // namespace dlog::client
