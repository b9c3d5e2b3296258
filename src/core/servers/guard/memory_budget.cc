#include "guard/memory_budget.h"

#include <algorithm>

#include "access/principal.h"
#include "access/tenant.h"

namespace dlog::guard {

namespace {

constexpr std::size_t kUserShares = 8;

bool fits(std::size_t bytes, std::size_t used, std::size_t most) {
    return used == 0 || bytes <= most - std::min(used, most);
}

}  // namespace

std::string share_of(const access::Caller& caller) {
    const access::Principal& user = caller.principal;
    return user.is_anonymous() ? user.name + '@' + caller.host : access::charged_user(user.name);
}

bool MemoryBudget::has_room(std::size_t bytes, const std::optional<std::string>& user) const {
    const auto own = user ? used_by_.find(*user) : used_by_.end();
    return fits(bytes, used_, bytes_max_) &&
           (own == used_by_.end() || fits(bytes, own->second, bytes_max_ / kUserShares));
}

port::Task<MemoryBudget::Hold> MemoryBudget::take(std::size_t bytes,
                                                  std::optional<std::string> user) {
    while (!is_closed_ && !has_room(bytes, user)) co_await freed_.wait();
    if (is_closed_) co_return Hold{};
    co_return charge(bytes, std::move(user));
}

port::Task<std::optional<MemoryBudget::Hold>> MemoryBudget::take_until(
    port::Clock* clock, Instant deadline, std::size_t bytes, std::optional<std::string> user) {
    while (!is_closed_ && !has_room(bytes, user)) {
        if (!co_await freed_.wait_until(*clock, deadline)) co_return std::nullopt;
    }
    co_return co_await take(bytes, std::move(user));
}

MemoryBudget::Hold MemoryBudget::charge(std::size_t bytes, std::optional<std::string> user) {
    used_ += bytes;
    if (user) used_by_[*user] += bytes;
    return Hold(this, bytes, std::move(user));
}

void MemoryBudget::close() {
    is_closed_ = true;
    freed_.notify_all();
}

void MemoryBudget::give_back(std::size_t bytes, const std::optional<std::string>& user) {
    DLOG_ASSERT(used_ >= bytes, used_, bytes);
    used_ -= bytes;
    if (user && (used_by_[*user] -= bytes) == 0) used_by_.erase(*user);
    freed_.notify_all();
}

}  // namespace dlog::guard
