#include "telemetry/node/otlp/pushed_metrics.h"

#include <algorithm>
#include <utility>

#include "port/entropy.h"
#include "port/spawn.h"
#include "telemetry/decode.h"

namespace dlog::otlp {

using protocol::ErrorCode;

namespace {

/// Pushes that are being decoded or written. One principal may have half of them.
constexpr std::size_t kPushesMax = 128;
/// Clients may be this far ahead of the byte rate. It is the default push interval.
constexpr Duration kPushBurst = seconds(300);
/// The limits of a push's cost, which is the size of its compressed rows.
constexpr std::size_t kPushCostMin = 1 << 10;
constexpr std::size_t kPushCostMax = 512 << 10;
/// A failed push stores nothing, but may have taken the most CPU time.
constexpr std::size_t kFailedPushCost = 64 << 10;
/// The memory of an empty account, in series.
constexpr std::size_t kAccountCost = 10;
/// The accepted difference between a client's clock and the node's.
constexpr Duration kClientClockSkewMax = seconds(1'800);

}  // namespace

port::Task<ErrorCode> PushedMetricsWriter::accept(const kafka::PushedMetrics* push) {
    const std::string& principal = push->client.principal;
    AccountPtr account;
    if (const AccountPtr* const known = accounts_.find(principal)) {
        account = *known;
    } else {
        telemetry::SeriesLimit::Config limits = config_.series;
        limits.series_max = (limits.series_max + 1) / 2;
        account.reset(new Account{.series = {limits, core_.ports.entropy.next()}});
        accounts_.put(principal, account, kAccountCost);
    }
    if (pushes_.held() >= kPushesMax || account->pushes.held() >= kPushesMax / 2) {
        co_return ErrorCode::kThrottlingQuotaExceeded;
    }
    const port::Gate::Hold node_slot = pushes_.enter();
    const port::Gate::Hold own_slot = account->pushes.enter();
    auto outcome = co_await decode(push, account);
    if (!outcome) co_return outcome.error();
    core_.ports.spawn.spawn(write(account, *std::move(outcome)));
    co_return ErrorCode::kNone;
}

port::Task<std::expected<telemetry::Outcome, ErrorCode>> PushedMetricsWriter::decode(
    const kafka::PushedMetrics* push, AccountPtr account) {
    const guard::MemoryBudget::Hold turn = co_await decoder_.take(1);
    // The previous push resumed this one. Yield so that a long queue does not grow the stack.
    co_await port::yield(core_.ports.spawn);
    if (std::max(paid_at_, account->paid_at) > core_.ports.clock.now() + kPushBurst) {
        co_return unexpected(ErrorCode::kThrottlingQuotaExceeded);
    }
    // The source address and port are no labels, because a reconnection would begin new series.
    constexpr std::size_t kLabelSelectors = 4;
    telemetry::KafkaClient client{.labels = {{"principal", push->client.principal}},
                                  .prefixes = push->requested.prefixes};
    for (std::size_t i = 0; i < kLabelSelectors; ++i) {
        client.labels.push_back({metadata::kClientSelectors[i], push->client.attributes[i]});
    }
    const Timestamp now = core_.shard.wall_now();
    const telemetry::Rules rules{
        .now = now,
        .earliest = {std::max<std::int64_t>(now.ms - kClientClockSkewMax.ms(), 1)},
        .latest = {now.ms + kClientClockSkewMax.ms()},
        .series = &account->series,
        .adds_classic_histograms = config_.adds_classic_histograms,
        .client = &client};
    const telemetry::Request request{
        .signal = telemetry::Table::kMetrics, .compression = push->compression, .body = push->body};
    std::expected<telemetry::Outcome, telemetry::Rejection> outcome;
    co_await core_.ports.spawn.offload([&] { outcome = telemetry::decode(request, rules); });
    accounts_.put(push->client.principal, account, kAccountCost + account->series.series_count());
    std::size_t cost = 0;
    if (outcome) {
        for (const Buffer& batch : outcome->batches) cost += batch.size();
    }
    if (!outcome || cost > kPushCostMax) {
        charge(*account, kFailedPushCost);
        const bool is_invalid = !outcome && !outcome.error().is_too_large;
        co_return unexpected(is_invalid ? ErrorCode::kInvalidRecord
                                        : ErrorCode::kTelemetryTooLarge);
    }
    charge(*account, std::max(cost, kPushCostMin));
    co_return *std::move(outcome);
}

void PushedMetricsWriter::charge(Account& account, std::size_t bytes) {
    const Duration time{
        static_cast<std::int64_t>(bytes * 1'000'000'000 / config_.client_bytes_per_second)};
    const Instant now = core_.ports.clock.now();
    paid_at_ = std::max(paid_at_, now) + time;
    // One principal gets half of the rate, so that it cannot exclude the others.
    account.paid_at = std::max(account.paid_at, now) + time * 2;
}

port::Task<void> PushedMetricsWriter::write(AccountPtr account, telemetry::Outcome outcome) {
    if (core_.stopping.is_raised()) co_return;
    const port::Gate::Hold work = core_.work.enter();
    const port::Gate::Hold node_slot = pushes_.enter();
    const port::Gate::Hold own_slot = account->pushes.enter();
    const auto written = co_await store_.write(Store::node_caller(), telemetry::Table::kMetrics,
                                               std::move(outcome.batches));
    if (written) {
        counts_.add(telemetry::Table::kMetrics, outcome);
    } else {
        counts_.add(is_temporary(written.error()) ? Rejected::kUnavailable : Rejected::kBroken);
    }
}

}  // namespace dlog::otlp
