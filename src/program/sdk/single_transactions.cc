#include "sdk/single_transactions.h"

#include <array>
#include <string>

#include "base/result.h"
#include "port/entropy.h"

namespace dlog::sdk {

namespace {

using Noise = std::array<std::uint64_t, 2>;

port::Task<client::Result<Noise>> draw(client::Cluster* cluster) {
    port::Entropy& entropy = cluster->ports().entropy;
    co_return Noise{entropy.next(), entropy.next()};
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
    if (written) written = producer_->take(record, nullptr, true);
    if (written) written = producer_->commit();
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
