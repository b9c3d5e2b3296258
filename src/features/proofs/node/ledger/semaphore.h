/// Limits how many coroutines run at a time. The others wait, and resume in FIFO order.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <utility>

#include "base/assert.h"
#include "port/spawn.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::ledger {

/// Belongs to one core, and must outlive every permit.
class Semaphore {
  public:
    Semaphore(port::Spawn& spawn, std::size_t at_once) : spawn_(spawn), free_(at_once) {}
    Semaphore(const Semaphore&) = delete;
    Semaphore& operator=(const Semaphore&) = delete;

    /// Released on destruction.
    class Permit {
      public:
        Permit() = default;
        explicit Permit(Semaphore& owner) : owner_(&owner) {}
        Permit(Permit&& other) noexcept : owner_(std::exchange(other.owner_, nullptr)) {}
        Permit& operator=(Permit&& other) noexcept {
            std::swap(owner_, other.owner_);
            return *this;
        }
        ~Permit() {
            if (owner_ != nullptr) owner_->pass_on();
        }

      private:
        Semaphore* owner_ = nullptr;
    };

    [[nodiscard]] port::Task<Permit> take() {
        if (free_ > 0) {
            --free_;
            co_return Permit(*this);
        }
        const auto place = std::make_shared<Place>();
        waiting_.push_back(place);
        while (!place->is_called) co_await place->called.wait();
        // Yield, or this coroutine would run nested inside the one that released the permit.
        co_await port::yield(spawn_);
        co_return Permit(*this);
    }

  private:
    struct Place {
        port::Notifier called;
        bool is_called = false;
    };

    void pass_on() {
        if (waiting_.empty()) {
            ++free_;
            return;
        }
        // Coroutines wait only while no permit is free.
        DLOG_ASSERT(free_ == 0, free_);
        const std::shared_ptr<Place> next = std::move(waiting_.front());
        waiting_.pop_front();
        next->is_called = true;
        next->called.notify_all();
    }

    port::Spawn& spawn_;
    std::size_t free_;
    std::deque<std::shared_ptr<Place>> waiting_;
};

}  // namespace dlog::ledger
