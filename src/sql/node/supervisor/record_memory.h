/// The node's side of the shared memory through which it passes records to its engine.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "wire/ipc/shm/layout.h"

namespace dlog::supervisor {

/// Manages one core's slots, the shared memory buffers for records. The node never reads their
/// contents back, because the engine is untrusted.
class RecordMemory {
  public:
    /// `bytes` holds the core's slots. If it is empty, `take` always fails.
    explicit RecordMemory(MutableBytes bytes) : bytes_(bytes) {
        for (std::size_t i = bytes.size() / shm::kSlotBytes; i > 0; --i) {
            free_.push_back(static_cast<std::int32_t>(i) - 1);
        }
        is_taken_.resize(free_.size());
    }
    /// Takes the most recently freed slot, whose memory is most likely still cached.
    [[nodiscard]] std::optional<std::int32_t> take() {
        if (free_.empty()) return std::nullopt;
        const std::int32_t slot = free_.back();
        free_.pop_back();
        is_taken_[static_cast<std::size_t>(slot)] = true;
        return slot;
    }
    [[nodiscard]] MutableBytes view(std::int32_t slot) const {
        return bytes_.subspan(static_cast<std::size_t>(slot) * shm::kSlotBytes, shm::kSlotBytes);
    }
    /// Returns false if the slot is already free or does not exist.
    [[nodiscard]] bool give_back(std::int32_t slot) {
        const auto index = static_cast<std::size_t>(slot);
        if (slot < 0 || index >= is_taken_.size() || !is_taken_[index]) return false;
        is_taken_[index] = false;
        free_.push_back(slot);
        return true;
    }

  private:
    const MutableBytes bytes_;
    std::vector<std::int32_t> free_;
    std::vector<bool> is_taken_;
};

}  // namespace dlog::supervisor
