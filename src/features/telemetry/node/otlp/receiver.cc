#include "telemetry/node/otlp/receiver.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/log.h"
#include "base/result.h"
#include "guard/core_guard.h"
#include "port/clock.h"
#include "port/entropy.h"
#include "port/spawn.h"
#include "port/time_slice.h"

namespace dlog::otlp {

using telemetry::Table;

namespace {

/// Dropped items are logged at most once per signal in this interval.
constexpr Duration kSilence = seconds(60);
/// Metadata is rewritten after this time, in case its topic was deleted.
constexpr Duration kDescribedFor = seconds(3'600);
constexpr std::size_t kDescribedMax = 20'000;
/// Safety margin: an item's timestamp is checked here some time before the topic checks its batch.
constexpr Duration kJudgedBefore = seconds(30);
/// The year 2200. Much later times would overflow 64 bits of nanoseconds.
constexpr std::int64_t kLatestMs = 7'258'118'400'000;

std::size_t hash_of(const telemetry::MetricInfo& info) {
    return std::hash<std::string>()(info.type + '\n' + info.unit + '\n' + info.help);
}

}  // namespace

Receiver::Receiver(node::Core& core, Store& store, Counts& counts, const Config& config)
    : core_(core),
      store_(store),
      counts_(counts),
      config_(config),
      // Limits concurrent decoding in the thread pool, which has one thread per core. Each user may
      // take an eighth of these slots, which equals half of the threads.
      decoders_(std::size_t{8} * std::max(core.ports.spawn.core_count() / 2, 1U)) {}

web::Route Receiver::route(std::string path, Entry entry) {
    return {.method = "POST",
            .path = std::move(path),
            .body_bytes_max = kBodyBytesMax,
            .answer = [this, entry](http::Request request, access::Caller caller) {
                return answer(entry, std::move(request), std::move(caller));
            }};
}

std::vector<web::Route> Receiver::http_routes() {
    return {route("/v1/traces", {Protocol::kOtlpHttp, Table::kTraces}),
            route("/v1/metrics", {Protocol::kOtlpHttp, Table::kMetrics}),
            route("/v1/logs", {Protocol::kOtlpHttp, Table::kLogs}),
            route("/api/v1/write", {Protocol::kRemoteWrite, Table::kMetrics})};
}

std::vector<web::Route> Receiver::grpc_routes() {
    const std::string package = "/opentelemetry.proto.collector.";
    return {
        route(package + "trace.v1.TraceService/Export", {Protocol::kOtlpGrpc, Table::kTraces}),
        route(package + "metrics.v1.MetricsService/Export", {Protocol::kOtlpGrpc, Table::kMetrics}),
        route(package + "logs.v1.LogsService/Export", {Protocol::kOtlpGrpc, Table::kLogs})};
}

std::unexpected<http::Response> Receiver::reject(Rejected reason, http::Response rejection) {
    counts_.add(reason);
    return unexpected(std::move(rejection));
}

std::unexpected<http::Response> Receiver::reject_write(const std::string& topic,
                                                       const client::Error& error) {
    const std::string sentence = "Writing to " + topic + " failed: " + error.text() + '.';
    if (!is_temporary(error)) return reject(Rejected::kBroken, http::say(400, sentence));
    return reject(Rejected::kUnavailable, http::retry_later(503, sentence, seconds(1)));
}

port::Task<http::Response> Receiver::answer(Entry entry, http::Request request,
                                            access::Caller caller) {
    auto read = read_request(entry, request);
    if (!read) co_return reject(Rejected::kBroken, std::move(read).error()).error();
    auto outcome = co_await take(&*read, &caller, request.gone.get());
    if (outcome) co_return answer_of(*read, *outcome);
    if (entry.protocol != Protocol::kOtlpHttp) co_return std::move(outcome).error();
    co_return as_status(read->format, std::move(outcome).error());
}

port::Task<std::expected<telemetry::Outcome, http::Response>> Receiver::take(
    const telemetry::Request* request, const access::Caller* caller, const port::StopSignal* gone) {
    const port::Gate::Hold work = core_.work.enter();
    const std::string topic = topic_for(*caller, request->signal);
    if (!store_.may_write(*caller, request->signal)) {
        core_.part<guard::CoreGuard>().audit.note({.event = "refusal",
                                                   .caller = caller,
                                                   .client_id = "dlog-http",
                                                   .action = "Telemetry",
                                                   .resources = "topic:" + topic,
                                                   .outcome = "write is not allowed"});
        co_return reject(
            Rejected::kForbidden,
            http::say(403, caller->principal.text() + " may not write to " + topic + '.'));
    }
    const Instant deadline = core_.ports.clock.now() + kQueueMax;
    const auto turn = co_await requests_.take(1, guard::share_of(*caller));
    guard::MemoryBudget::Hold decoder = co_await decoders_.take(1, guard::share_of(*caller));
    // The previous request resumed this one. Yield so that a long queue does not grow the stack.
    co_await port::yield(core_.ports.spawn);
    if (core_.stopping.is_raised() || gone->is_raised() || core_.ports.clock.now() > deadline) {
        co_return reject(Rejected::kUnavailable,
                         http::retry_later(503, "The node has too many requests.", seconds(1)));
    }
    if (const Duration wait = store_.throttle_of(*caller); wait.ns > 0) {
        co_return reject(Rejected::kThrottled,
                         http::retry_later(429, "The producer_byte_rate quota is exceeded.", wait));
    }
    auto outcome = co_await decode(request, caller);
    decoder = {};
    if (!outcome) {
        auto& [is_too_large, sentence] = outcome.error();
        co_return reject(is_too_large ? Rejected::kTooLarge : Rejected::kBroken,
                         http::say(is_too_large ? 413 : 400, std::move(sentence)));
    }
    // Users may not write to the topic of spans that await sampling, so write with the owner's
    // privileges. The spans still count against the user's quota.
    access::Caller writer = *caller;
    writer.is_owner |= outcome->table == Table::kPending;
    const auto written =
        co_await store_.write(std::move(writer), outcome->table, std::move(outcome->batches));
    if (!written) co_return reject_write(topic, written.error());
    co_await write_metadata(*caller, std::move(outcome->metadata));
    counts_.add(request->signal, *outcome);
    note_drops(request->signal, *caller, *outcome);
    co_return *std::move(outcome);
}

Receiver::KnownMetrics& Receiver::known_metrics(const access::Caller& caller) {
    const std::string tenant(access::tenant_of(caller));
    if (!known_metrics_.contains(tenant))
        known_metrics_.emplace(
            tenant, KnownMetrics{.series = {config_.series, core_.ports.entropy.next()}});
    return known_metrics_.at(tenant);
}

telemetry::Rules Receiver::rules_for(Table signal, const access::Caller& caller) {
    const metadata::TopicConfig defaults;
    const node::TopicView* const topic = core_.view->find(topic_for(caller, signal));
    const metadata::TopicConfig& config = topic == nullptr ? defaults : topic->config;
    const std::int64_t retention_ms =
        topic == nullptr ? retention_of(signal).ms() : topic->log_config.retention_ms;
    const Timestamp now = core_.shard.wall_now();
    const std::int64_t age_ms = std::min(
        retention_ms < 0 ? INT64_MAX : retention_ms,
        std::max<std::int64_t>(config.message_timestamp_before_max_ms - kJudgedBefore.ms(), 0));
    const std::int64_t lead_ms =
        std::min(config.message_timestamp_after_max_ms, kLatestMs - now.ms);
    // A timestamp of zero means that the sender did not set one.
    telemetry::Rules rules{.now = now,
                           .earliest = {std::max<std::int64_t>(now.ms - age_ms, 1)},
                           .latest = {now.ms + lead_ms}};
    // The sampler copies spans to the default database, so those of tenants bypass it.
    if (config_.sampling.keep_percent < 100 && access::tenant_of(caller).empty())
        rules.slow_span = config_.sampling.slow_span;
    if (signal != Table::kMetrics) return rules;
    rules.series = &known_metrics(caller).series;
    rules.adds_classic_histograms = config_.adds_classic_histograms;
    return rules;
}

port::Task<std::expected<telemetry::Outcome, telemetry::Rejection>> Receiver::decode(
    const telemetry::Request* request, const access::Caller* caller) {
    guard::MemoryBudget::Hold series_turn;
    if (request->signal == Table::kMetrics) {
        series_turn = co_await series_turn_.take(1, guard::share_of(*caller));
        std::erase_if(known_metrics_, [&](const auto& one) {
            return !one.first.empty() && !core_.view->state().tenants().contains(one.first);
        });
    }
    const telemetry::Rules rules = rules_for(request->signal, *caller);
    std::expected<telemetry::Outcome, telemetry::Rejection> outcome;
    co_await core_.ports.spawn.offload([&] { outcome = telemetry::decode(*request, rules); });
    if (rules.series != nullptr && access::tenant_of(*caller).empty())
        counts_.series = rules.series->series_count();
    co_return outcome;
}

port::Task<void> Receiver::write_metadata(access::Caller caller,
                                          std::vector<telemetry::MetricInfo> metadata) {
    if (metadata.empty() || !store_.may_write(caller, Table::kMetadata)) co_return;
    KnownMetrics& known = known_metrics(caller);
    if (const Instant now = core_.ports.clock.now(); now >= known.described_until) {
        known.described.clear();
        known.described_until = now + kDescribedFor;
    }
    // Write at most kDescribedMax changed entries. Senders resend the rest later.
    std::vector<telemetry::MetricInfo> changed;
    port::TimeSlice slice;
    for (telemetry::MetricInfo& received : metadata) {
        if (changed.size() == kDescribedMax) break;
        co_await slice.yield_if_due(core_.ports);
        telemetry::MetricInfo info = std::move(received);
        // The tenant's entry may have been erased during the yield.
        auto& described = known_metrics(caller).described;
        if (described.size() == kDescribedMax && !described.contains(info.name)) continue;
        const std::size_t hash = hash_of(info);
        if (std::exchange(described[info.name], hash) != hash) changed.push_back(std::move(info));
    }
    metadata = std::move(changed);
    if (metadata.empty()) co_return;
    std::vector<Buffer> batches;
    co_await core_.ports.spawn.offload([&] {
        telemetry::Rows rows(Table::kMetadata);
        for (const telemetry::MetricInfo& info : metadata) rows.add(info);
        batches = rows.finish();
    });
    if (co_await store_.write(caller, Table::kMetadata, std::move(batches))) co_return;
    // The samples were written, so the request succeeds. Senders resend their metadata.
    for (const telemetry::MetricInfo& info : metadata)
        known_metrics(caller).described.erase(info.name);
}

void Receiver::note_drops(Table signal, const access::Caller& caller,
                          const telemetry::Outcome& outcome) {
    Instant& silent_until = silent_until_.at(static_cast<std::size_t>(signal));
    const Instant now = core_.ports.clock.now();
    if (outcome.dropped_count() == 0 || now < silent_until) return;
    silent_until = now + kSilence;
    core_.ports.log.warn("dropped some received telemetry", {{"topic", topic_of(signal)},
                                                             {"user", caller.principal.text()},
                                                             {"reason", outcome.complaint()}});
}

}  // namespace dlog::otlp
