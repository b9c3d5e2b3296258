#include "actors/topics.h"

#include <set>

#include "actors/format.h"
#include "base/result.h"
#include "client/admin/admin.h"
#include "client/consumer/record_cursor.h"

namespace dlog::actors {

using client::Result;
using port::Task;

Task<Result<std::vector<std::string>>> list_types(client::Cluster& cluster) {
    DLOG_CO_TRY_ASSIGN(const auto topics, co_await cluster.all_topics(cluster.default_deadline()));
    std::set<std::string> names;
    for (const client::TopicInfoPtr& topic : topics) names.insert(topic->name);
    std::vector<std::string> types;
    for (const std::string& name : names) {
        if (names.contains(name + kStateSuffix) && names.contains(name + kShardsSuffix))
            types.push_back(name);
    }
    co_return types;
}

Task<Result<std::int32_t>> count_shards(client::Cluster& cluster, std::string type) {
    using protocol::ErrorCode;
    const Instant deadline = cluster.default_deadline();
    std::int32_t count = 0;
    for (const char* suffix : {"", kStateSuffix, kShardsSuffix}) {
        const std::string name = type + suffix;
        const auto topic = co_await cluster.shape_of(name, deadline);
        if (topic) {
            if (name == type) count = static_cast<std::int32_t>((*topic)->partitions.size());
        } else if (topic.error().code == ErrorCode::kUnknownTopicOrPartition) {
            co_return unexpected(client::Error{
                .kind = client::ErrorKind::kRefused,
                .detail = "there is no actor type named " + type + ": the topic " + name +
                          " does not exist; start a host to create it, or see `dlog actor list`"});
        } else if (name == type || topic.error().code != ErrorCode::kTopicAuthorizationFailed) {
            // A caller needs privileges on the mailbox, but none on the tables.
            co_return unexpected(topic.error());
        }
    }
    co_return count;
}

Task<Result<std::vector<PartitionRange>>> ranges_of(client::Cluster& cluster, std::string topic) {
    const Instant deadline = cluster.default_deadline();
    DLOG_CO_TRY_ASSIGN(const auto info, co_await cluster.shape_of(topic, deadline));
    const auto list = [&](Timestamp which, client::Isolation isolation) {
        return client::list_offsets(cluster, topic, info->partition_numbers(), which, deadline,
                                    isolation);
    };
    using enum client::Isolation;
    DLOG_CO_TRY_ASSIGN(const auto starts, co_await list(client::kEarliestOffset, kReadCommitted));
    DLOG_CO_TRY_ASSIGN(const auto stable, co_await list(client::kLatestOffset, kReadCommitted));
    DLOG_CO_TRY_ASSIGN(const auto ends, co_await list(client::kLatestOffset, kReadUncommitted));
    std::vector<PartitionRange> ranges;
    for (std::size_t i = 0; i < info->partitions.size(); ++i) {
        ranges.push_back({topic, starts.at(i).partition, starts.at(i).offset, stable.at(i).offset,
                          ends.at(i).offset});
    }
    co_return ranges;
}

Task<Result<void>> scan(client::Cluster& cluster, PartitionRange range,
                        std::function<void(const record::Record&)> visit) {
    for (Offset from = range.start; from < range.stable_end;) {
        DLOG_CO_TRY_ASSIGN(
            const client::Fetched fetched,
            co_await client::fetch_once(&cluster, range.topic, range.partition, from));
        client::RecordCursor cursor(fetched);
        while (true) {
            DLOG_CO_TRY_ASSIGN(const record::Record* const record, cursor.next());
            if (record == nullptr || record->offset >= range.stable_end) break;
            visit(*record);
        }
        from = fetched.next_offset;
    }
    co_return {};
}

}  // namespace dlog::actors
