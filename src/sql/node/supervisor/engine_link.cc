#include "supervisor/engine_link.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/bytes.h"

namespace dlog::supervisor {

namespace {

/// The approximate memory overhead per frame.
constexpr std::size_t kFrameCost = 512;

}  // namespace

port::Task<bool> EngineLink::read_all(MutableBytes into) {
    const auto is_read = co_await port::read_exactly(*connection_, into);
    if (!is_read || !*is_read) close();
    co_return !has_ended_;
}

port::Task<std::optional<FromEngine>> EngineLink::read() {
    std::uint8_t bytes[ipc::kHeadBytes];
    if (!co_await read_all(bytes)) co_return std::nullopt;
    const auto head = ipc::parse_head(bytes);
    if (!head) co_return std::nullopt;
    Buffer message = Buffer::allocate(head->message_bytes);
    if (!co_await read_all(message.mutable_view())) co_return std::nullopt;
    Buffer payload;
    if (head->payload_bytes > 0) {
        payload = Buffer::allocate(head->payload_bytes);
        if (!co_await read_all(payload.mutable_view())) co_return std::nullopt;
    }
    co_return ipc::parse_frame<ipc::ToNode>(*head, std::move(message), std::move(payload));
}

port::Task<bool> EngineLink::run(Receive receive, std::size_t held_bytes_max) {
    bool is_honest = true;
    while (!has_ended_ && is_honest) {
        std::optional<FromEngine> frame = co_await read();
        if (has_ended_) break;
        is_honest =
            frame && held_bytes_ + waiting_bytes_ <= held_bytes_max && receive(*std::move(frame));
    }
    close();
    while (writing_.held() > 0) co_await writing_.left().wait();
    co_return is_honest;
}

void EngineLink::close() {
    if (std::exchange(has_ended_, true)) return;
    waiting_.clear();
    connection_->close();
}

bool EngineLink::send(const ipc::Address& address, const ipc::ToEngine& message,
                      std::vector<Buffer> payload) {
    if (has_ended_) return true;
    std::size_t payload_bytes = 0;
    for (const Buffer& piece : payload) payload_bytes += piece.size();
    auto frame = ipc::encode_frame(address, message, payload_bytes);
    if (!frame) return false;
    waiting_bytes_ += frame->size() + payload_bytes + kFrameCost;
    waiting_.emplace_back(*std::move(frame));
    for (Buffer& piece : payload) waiting_.emplace_back(std::move(piece));
    if (writing_.held() == 0) home_.spawn(write_waiting(this));
    return true;
}

port::Task<void> EngineLink::write_waiting(EngineLink* self) {
    const port::Gate::Hold hold = self->writing_.enter();
    while (!self->waiting_.empty()) {
        self->waiting_bytes_ = 0;
        // If the peer has closed the stream, `run` detects it.
        if (!co_await self->connection_->write(std::exchange(self->waiting_, {}))) co_return;
    }
}

}  // namespace dlog::supervisor
