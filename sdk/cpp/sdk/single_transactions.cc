#include "sdk/single_transactions.h"

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "client/admin/admin.h"
#include "port/entropy.h"
#include "sdk/outcome.h"

namespace dlog::sdk {

namespace {

using Noise = std::array<std::uint64_t, 2>;

port::Task<client::Result<Noise>> draw(client::Cluster* cluster) {
    port::Entropy& entropy = cluster->ports().entropy;
    co_return Noise{entropy.next(), entropy.next()};
}

/// Deletes itself after its one delivery report.
struct SharedOutcome final : DeliveryObserver {
    explicit SharedOutcome(std::shared_ptr<Outcome> to) : outcome(std::move(to)) {}
    void delivered(const Result<Delivery>& report) override {
        const std::unique_ptr<SharedOutcome> self(this);
        outcome->delivered(report);
    }
    std::shared_ptr<Outcome> outcome;
};

/// The coordinator writes the commit marker after its response. Until then, the last stable offset
/// of the partition is the record's offset.
port::Task<client::Result<void>> await_marker(client::Cluster* cluster, std::string topic,
                                              Delivery written, Instant deadline) {
    const std::vector<std::int32_t> partitions(1, written.partition);
    for (Backoff backoff;;) {
        DLOG_CO_TRY_ASSIGN(const auto ends, co_await client::list_offsets(
                                                *cluster, topic, partitions, client::kLatestOffset,
                                                deadline, client::Isolation::kReadCommitted));
        if (ends.empty() || ends[0].offset.value != written.offset) co_return {};
        const Duration pause = backoff.next({milliseconds(1), milliseconds(50)});
        if (!co_await cluster->wait(pause, deadline)) co_return {};
    }
}

}  // namespace

Result<void> SingleTransactions::open() {
    DLOG_TRY_ASSIGN(const Noise noise, core_->call<Noise>([](client::Cluster& cluster, Instant) {
        return draw(&cluster);
    }));
    const std::string name = "dlog-" + std::to_string(noise[0]) + "-" + std::to_string(noise[1]);
    DLOG_TRY_ASSIGN(producer_, ProducerCore::open(Ref<Core>(core_), {.linger = TimeSpan()}, name));
    return producer_->initialize();
}

Result<void> SingleTransactions::write(const ProducerRecord& record) {
    const std::lock_guard lock(mutex_);
    Result<void> written;
    if (producer_.get() == nullptr) written = open();
    if (written) written = producer_->begin();
    // A record that fails may be reported after this call has returned.
    const auto outcome = std::make_shared<Outcome>();
    auto observer = std::make_unique<SharedOutcome>(outcome);
    if (written) written = producer_->take(record, observer.get(), true);
    if (written) {
        static_cast<void>(observer.release());
        written = producer_->commit();
    }
    if (written) {
        DLOG_TRY_ASSIGN(const Delivery delivery, outcome->wait());
        // The record is committed even if this wait fails.
        static_cast<void>(core_->call<void>([&](client::Cluster& cluster, Instant deadline) {
            return await_marker(&cluster, std::string(record.topic), delivery, deadline);
        }));
    }
    if (written || producer_.get() == nullptr) return written;
    const bool is_aborted = producer_->abort().has_value();
    // If the abort failed, the coordinator aborts later, and the next record gets a new producer.
    if (!is_aborted) static_cast<void>(std::exchange(producer_, {})->close(TimeSpan()));
    Error error = std::move(written).error();
    error.is_retriable = error.is_retriable || is_aborted;
    error.is_unknown = error.is_unknown && !is_aborted;
    error.needs_abort = false;
    error.is_fatal = false;
    return unexpected(std::move(error));
}

}  // namespace dlog::sdk
