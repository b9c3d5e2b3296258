#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/joined.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "cli/deliveries.h"
#include "cli/exit_code.h"
#include "cli/first_value.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "client/admin/admin.h"
#include "client/consumer/group_member.h"
#include "port/clock.h"
#include "port/sync.h"
#include "telemetry/cli/handlers.h"
#include "telemetry/cli/shop.h"
#include "telemetry/cli/shop_topics.h"

namespace dlog::cli {

namespace {

/// The console shows the last hour by default.
constexpr std::int64_t kHistorySeconds = 3600;
constexpr std::int64_t kStockSeconds = 5;
/// Billing commits an offset that is this old, so its lag follows the demand.
constexpr std::int64_t kBillingDelayMs = 120'000;

/// Returns the offsets of the first orders at or after `time`. Omits partitions that have none.
port::Task<client::Result<std::vector<client::CommittedOffset>>> order_offsets(
    Session* session, std::vector<std::int32_t> partitions, Timestamp time) {
    DLOG_CO_TRY_ASSIGN(const auto listed, co_await client::list_offsets(
                                              session->cluster, std::string(kShopOrders),
                                              std::move(partitions), time, session->deadline()));
    std::vector<client::CommittedOffset> offsets;
    for (const client::ListedOffset& one : listed) {
        if (one.offset == kNoOffset) continue;
        offsets.push_back({std::string(kShopOrders), one.partition, one.offset, ""});
    }
    co_return offsets;
}

/// A group member that commits offsets of the orders without fetching them.
class ShopConsumer final : public client::GroupListener {
  public:
    ShopConsumer(Session& session, std::string_view group)
        : session_(session),
          member_(session.cluster,
                  {.group = std::string(group),
                   .instance_id = {},
                   .protocol = client::GroupProtocol::kConsumer},
                  *this) {}

    void start() {
        member_.subscribe({std::string(kShopOrders)});
        member_.start();
    }
    /// Errors are ignored, because a rebalance causes them and the next commit makes up for it.
    port::Task<void> advance_to(Timestamp time) {
        if (partitions_.empty()) co_return;
        auto offsets = co_await order_offsets(&session_, partitions_, time);
        if (offsets)
            static_cast<void>(co_await member_.commit(*std::move(offsets), session_.deadline()));
    }
    port::Task<void> leave() { static_cast<void>(co_await member_.leave(session_.deadline())); }

    port::Task<void> revoked(client::TopicPartitions partitions) override {
        for (const std::int32_t partition : partitions[std::string(kShopOrders)])
            std::erase(partitions_, partition);
        co_return;
    }
    port::Task<void> lost(client::TopicPartitions partitions) override {
        return revoked(std::move(partitions));
    }
    port::Task<void> assigned(client::TopicPartitions added) override {
        for (const std::int32_t partition : added[std::string(kShopOrders)])
            partitions_.push_back(partition);
        co_return;
    }
    void failed(client::Error error) override { static_cast<void>(tell(error)); }
    [[nodiscard]] Instant last_poll() const override { return session_.ports.clock.now(); }

  private:
    Session& session_;
    std::vector<std::int32_t> partitions_;
    client::GroupMember member_;
};

/// Writes the shop's records up to the present, and then each second as it ends.
class ShopRun {
  public:
    ShopRun(Session& session, client::SqlSession& sql, ShopTopics topics)
        : session_(session),
          sql_(sql),
          topics_(std::move(topics)),
          producer_(session.cluster,
                    {.compression = codec::Compression::kZstd,
                     .delivery_timeout = session.timeout,
                     .may_create_topics = false},
                    deliveries_),
          shipping_(session, kShippingGroup),
          billing_(session, kBillingGroup) {}

    port::Task<client::Result<void>> run(Duration duration);
    void stop() {
        is_stopping_ = true;
        stopped_.notify_all();
    }

  private:
    [[nodiscard]] port::Clock& clock() const { return session_.ports.clock; }
    port::Task<client::Result<void>> write_history();
    port::Task<client::Result<void>> write_until_now();
    port::Task<client::Result<void>> trade(Instant end);

