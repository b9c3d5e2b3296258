#include "actors/replay.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "actors/format.h"
#include "actors/topics.h"
#include "base/result.h"
#include "client/admin/delete_records.h"
#include "client/admin/groups.h"
#include "client/consumer/record_cursor.h"
#include "client/producer/transactions.h"

namespace dlog::actors {

using client::Result;
using port::Task;

namespace {

struct Replayer {
    Task<Result<void>> run();
    /// Replays one fetch in one transaction, and returns the next position.
    Task<Result<Offset>> replay_fetch(const PartitionRange* range, Offset from);

    client::Cluster& cluster;
    client::Producer& producer;
    const std::string type;
    const std::string group = type + kReplaySuffix;
    std::int64_t count = 0;
};

Task<Result<void>> Replayer::run() {
    // Fencing comes first, so that no earlier replay can move the positions after they are read.
    DLOG_CO_TRY(co_await producer.transactions().initialize(cluster.default_deadline()));
    DLOG_CO_TRY_ASSIGN(const auto positions, co_await client::committed_offsets(
                                                 cluster, group, cluster.default_deadline(), true));
    DLOG_CO_TRY_ASSIGN(const auto ranges, co_await ranges_of(cluster, type + kDeadSuffix));
    for (const PartitionRange& range : ranges) {
        Offset next = range.start;
        for (const client::CommittedOffset& position : positions) {
            if (position.topic == range.topic && position.partition == range.partition)
                next = std::max(next, position.offset);
        }
        if (next > range.end) {
            co_return unexpected(client::Error{.kind = client::ErrorKind::kRefused,
                                               .detail = "the position of the group " + group +
                                                         " is beyond the end of " + range.topic +
                                                         "; set it with `dlog group reset`"});
        }
        while (next < range.stable_end) {
            DLOG_CO_TRY_ASSIGN(next, co_await replay_fetch(&range, next));
        }
        if (next == range.start) continue;
        DLOG_CO_TRY(co_await client::delete_records(cluster, range.topic, range.partition, next,
                                                    cluster.default_deadline()));
    }
    co_return {};
}

Task<Result<Offset>> Replayer::replay_fetch(const PartitionRange* range, Offset from) {
    DLOG_CO_TRY_ASSIGN(const client::Fetched fetched,
                       co_await client::fetch_once(&cluster, range->topic, range->partition, from));
    // A replayed message may fail again at once. Its new dead letter waits for the next replay.
    const Offset next = std::min(fetched.next_offset, range->stable_end);
    client::Transactions& transactions = producer.transactions();
    DLOG_CO_TRY(transactions.begin());
    std::int64_t sent = 0;
    for (client::RecordCursor cursor(fetched);; ++sent) {
        DLOG_CO_TRY_ASSIGN(const record::Record* const letter, cursor.next());
        if (letter == nullptr || letter->offset >= next) break;
        std::vector<record::RecordHeader> headers;
        for (record::RecordHeaders rest = letter->headers; rest.count() > 0;) {
            const record::RecordHeader header = rest.next();
            if (is_replayed_header(as_text(header.key))) headers.push_back(header);
        }
        const client::ProducerRecord message{
            .topic = type, .key = letter->key, .value = letter->value, .headers = headers};
        DLOG_CO_TRY(co_await producer.send(message));
    }
    std::vector<client::CommittedOffset> position;
    position.push_back({.topic = range->topic, .partition = range->partition, .offset = next});
    DLOG_CO_TRY(co_await transactions.send_offsets(group, client::Committer(), position,
                                                   cluster.default_deadline()));
    DLOG_CO_TRY(co_await transactions.commit(cluster.default_deadline()));
    count += sent;
    co_return next;
}

}  // namespace

Task<Result<Replayed>> replay(client::Cluster& cluster, std::string type) {
    DLOG_CO_TRY(co_await count_shards(cluster, type));
    // The transaction reports failed records, so nothing reads this listener.
    SendOutcome outcome;
    client::Producer producer(cluster,
                              {.delivery_timeout = cluster.config().request_timeout,
                               .may_create_topics = false,
                               .transactional_id = type + kReplaySuffix},
                              outcome);
    producer.start();
    Replayer replayer{cluster, producer, type};
    const auto done = co_await replayer.run();
    // An open transaction would hold back the mailbox's hosts until it times out.
    if (!done && producer.transactions().state().is_open())
        static_cast<void>(co_await producer.transactions().abort(cluster.default_deadline()));
    co_await producer.close();
    co_return Replayed{replayer.count, done ? std::nullopt : std::optional(done.error())};
}

}  // namespace dlog::actors
