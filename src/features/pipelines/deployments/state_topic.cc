#include "pipelines/deployments/state_topic.h"

#include <algorithm>

#include "base/result.h"
#include "client/admin/admin.h"
#include "client/consumer/record_cursor.h"

namespace dlog::deployments {

using client::Result;
using port::Task;

namespace {

Task<Result<Offset>> first_partition_offset(client::Cluster* cluster, std::string topic,
                                            Timestamp which, client::Isolation isolation) {
    const std::vector<std::int32_t> first(1, 0);
    DLOG_CO_TRY_ASSIGN(const auto listed,
                       co_await client::list_offsets(*cluster, topic, first, which,
                                                     cluster->default_deadline(), isolation));
    co_return listed.at(0).offset;
}

}  // namespace

Task<Result<Offset>> read_records(client::Cluster& cluster, std::string topic, Offset from,
                                  client::Isolation end, RecordVisitor visit) {
    DLOG_CO_TRY_ASSIGN(const Offset last, co_await first_partition_offset(
                                              &cluster, topic, client::kLatestOffset, end));
    if (from >= last) co_return from;
    DLOG_CO_TRY_ASSIGN(const Offset start, co_await first_partition_offset(
                                               &cluster, topic, client::kEarliestOffset, end));
    for (from = std::max(from, start); from < last;) {
        DLOG_CO_TRY_ASSIGN(const client::Fetched fetched,
                           co_await client::fetch_once(&cluster, topic, 0, from));
        client::RecordCursor cursor(fetched);
        while (true) {
            DLOG_CO_TRY_ASSIGN(const record::Record* const record, cursor.next());
            if (record == nullptr) break;
            visit(*record);
        }
        from = fetched.next_offset;
    }
    co_return from;
}

Task<Result<State>> read_state(client::Cluster& cluster, std::string topic) {
    State state;
    const RecordVisitor add = std::bind_front(&State::add, &state);
    DLOG_CO_TRY(
        co_await read_records(cluster, topic, Offset{0}, client::Isolation::kReadCommitted, add));
    co_return state;
}

Task<Result<void>> write_records(client::Cluster& cluster, std::string topic,
                                 std::vector<KeyedValue> records) {
    FirstFailure failure;
    client::Producer producer(cluster,
                              {.is_idempotent = false,
                               .in_flight_max = 1,
                               .delivery_timeout = cluster.config().request_timeout,
                               .may_create_topics = false},
                              failure);
    producer.start();
    Result<void> sent;
    for (const KeyedValue& one : records) {
        client::ProducerRecord record{.topic = topic, .partition = 0, .key = as_bytes(one.key)};
        if (one.value) record.value = as_bytes(*one.value);
        if (sent) sent = co_await producer.send(record);
    }
    co_await producer.flush();
    co_await producer.close();
    if (failure.error) co_return unexpected(*failure.error);
    co_return sent;
}

}  // namespace dlog::deployments