    Session& session_;
    client::SqlSession& sql_;
    const ShopTopics topics_;
    Deliveries deliveries_;
    client::Producer producer_;
    ShopConsumer shipping_;
    ShopConsumer billing_;
    /// The first second of Unix time whose records are not written yet.
    std::int64_t next_second_ = 0;
    bool is_stopping_ = false;
    port::Notifier stopped_;
};

port::Task<client::Result<void>> ShopRun::run(Duration duration) {
    producer_.start();
    client::Result<void> outcome = co_await write_history();
    if (outcome) {
        static_cast<void>(write_out(
            "The shop has an hour of orders. In the console, start with the topic demo_revenue.\n"
            "Ctrl-C stops the orders, and `dlog demo --remove` removes the shop.\n"));
        // A member that stops while it joins stays in its group until the session timeout.
        if (duration.ns > 0) {
            shipping_.start();
            billing_.start();
        }
        outcome = co_await trade(clock().now() + duration);
        co_await shipping_.leave();
        co_await billing_.leave();
    }
    co_await producer_.close();
    co_return outcome;
}

port::Task<client::Result<void>> ShopRun::write_history() {
    DLOG_CO_TRY_ASSIGN(
        const auto newest,
        co_await first_value(&sql_, "SELECT epoch_ms(max(_timestamp)) // 1000 + 1 FROM " +
                                        std::string(kShopOrders)));
    next_second_ = parse_as<std::int64_t>(newest.value_or("")).value_or(0);
    DLOG_CO_TRY(co_await write_until_now());
    if (newest) co_return {};
    DLOG_CO_TRY_ASSIGN(
        const auto orders,
        co_await session_.cluster.topic(std::string(kShopOrders), false, session_.deadline()));
    const std::int64_t now_ms = clock().wall_now().ms;
    const std::pair<std::string_view, Timestamp> positions[] = {
        {kShippingGroup, client::kLatestOffset},
        {kBillingGroup, {now_ms - kBillingDelayMs}},
        {kReportsGroup, {now_ms - kHistorySeconds * 1000 / 4}}};
    for (const auto& [group, time] : positions) {
        DLOG_CO_TRY_ASSIGN(auto offsets,
                           co_await order_offsets(&session_, orders->partition_numbers(), time));
        // This fails while the group has members of an earlier run. The next commit then does it.
        static_cast<void>(co_await client::commit_offsets(session_.cluster, std::string(group), {},
                                                          std::move(offsets), session_.deadline()));
    }
    co_return {};
}

port::Task<client::Result<void>> ShopRun::write_until_now() {
    const std::int64_t now = clock().wall_now().ms / 1000;
    next_second_ = std::max(next_second_, now - kHistorySeconds);
    for (; next_second_ < now; ++next_second_) {
        const std::vector<ShopRecord> records = shop_records(next_second_);
        for (const ShopRecord& one : records) {
            if (!topics_.contains(one.topic)) continue;
            const record::RecordHeader trace{.key = as_bytes("trace_id"),
                                             .value = as_bytes(one.trace_id)};
            DLOG_CO_TRY(
                co_await producer_.send({.topic = one.topic,
                                         .timestamp = one.time,
                                         .key = as_bytes(one.key),
                                         .value = as_bytes(one.value),
                                         .headers = {&trace, one.trace_id.empty() ? 0U : 1U}}));
        }
    }
    co_await producer_.flush();
    if (deliveries_.first_error) co_return unexpected(*deliveries_.first_error);
    co_return {};
}

port::Task<client::Result<void>> ShopRun::trade(Instant end) {
    std::int64_t stocked_until = next_second_;
    while (!is_stopping_ && clock().now() < end) {
        static_cast<void>(co_await stopped_.wait_until(clock(), clock().now() + seconds(1)));
        DLOG_CO_TRY(co_await write_until_now());
        co_await shipping_.advance_to(client::kLatestOffset);
        if (next_second_ - stocked_until < kStockSeconds) continue;
        stocked_until = std::max(stocked_until, next_second_ - kHistorySeconds);
        DLOG_CO_TRY(co_await first_value(&sql_, stock_update(stocked_until, next_second_)));
        stocked_until = next_second_;
        co_await billing_.advance_to({clock().wall_now().ms - kBillingDelayMs});
    }
    co_return {};
}

port::Task<int> run_demo(Session& session, bool removes, Duration duration) {
    const auto sql = co_await client::SqlSession::open(&session.cluster, session.deadline(),
                                                       session.statement_timeout);
    if (!sql) co_return tell(sql.error());
    auto topics = co_await (removes ? remove_shop : create_shop)(&session, sql->get());
    if (!topics) co_return tell(topics.error());
    if (removes) {
        const std::string names = joined(*topics);
        co_return write_out(names.empty() ? "there is no demo shop\n" : "removed " + names + '\n')
            ? kOk
            : kFailed;
    }
    ShopRun shop(session, **sql, *std::move(topics));
    session.stop = [&shop] { shop.stop(); };
    const auto outcome = co_await shop.run(duration);
    session.stop = nullptr;
    co_return outcome ? kOk : tell(outcome.error());
}

}  // namespace

int demo(const Invocation& invocation) {
    const auto duration = whole_number("seconds", invocation.option("seconds"), 0, INT32_MAX);
    if (!duration) return tell(kUsage, duration.error());
    return run_session(
        invocation,
        [&](Session& session) {
            return run_demo(session, invocation.is_on("remove"), seconds(*duration));
        },
        true);
}

}  // namespace dlog::cli
