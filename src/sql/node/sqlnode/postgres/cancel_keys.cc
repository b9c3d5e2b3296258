#include "sqlnode/postgres/cancel_keys.h"

#include "base/assert.h"
#include "supervisor/backend_pids.h"

namespace dlog::postgres {

wire::CancelRequest CancelKeys::add(NodeId node, std::uint64_t random) {
    const std::lock_guard lock(mutex_);
    const auto secret = static_cast<std::int32_t>(random);
    std::int32_t process = 0;
    do {
        last_serial_ = last_serial_ % supervisor::kClientSerialsMax + 1;
        process = supervisor::process_number(node, last_serial_);
    } while (!entries_.emplace(process, Entry{.secret = secret}).second);
    return {.process = process, .secret = secret};
}

void CancelKeys::set_session(const wire::CancelRequest& key, supervisor::Session& session) {
    const std::lock_guard lock(mutex_);
    const auto found = entries_.find(key.process);
    DLOG_ASSERT(found != entries_.end() && found->second.session == nullptr, key.process);
    found->second.session = &session;
}

void CancelKeys::remove(const wire::CancelRequest& key) {
    const std::lock_guard lock(mutex_);
    entries_.erase(key.process);
}

void CancelKeys::clear_session(const wire::CancelRequest& key) {
    const std::lock_guard lock(mutex_);
    entries_.at(key.process).session = nullptr;
}

void CancelKeys::cancel(const wire::CancelRequest& key) {
    // The lock is held during the interrupt, so that the session cannot be destroyed meanwhile.
    const std::lock_guard lock(mutex_);
    const auto found = entries_.find(key.process);
    if (found == entries_.end() || found->second.secret != key.secret) return;
    supervisor::Session* const session = found->second.session;
    if (session != nullptr) session->interrupt(wire::Interrupt::kRequested);
}

}  // namespace dlog::postgres
