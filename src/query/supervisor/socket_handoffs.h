/// The connections that one core has lent to its SQL engine.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "ipc/shm/note.h"
#include "port/net.h"
#include "port/process.h"

namespace dlog::supervisor {

/// Belongs to its core. A loan is the number of the note in which the engine says how far it is.
class Loans {
  public:
    /// Without a lender nothing is lent. `notes` outlive it.
    Loans(std::unique_ptr<port::Lender> lender, std::span<shm::Note> notes)
        : lender_(std::move(lender)), notes_(notes) {}

    /// Returns nothing if the connection cannot be lent (`port::Lender`), or too many are.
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
    const std::unique_ptr<port::Lender> lender_;
    const std::span<shm::Note> notes_;
    std::int32_t used_ = 0;  ///< The notes from here on were never used.
    std::vector<std::int32_t> free_;
};

}  // namespace dlog::supervisor
