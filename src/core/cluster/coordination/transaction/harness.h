/// A Coordinator of transactions with a clock and a log of its own, for tests.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/assert.h"
#include "coordination/transaction/coordinator.h"

namespace dlog::coordination::transaction::test {

using protocol::ErrorCode;

inline constexpr std::int32_t kMinute = 60'000;

class World {
  public:
    explicit World(const Settings& given = {}) : settings(given) { restart(); }

    /// Restarts the coordinator from its log.
    void restart() {
        coordinator = std::make_unique<Coordinator>(settings, record_bytes_max);
        ended.clear();
        for (const LogRecord& record : log) {
            std::optional<ByteView> value;
            if (!record.is_tombstone) value = record.value.view();
            const auto folded = coordinator->replay(record.key.view(), value);
            DLOG_ASSERT(folded.has_value(), folded.error());
        }
        take(coordinator->begin({.instant = instant, .wall = wall}));
    }

    /// Supplies a producer id on demand. A request that waits for markers runs into its timeout.
    template <class Message, class Asked>
    Message ask(Asked asked) {
        asked.ticket = 1;
        step(asked);
        if constexpr (requires { asked.fresh; }) {
            if (reply && std::holds_alternative<WantsProducerId>(reply->message)) {
                asked.fresh = ProducerId(next_id++);
                step(asked);
            }
        }
        if (!reply) advance(kMarkerWaitTimeout);
        return std::get<Message>(reply.value().message);
    }
    Outcome start(std::string_view id, std::optional<Producer> expected = {},
                  std::int32_t timeout_ms = kMinute) {
        return ask<Outcome>(
            Start{.transactional_id = id, .timeout_ms = timeout_ms, .expected = expected});
    }
    ErrorCode add(std::string_view id, const Producer& producer, const Partitions& partitions,
                  std::int16_t version = kEpochBumpVersion) {
        return ask<Outcome>(Add{.transactional_id = id,
                                .producer = producer,
                                .partitions = partitions,
                                .client_version = version})
            .error;
    }
    Outcome end(std::string_view id, const Producer& producer, bool is_commit,
                std::int16_t version = kEpochBumpVersion) {
        return ask<Outcome>(End{.transactional_id = id,
                                .producer = producer,
                                .is_commit = is_commit,
                                .client_version = version});
    }
    std::string state(std::string_view id) {
        return ask<protocol::DescribeTransactionsResponse::TransactionState>(
                   Describe{.transactional_id = id})
            .transaction_state;
    }
    /// Reports the markers of all prepared transactions as written.
    void mark_all() {
        for (const Ended& one : std::exchange(ended, {})) {
            step(Marked{.transactional_id = one.transactional_id, .producer = one.producer});
        }
    }
    /// Advances time and delivers every requested tick.
    void advance(Duration span) {
        const Instant until = instant + span;
        while (wake_at <= until) {
            move_to(std::max(instant, wake_at));
            take(coordinator->step({.instant = instant, .wall = wall}, tick));
            DLOG_ASSERT(wake_at > instant, wake_at.ns, instant.ns);
        }
        move_to(until);
    }
    void step(const Input& input) {
        reply.reset();
        take(coordinator->step({.instant = instant, .wall = wall, .hybrid = hybrid}, input));
    }

    Settings settings;
    Tick tick;  ///< what each tick reports
    std::size_t record_bytes_max = 1 << 20;
    Instant instant{1};
    Timestamp wall{1'700'000'000'000};
    HybridTime hybrid;
    Instant wake_at = kNever;
    std::unique_ptr<Coordinator> coordinator;
    std::vector<LogRecord> log;
    std::vector<Ended> ended;
    std::optional<Reply> reply;  ///< the last reply of the last step
    std::vector<Reply> replies;  ///< all replies
    std::int64_t next_id = 1000;

  private:
    void move_to(Instant time) {
        wall.ms += (time - instant).ms();
        instant = time;
    }
    void take(Effects effects) {
        wake_at = effects.wake_at;
        for (LogRecord& record : effects.records) log.push_back(std::move(record));
        for (Ended& one : effects.ended) ended.push_back(std::move(one));
        for (Reply& one : effects.replies) {
            replies.push_back(one);
            reply = std::move(one);
        }
    }
};

}  // namespace dlog::coordination::transaction::test
