#include "mirror/repartition/source.h"

#include <utility>

#include "base/result.h"

namespace dlog::repartition {

using client::Result;

Source::Source(client::Cluster& cluster, std::string topic, std::int32_t partition, Offset from)
    : cluster_(cluster) {
    fetched_.topic = std::move(topic);
    fetched_.partition = partition;
    fetched_.next_offset = from;
}

Result<void> Source::drop() {
    DLOG_TRY_ASSIGN(record_, cursor_.next());
    return {};
}

port::Task<Result<void>> Source::fill(Offset end) {
    while (record_ == nullptr && position() < end) {
        DLOG_CO_TRY_ASSIGN(fetched_, co_await client::fetch_once(&cluster_, fetched_.topic,
                                                                 partition(), position()));
        cursor_.restart(fetched_);
        DLOG_CO_TRY(drop());
    }
    co_return {};
}

}  // namespace dlog::repartition
