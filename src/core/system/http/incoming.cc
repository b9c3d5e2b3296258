#include "http/incoming.h"

#include <cstdint>
#include <utility>
#include <vector>

namespace dlog::http {

namespace {

constexpr std::size_t kChunkBytes = 16 << 10;

}  // namespace

port::Task<bool> Incoming::read() {
    is_reading_ = true;
    std::vector<std::uint8_t> chunk(kChunkBytes);
    const auto count = co_await connection_.read(chunk);
    const bool has_come = count && *count > 0;
    if (has_come) unread.append(reinterpret_cast<const char*>(chunk.data()), *count);
    has_ended_ = !has_come;
    is_reading_ = false;
    // The next request may start, and read again, before this call returns.
    changed_.notify_all();
    co_return has_come;
}

port::Task<bool> Incoming::more() {
    if (!is_reading_ && !has_ended_) co_return co_await read();
    while (is_reading_) (void)co_await changed_.wait();
    co_return !has_ended_;
}

void Incoming::watch(port::Spawn& spawn, port::Clock& clock,
                     std::shared_ptr<port::StopSignal> gone) {
    is_watching_ = true;
    // Pipelined input already shows that the client is still connected.
    if (is_reading_ || has_ended_ || !unread.empty()) return;
    spawn.spawn(read_ahead(ahead_.enter(), this, &clock, std::move(gone)));
}

void Incoming::stop_watching() {
    is_watching_ = false;
    changed_.notify_all();
}

port::Task<void> Incoming::finished() {
    stop_watching();
    while (ahead_.held() > 0) (void)co_await ahead_.left().wait();
}

port::Task<void> Incoming::read_ahead([[maybe_unused]] port::Gate::Hold hold, Incoming* self,
                                      port::Clock* clock, std::shared_ptr<port::StopSignal> gone) {
    if (co_await self->read()) co_return;
    const Instant deadline = clock->now() + kFinishedMax;
    while (self->is_watching_ && clock->now() < deadline)
        (void)co_await self->changed_.wait_until(*clock, deadline);
    if (self->is_watching_) gone->raise();
}

}  // namespace dlog::http
