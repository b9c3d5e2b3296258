/// How much memory the large request frames of one core may take together.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/assert.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::access {
struct Caller;
}

namespace dlog::guard {

/// The `user` of a caller in a budget. Without authentication, only the address tells clients
/// apart.
[[nodiscard]] std::string share_of(const access::Caller& caller);

/// Belongs to one core. A request waits here until there is room; one that is larger than the whole
/// budget waits until it is alone.
class MemoryBudget {
  public:
    /// A part of the budget, given back when dropped.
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

    /// The hold is empty when the budget closed meanwhile. The requests that name one `user` have
    /// an eighth of the budget together, or wait for each other: a size that is only announced then
    /// holds up no other user.
    [[nodiscard]] port::Task<Hold> take(std::size_t bytes, std::optional<std::string> user = {});
    /// Like `take`, but returns nothing if there was no room by the deadline.
    [[nodiscard]] port::Task<std::optional<Hold>> take_until(port::Clock* clock, Instant deadline,
                                                             std::size_t bytes,
                                                             std::optional<std::string> user);
    /// Counts memory that is in use already, even beyond the budget.
    [[nodiscard]] Hold charge(std::size_t bytes, std::optional<std::string> user);
    [[nodiscard]] bool has_room(std::size_t bytes, const std::optional<std::string>& user) const;
    /// No request waits any longer.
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
