#include "actors/replay.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "actors/format.h"
#include "actors/topics.h"
#include "base/json.h"
#include "base/result.h"
#include "base/text.h"
#include "client/admin/delete_records.h"
#include "client/admin/groups.h"
#include "client/consumer/record_cursor.h"
#include "client/producer/transactions.h"

namespace dlog::actors {

using client::Result;
using port::Task;

namespace {

constexpr std::size_t kReplayReasonsMax = 10;
constexpr std::size_t kReplayedIdBytesMax = 300;
constexpr std::int64_t kTransactionLettersMax = 1 << 20;

/// Whether the broker rejects a batch for its size or content, so that a retry would fail too.
bool is_fault_of_batch(const client::Error& error) {
    using enum protocol::ErrorCode;
    return error.kind == client::ErrorKind::kBroker &&
           (error.code == kMessageTooLarge || error.code == kRecordListTooLarge ||
            error.code == kInvalidRecord);
}

/// One transaction of a replay.
struct ReplayAttempt {
    std::int64_t letters_max = 0;
    /// If not empty, the letters are left for this reason.
    std::string rejection = {};
    /// The position after the letters that were sent.
    Offset next = {};
    Replayed sent = {};
};

/// A letter cannot stay in place, because DeleteRecords removes a prefix. So one that cannot be
/// replayed is appended to the dead letters again, in the transaction that passes it. The mailbox
/// rejects whole batches, and its limits and rules need further privileges to read. A rejected
/// transaction is therefore repeated with half as many letters, until one letter is rejected alone.
struct Replayer {
    Task<Result<void>> run();
    /// Commits one transaction with the first letters from `from`, and returns the next position.
    Task<Result<Offset>> advance(const PartitionRange* range, Offset from);
    Task<Result<void>> transact(const PartitionRange* range, const client::Fetched* fetched,
                                ReplayAttempt* attempt);
    Task<Result<void>> send(const PartitionRange* range, const record::Record* letter,
                            ReplayAttempt* attempt);

    client::Cluster& cluster;
    client::Producer& producer;
    const std::string type;
    const Instant until;
    const std::string group = type + kReplaySuffix;
    std::int64_t letters_max = kTransactionLettersMax;
    Replayed total = {};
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
        while (next < range.stable_end && cluster.ports().clock.now() < until) {
            DLOG_CO_TRY_ASSIGN(next, co_await advance(&range, next));
        }
        if (next > range.start) {
            DLOG_CO_TRY(co_await client::delete_records(cluster, range.topic, range.partition, next,
                                                        cluster.default_deadline()));
        }
        if (next < range.stable_end) {
            co_return unexpected(client::Error{.kind = client::ErrorKind::kTimedOut,
                                               .detail = "the replay has reached its time limit"});
        }
    }
    co_return {};
}

Task<Result<Offset>> Replayer::advance(const PartitionRange* range, Offset from) {
    DLOG_CO_TRY_ASSIGN(const client::Fetched fetched,
                       co_await client::fetch_once(&cluster, range->topic, range->partition, from));
    ReplayAttempt attempt{.letters_max = letters_max};
    while (true) {
        const auto done = co_await transact(range, &fetched, &attempt);
        if (done) break;
        const std::int64_t sent = attempt.sent.count + attempt.sent.left;
        if (!is_fault_of_batch(done.error()) || (sent <= 1 && attempt.sent.count == 0))
            co_return unexpected(done.error());
        DLOG_CO_TRY(co_await producer.transactions().abort(cluster.default_deadline()));
        attempt = {.letters_max = std::max<std::int64_t>(sent / 2, 1),
                   .rejection = sent == 1 ? "the mailbox rejects it: " + done.error().text() : ""};
    }
    letters_max =
        attempt.rejection.empty() ? std::min(attempt.letters_max * 2, kTransactionLettersMax) : 1;
    total.count += attempt.sent.count;
    total.left += attempt.sent.left;
    for (std::string& reason : attempt.sent.reasons) {
        if (total.reasons.size() < kReplayReasonsMax) total.reasons.push_back(std::move(reason));
    }
    co_return attempt.next;
}

Task<Result<void>> Replayer::transact(const PartitionRange* range, const client::Fetched* fetched,
                                      ReplayAttempt* attempt) {
    // A replayed message may fail again at once. Its new dead letter waits for the next replay.
    attempt->next = std::min(fetched->next_offset, range->stable_end);
    client::Transactions& transactions = producer.transactions();
    DLOG_CO_TRY(transactions.begin());
    for (client::RecordCursor cursor(*fetched);;) {
        DLOG_CO_TRY_ASSIGN(const record::Record* const letter, cursor.next());
        if (letter == nullptr || letter->offset >= attempt->next) break;
        if (attempt->sent.count + attempt->sent.left == attempt->letters_max) {
            attempt->next = letter->offset;
            break;
        }
        DLOG_CO_TRY(co_await send(range, letter, attempt));
    }
    std::vector<client::CommittedOffset> position;
    position.push_back(
        {.topic = range->topic, .partition = range->partition, .offset = attempt->next});
    DLOG_CO_TRY(co_await transactions.send_offsets(group, client::Committer(), position,
                                                   cluster.default_deadline()));
    co_return co_await transactions.commit(cluster.default_deadline());
}

Task<Result<void>> Replayer::send(const PartitionRange* range, const record::Record* letter,
                                  ReplayAttempt* attempt) {
    const std::string reason = letter->value ? attempt->rejection : "it has no value";
    std::vector<record::RecordHeader> headers;
    std::string_view id = "a message without an id";
    for (record::RecordHeaders rest = letter->headers; rest.count() > 0;) {
        const record::RecordHeader header = rest.next();
        const std::string_view name = as_text(header.key);
        if (name == "actor-origin" && header.value) id = as_text(*header.value);
        if (!reason.empty() || is_replayed_header(name)) headers.push_back(header);
    }
    client::ProducerRecord message{
        .topic = type, .key = letter->key, .value = letter->value, .headers = headers};
    Replayed& sent = attempt->sent;
    if (reason.empty()) {
        ++sent.count;
    } else {
        ++sent.left;
        message.topic = range->topic;
        message.partition = range->partition;
        message.timestamp = letter->timestamp;
        if (sent.reasons.size() < kReplayReasonsMax)
            sent.reasons.push_back(printable(id.substr(0, kReplayedIdBytesMax)) + ": " + reason);
    }
    co_return co_await producer.send(message);
}

}  // namespace

std::string Replayed::json() const {
    return json_object(
        {{"replayed", std::to_string(count)},
         {"left", std::to_string(left)},
         {"reasons", json_array(reasons, [](const std::string& one) { return json_string(one); })},
         {"error", error ? json_string(error->text()) : "null"}});
}

Task<Result<Replayed>> replay(client::Cluster& cluster, std::string type, Instant until) {
    DLOG_CO_TRY(co_await count_shards(cluster, type));
    // The transaction reports failed records, so nothing reads this listener.
    SendOutcome outcome;
    client::Producer producer(cluster,
                              {.delivery_timeout = cluster.config().request_timeout,
                               .may_create_topics = false,
                               .transactional_id = type + kReplaySuffix},
                              outcome);
    producer.start();
    Replayer replayer{cluster, producer, type, until};
    const auto done = co_await replayer.run();
    // An open transaction would hold back the mailbox's hosts until it times out.
    if (!done && producer.transactions().state().is_open())
        static_cast<void>(co_await producer.transactions().abort(cluster.default_deadline()));
    co_await producer.close();
    if (!done) replayer.total.error = done.error();
    co_return std::move(replayer.total);
}

}  // namespace dlog::actors
