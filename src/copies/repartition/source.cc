#include "repartition/source.h"

#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/result.h"
#include "client/partition_text.h"
#include "port/clock.h"

namespace dlog::repartition {

using client::Result;

Source::Source(client::Cluster& cluster, std::string topic, std::int32_t partition, Offset from)
    : cluster_(cluster) {
    fetched_.topic = std::move(topic);
    fetched_.partition = partition;
    fetched_.next_offset = from;
}

Result<void> Source::drop() {
    const record::Result<bool> has_record = advance();
    if (!has_record) {
        return unexpected(client::unreadable(fetched_.topic, partition(), has_record.error()));
    }
    has_record_ = *has_record;
    return {};
}

record::Result<bool> Source::advance() {
    while (true) {
        if (!reader_) {
            if (next_batch_ == fetched_.batches.size()) return false;
            DLOG_TRY_ASSIGN(reader_,
                            record::BatchReader::open(fetched_.batches[next_batch_++], scratch_));
        }
        DLOG_TRY_ASSIGN(const bool has_record, reader_->next(record_));
        if (has_record && record_.offset >= fetched_.from) return true;
        if (!has_record) reader_.reset();
    }
}

port::Task<Result<void>> Source::fill(Offset end) {
    while (!has_record_ && position() < end) {
        DLOG_CO_TRY(co_await fetch());
        DLOG_CO_TRY(drop());
    }
    co_return {};
}

port::Task<Result<void>> Source::fetch() {
    DLOG_ASSERT(!has_record_ && !reader_);
    const Offset from = position();
    client::Fetcher fetcher(cluster_, {.isolation = client::Isolation::kReadCommitted});
    fetcher.assign(fetched_.topic, partition(), from);
    const Instant deadline = cluster_.default_deadline();
    Result<std::vector<client::Fetched>> polled;
    const auto has_news = [&] {
        return !polled ||
               (!polled->empty() && (polled->front().error || polled->front().next_offset > from));
    };
    while (!has_news() && cluster_.ports().clock.now() < deadline) {
        polled = co_await fetcher.poll(deadline);
    }
    co_await fetcher.close();
    if (!has_news()) {
        co_return unexpected(
            client::Error{.kind = client::ErrorKind::kTimedOut,
                          .detail = client::partition_text(fetched_.topic, partition())});
    }
    if (!polled) co_return unexpected(std::move(polled).error());
    if (polled->front().error) co_return unexpected(*polled->front().error);
    fetched_ = std::move(polled->front());
    next_batch_ = 0;
    co_return {};
}

}  // namespace dlog::repartition
