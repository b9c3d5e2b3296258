#include "mirror/automatic/requests.h"

#include <utility>
#include <variant>

#include "base/result.h"
#include "base/system_topics.h"
#include "client/admin/admin.h"
#include "client/copies.h"
#include "client/outcome.h"
#include "mirror/reader.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "primitives/lease.h"
#include "protocol/messages/describe_cluster.h"
#include "protocol/messages/update_lease.h"
#include "protocol/record_variant.h"
#include "record/builder.h"
#include "record/reader.h"
#include "transfer/requests.h"
#include "transfer/results.h"
#include "transfer/topics.h"

namespace dlog::mirror {

using protocol::ErrorCode;

namespace {

/// Names that start with `__mirror.` need a `mirror.source` that starts with `journal:`.
constexpr const char* kRecordSource = "journal:failover";
/// A deletion needs a sync, so only every so many versions have one.
constexpr std::int64_t kVersionsKept = 100;

using RecordVariant = std::variant<FailoverRecord>;

Result<FailoverRecord> failover_record_in(ByteView batch, const std::string& topic) {
    record::ReaderScratch scratch;
    auto reader = record::BatchReader::open(batch, scratch);
    record::Record record;
    if (reader && reader->next(record).value_or(false) && record.value) {
        auto decoded = protocol::read_record<RecordVariant>(*record.value);
        if (decoded && is_valid_failover_record(std::get<0>(*decoded)))
            return std::get<0>(*std::move(decoded));
    }
    return transfer::refused("the last record of " + topic +
                             " is corrupt, or was written by a later version");
}

/// Makes one attempt, because a repeated append cannot tell its own record from another process's.
port::Task<Result<client::CopyRange>> append_to_record_topic(const RecordPlace* place,
                                                             client::CopyAppend append) {
    append.topic = place->topic();
    append.source = kRecordSource;
    std::vector<client::CopyAppend> appends;
    appends.push_back(std::move(append));
    auto ranges = co_await client::try_copies(*place->cluster, std::move(appends),
                                              place->cluster->default_deadline());
    co_return std::move(ranges.front());
}

port::Task<Result<void>> try_record_update(
    const RecordPlace* place, const std::function<Result<void>(FailoverRecord&)>* change) {
    DLOG_CO_TRY_ASSIGN(const StoredRecord stored, co_await load_record(*place));
    StoredRecord next = stored;
    DLOG_CO_TRY((*change)(next.record));
    if (next.record == stored.record) co_return Result<void>();
    co_return co_await replace_record(*place, std::move(next));
}

}  // namespace

std::string RecordPlace::topic() const {
    return std::string(kMirrorJournalPrefix) + "failover." + target_id;
}

port::Task<Result<void>> create_record_topic(RecordPlace place) {
    client::Cluster& cluster = *place.cluster;
    // A lost version could be a renewal that a node relies on.
    std::vector<client::NewTopic> topics(1);
    topics.front() = {place.topic(), 1, 3, {}};
    topics.front().configs = {{std::string(client::kMirrorSourceSetting), kRecordSource},
                              {"cleanup.policy", "delete"},
                              {"retention.bytes", "-1"},
                              {"retention.ms", "-1"},
                              {"segment.bytes", "1048576"},
                              {"unclean.leader.election.enable", "false"},
                              {"write.caching", "false"}};
    for (std::int16_t& factor = topics.front().replication_factor;; --factor) {
        DLOG_CO_TRY_ASSIGN(const auto outcomes, co_await client::create_topics(
                                                    cluster, topics, cluster.default_deadline()));
        const Result<void>& created = outcomes.at(0).result;
        if (created || created.error().code == ErrorCode::kTopicAlreadyExists)
            co_return Result<void>();
        if (created.error().code != ErrorCode::kInvalidReplicationFactor || factor == 1)
            co_return created;
    }
}

port::Task<Result<StoredRecord>> load_record(RecordPlace place) {
    client::Cluster& cluster = *place.cluster;
    const std::string topic = place.topic();
    cluster.forget_topic(topic);
    const auto info = co_await cluster.shape_of(topic, cluster.default_deadline());
    if (!info && info.error().code == ErrorCode::kUnknownTopicOrPartition) co_return StoredRecord();
    if (!info) co_return unexpected(info.error());
    DLOG_CO_TRY_ASSIGN(const client::CopyRange range, co_await append_to_record_topic(&place, {}));
    StoredRecord stored{.version = range.end.value};
    if (range.start == range.end) co_return stored;
    Reader reader(cluster);
    const auto page = co_await reader.read({topic, (*info)->id}, range.end - 1, ReadKind::kProbe);
    co_await reader.close();
    // The reader may have resumed this coroutine, and has to return first.
    co_await port::yield(cluster.ports().spawn);
    if (!page) co_return unexpected(page.error());
    if (page->batches.empty())
        co_return unexpected(client::broker_error(ErrorCode::kOffsetNotAvailable, topic));
    DLOG_CO_TRY_ASSIGN(stored.record, failover_record_in(page->batches.front().bytes, topic));
    co_return stored;
}

port::Task<Result<void>> replace_record(RecordPlace place, StoredRecord next) {
    if (!is_valid_failover_record(next.record))
        co_return transfer::refused("a field of the record of " + place.topic() +
                                    " is out of range");
    protocol::Writer writer;
    const auto written = protocol::write_record(writer, RecordVariant(std::move(next.record)));
    if (!written) co_return transfer::refused(written.error().text());
    const Buffer value = writer.take();
    const Offset end(next.version);
    record::BatchSpec spec;
    spec.base_offset = end;
    record::BatchBuilder builder(spec);
    builder.append(place.cluster->ports().clock.wall_now(), std::nullopt, value.view());
    auto batch = builder.build();
    if (!batch) co_return transfer::refused("the record of " + place.topic() + " is too large");
    client::CopyAppend append{.from = end, .to = end + 1, .batches = *std::move(batch)};
    if (end.value > kVersionsKept && end.value % kVersionsKept == 0)
        append.start = end - kVersionsKept;
    DLOG_CO_TRY_ASSIGN(const client::CopyRange range,
                       co_await append_to_record_topic(&place, std::move(append)));
    if (range.is_appended) co_return Result<void>();
    co_return unexpected(client::broker_error(ErrorCode::kOffsetNotAvailable,
                                              "another process has written to " + place.topic()));
}

port::Task<Result<void>> update_record(RecordPlace place,
                                       std::function<Result<void>(FailoverRecord&)> change) {
    const auto attempt = [&] { return try_record_update(&place, &change); };
    co_return co_await client::retry(*place.cluster, place.cluster->default_deadline(), attempt);
}

port::Task<Result<SourceNodes>> list_source_nodes(client::Cluster* source) {
    protocol::DescribeClusterRequest request;
    request.include_fenced_brokers = true;
    DLOG_CO_TRY_ASSIGN(const auto response,
                       co_await source->call_any(std::move(request), source->default_deadline()));
    DLOG_CO_TRY(client::outcome(response->error_code, response->error_message));
    SourceNodes nodes{.cluster = response->cluster_id};
    for (const auto& broker : response->brokers) {
        if (broker.broker_id < 0) continue;
        source->learn_broker(nodes.ids.emplace_back(broker.broker_id),
                             {broker.host, static_cast<std::uint16_t>(broker.port)});
    }
    co_return nodes;
}

port::Task<Result<NodeLease>> call_source_node(client::Cluster* source, NodeId node,
                                               std::optional<LeaseGrant> grant) {
    using primitives::Operation;
    protocol::UpdateLeaseRequest request{
        .table = primitives::kSiteLeaseTable,
        .operation = std::to_underlying(grant ? Operation::kRenew : Operation::kDescribe)};
    if (grant) {
        request.name = std::move(grant->id);
        request.value = std::move(grant->start.incarnation);
        request.token = grant->start.clock_ns;
        request.ttl_ms = grant->lease_ms;
    }
    DLOG_CO_TRY_ASSIGN(
        const auto connection,
        co_await (node.value < 0 ? source->any_connection() : source->connection_to(node)));
    DLOG_CO_TRY_ASSIGN(
        auto response,
        co_await connection->call(std::move(request), {.deadline = source->default_deadline()}));
    DLOG_CO_TRY(client::outcome(response->error_code, response->error_message,
                                "the site lease of " + connection->peer()));
    co_return NodeLease{.id = std::move(response->holder),
                        .reading = {std::move(response->value), response->token},
                        .is_controller = response->is_controller};
}

}  // namespace dlog::mirror
