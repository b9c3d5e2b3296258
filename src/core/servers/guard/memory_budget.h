/// Limits the total memory of one core's large request frames.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "port/sync.h"
#include "port/task.h"

namespace dlog::access {
struct Caller;
}

namespace dlog::guard {

/// Returns the key under which a `MemoryBudget` accounts for this caller's memory. Anonymous
/// clients are distinguished by address.
[[nodiscard]] std::string share_of(const access::Caller& caller);

/// A request waits here until enough memory is free. A request larger than the whole budget waits
/// until the budget is unused. Belongs to one core.
class MemoryBudget {
  public:
    /// A reservation from the budget. The destructor releases it.
    class Hold {
      public:
        Hold() = default;
        Hold(Hold&& other) noexcept
            : owner_(std::exchange(other.owner_, nullptr)),
              bytes_(other.bytes_),
              user_(std::move(other.user_)) {}
        Hold& operator=(Hold&& other) noexcept {
            std::swap(owner_, other.owner_);
            std::swap(bytes_, other.bytes_);
            std::swap(user_, other.user_);
            return *this;
        }
        ~Hold() {
            if (owner_ != nullptr) owner_->give_back(bytes_, user_);
        }

      private:
        friend class MemoryBudget;
        Hold(MemoryBudget* owner, std::size_t bytes, std::optional<std::string> user)
            : owner_(owner), bytes_(bytes), user_(std::move(user)) {}
        MemoryBudget* owner_ = nullptr;
        std::size_t bytes_ = 0;
        std::optional<std::string> user_;
    };

    explicit MemoryBudget(std::size_t bytes_max) : bytes_max_(bytes_max) {}

    /// Waits for `bytes` of memory and reserves them. Returns an empty hold if the budget was
    /// closed meanwhile. One `user`'s requests share an eighth of the budget, and a larger request
    /// waits until that user holds nothing. A client that announces requests and sends nothing
    /// therefore cannot accumulate reservations that block other users.
    [[nodiscard]] port::Task<Hold> take(std::size_t bytes, std::optional<std::string> user = {});
    /// Like `take`, but returns nothing if the memory is not available by the deadline.
    [[nodiscard]] port::Task<std::optional<Hold>> take_until(port::Clock* clock, Instant deadline,
                                                             std::size_t bytes,
                                                             std::optional<std::string> user);
    /// Accounts for memory that is already in use, even if it exceeds the budget.
    [[nodiscard]] Hold charge(std::size_t bytes, std::optional<std::string> user);
    [[nodiscard]] bool has_room(std::size_t bytes, const std::optional<std::string>& user) const;
    /// Wakes all waiting requests. Later requests do not wait.
    void close();
    [[nodiscard]] std::size_t used() const { return used_; }
    [[nodiscard]] bool has_waiters() const { return freed_.has_waiters(); }

  private:
    void give_back(std::size_t bytes, const std::optional<std::string>& user);

    std::size_t bytes_max_;
    std::size_t used_ = 0;
    std::map<std::string, std::size_t> used_by_;
    bool is_closed_ = false;
    port::Notifier freed_;
};

}  // namespace dlog::guard
