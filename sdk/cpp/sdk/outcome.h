/// The outcome of one record, for a thread that waits for it.
#pragma once

#include <condition_variable>
#include <mutex>
#include <optional>
#include <utility>

#include "dlog/producer.h"
#include "dlog/result.h"

namespace dlog::sdk {

class Outcome final : public DeliveryObserver {
  public:
    void delivered(const Result<Delivery>& outcome) override {
        const std::lock_guard lock(mutex_);
        outcome_ = outcome;
        changed_.notify_all();
    }
    Result<Delivery> wait() {
        std::unique_lock lock(mutex_);
        changed_.wait(lock, [&] { return outcome_.has_value(); });
        return *std::move(outcome_);
    }

  private:
    std::mutex mutex_;
    std::condition_variable changed_;
    std::optional<Result<Delivery>> outcome_;
};

}  // namespace dlog::sdk
