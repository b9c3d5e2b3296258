/// Tracks the client sockets that one core has handed off to its SQL engine.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "port/net.h"
#include "port/process.h"
#include "wire/ipc/shm/note.h"

namespace dlog::supervisor {

/// Belongs to its core. A handoff (`loan`) is identified by the index of the `shm::Note` in which
/// the engine records its write progress.
class SocketHandoffs {
  public:
    /// A null `lender` disables handoffs. `notes` must outlive this object.
    SocketHandoffs(std::unique_ptr<port::SocketHandoff> lender, std::span<shm::Note> notes)
        : lender_(std::move(lender)), notes_(notes) {}

    /// Returns nullopt if the socket cannot be handed off (`port::SocketHandoff`), or the limit is
    /// reached.
    [[nodiscard]] std::optional<std::int32_t> lend(port::Connection& connection) {
        if (lender_ == nullptr || count() == notes_.size()) return std::nullopt;
        if (!lender_->lend(connection)) return std::nullopt;
        if (free_.empty()) free_.push_back(used_++);
        const std::int32_t loan = free_.back();
        free_.pop_back();
        note(loan).clear();
        return loan;
    }
    void end(std::int32_t loan) { free_.push_back(loan); }

    [[nodiscard]] shm::Note& note(std::int32_t loan) const {
        return notes_[static_cast<std::size_t>(loan)];
    }
    [[nodiscard]] std::size_t count() const {
        return static_cast<std::size_t>(used_) - free_.size();
    }

  private:
    const std::unique_ptr<port::SocketHandoff> lender_;
    const std::span<shm::Note> notes_;
    std::int32_t used_ = 0;  ///< Notes from this index on have never been used.
    std::vector<std::int32_t> free_;
};

}  // namespace dlog::supervisor
