#include "sdk/span_writer.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/json.h"
#include "base/result.h"
#include "client/admin/admin.h"
#include "client/producer/producer.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "reactor/wall_clock.h"
#include "record/reader.h"
#include "telemetry/id_bytes.h"

namespace dlog::sdk {

namespace {

using telemetry::Table;

constexpr Duration kWriteInterval = seconds(1);
constexpr Duration kWriteMax = seconds(30);
constexpr std::size_t kWaitingBytesMax = 2 << 20;

struct Waker final : client::DeliveryListener {
    explicit Waker(port::Notifier& notifier) : changed(notifier) {}
    void delivered(const client::Delivery& /*delivery*/) override { changed.notify_all(); }
    port::Notifier& changed;
};

/// The names without "dlog." are those of OpenTelemetry's semantic conventions.
std::string attributes_of(const client::SentRequest& request, std::string_view client_id) {
    return json_object(
        {{"messaging.system", json_string("kafka")},
         {"messaging.operation.type", json_string("send")},
         {"messaging.client.id", json_string(client_id)},
         {"messaging.destination.name", json_string(request.topic)},
         {"messaging.destination.partition.id", json_string(std::to_string(request.partition))},
         {"messaging.batch.message_count", std::to_string(request.record_count)},
         {"network.peer.address", json_string(request.broker)},
         {"dlog.partitions", std::to_string(request.batch_count)},
         {"dlog.bytes", std::to_string(request.size_bytes)},
         {"dlog.try", std::to_string(request.tries)}});
}

}  // namespace

SpanWriter::SpanWriter(const client::Cluster& cluster, std::string_view service,
                       std::int64_t traces_per_second)
    : cluster_(cluster.ports(), cluster.config()),
      clock_(cluster.ports().clock),
      service_(service),
      resource_(json_object({{"service.name", json_string(service)}})),
      pace_{seconds(1).ns / traces_per_second} {}

port::Task<client::Result<void>> SpanWriter::ensure_topic(client::Cluster* cluster,
                                                          Instant deadline) {
    const std::string name(telemetry::topic_of(Table::kTraces));
    std::vector<client::NewTopic> wanted;
    wanted.push_back(
        {.name = name, .partition_count = 1, .configs = telemetry::settings_of(Table::kTraces)});
    DLOG_CO_TRY_ASSIGN(const auto outcomes,
                       co_await client::create_topics(*cluster, std::move(wanted), deadline));
    const client::Result<void>& made = outcomes.at(0).result;
    const bool is_there = made || made.error().code == protocol::ErrorCode::kTopicAlreadyExists;
    // A user without the create privilege is denied even if the topic exists.
    if (is_there || co_await cluster->shape_of(name, deadline)) co_return client::Result<void>();
    client::Error error = made.error();
    error.detail += "; the client's spans need the topic " + name + " of a DLog cluster";
    co_return std::unexpected(std::move(error));
}

std::uint64_t SpanWriter::new_id() {
    // An id of zeros is not valid.
    return 1 + cluster_.random().below(UINT64_MAX);
}

std::optional<protocol::TraceContext> SpanWriter::begin() {
    const Instant now = clock_.now();
    if (now < next_) return std::nullopt;
    // After an idle period, allow a burst of one second's traces.
    next_ = std::max(next_, now - seconds(1) + pace_) + pace_;
    return protocol::TraceContext{.trace_high = new_id(), .trace_low = new_id(), .span = new_id()};
}

void SpanWriter::end(const client::SentRequest& request) {
    DLOG_ASSERT(request.gathered <= request.sent && request.sent <= request.ended);
    if (finishing_.is_raised()) return;
    if (!rows_) rows_.emplace(Table::kTraces);
    if (rows_->offered_bytes() > kWaitingBytesMax) return;
    const std::string trace_id = telemetry::id_bytes(request.context.trace_high) +
                                 telemetry::id_bytes(request.context.trace_low);
    const std::string span_id = telemetry::id_bytes(request.context.span);
    const std::int64_t zero_ns = reactor::unix_ns_now() - clock_.exact_now().ns;
    const auto start_ns = static_cast<std::uint64_t>(zero_ns + request.gathered.ns);
    rows_->add(telemetry::Span{
        .start_ns = start_ns,
        .duration_ns = static_cast<std::uint64_t>((request.ended - request.gathered).ns),
        .trace_id = trace_id,
        .span_id = span_id,
        .name = "send " + std::string(request.topic),
        .service = service_,
        .kind = "producer",
        .status = request.error == nullptr ? "unset" : "error",
        .status_message = request.error == nullptr ? std::string() : request.error->text(),
        .attributes = attributes_of(request, cluster_.config().connection.client_id),
        .resource = resource_});
    rows_->add(telemetry::Span{
        .start_ns = start_ns,
        .duration_ns = static_cast<std::uint64_t>((request.sent - request.gathered).ns),
        .trace_id = trace_id,
        .span_id = telemetry::id_bytes(new_id()),
        .parent_span_id = span_id,
        .name = "batch",
        .service = service_,
        .kind = "internal",
        .resource = resource_});
    if (writing_.held() == 0) cluster_.ports().spawn.spawn(write_soon(writing_.enter()));
}

port::Task<void> SpanWriter::write_soon([[maybe_unused]] port::Gate::Hold hold) {
    while (rows_) {
        (void)co_await finishing_.pause_for(clock_, kWriteInterval);
        std::vector<Buffer> batches = rows_->finish();
        rows_.reset();
        co_await write(std::move(batches));
    }
}

port::Task<void> SpanWriter::write(std::vector<Buffer> batches) {
    Waker listener(changed_);
    // This producer is not traced. Readers deduplicate spans, so it need not be idempotent.
    client::Producer producer(cluster_,
                              {.is_idempotent = false,
                               .compression = codec::Compression::kZstd,
                               .delivery_timeout = kWriteMax,
                               .may_create_topics = false},
                              listener);
    producer.start();
    record::ReaderScratch scratch;
    client::Result<void> sent;
    for (const Buffer& batch : batches) {
        auto reader = record::BatchReader::open(batch.view(), scratch);
        DLOG_ASSERT(reader.has_value());
        for (record::Record row; sent && *reader->next(row);) {
            sent = co_await producer.send({.topic = telemetry::topic_of(Table::kTraces),
                                           .timestamp = row.timestamp,
                                           .value = row.value});
        }
    }
    // `flush` would wait for the delivery timeout, even on a closed cluster.
    while (producer.undelivered_records() > 0 && !is_given_up_) co_await changed_.wait();
    // The producer's callback resumed this coroutine, and must not reenter the producer.
    co_await port::yield(cluster_.ports().spawn);
    co_await producer.close();
    co_await port::yield(cluster_.ports().spawn);
}

port::Task<void> SpanWriter::finish(Instant deadline) {
    finishing_.raise();
    while (writing_.held() > 0 && clock_.now() < deadline) {
        (void)co_await writing_.left().wait_until(clock_, deadline);
    }
    // The writer coroutine may have resumed this one while it was finishing.
    co_await port::yield(cluster_.ports().spawn);
    is_given_up_ = true;
    cluster_.close();
    changed_.notify_all();
    while (writing_.held() > 0) co_await writing_.left().wait();
    co_await port::yield(cluster_.ports().spawn);
}

}  // namespace dlog::sdk
