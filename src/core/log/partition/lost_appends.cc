#include "partition/lost_appends.h"

namespace dlog::partition {

namespace {

constexpr std::size_t kLossesMax = 16;

}  // namespace

void LostAppends::note(std::uint64_t generation, Offset begin, Error error) {
    losses_.push_back({.generation = generation, .begin = begin, .error = error});
    if (losses_.size() > kLossesMax) losses_.erase(losses_.begin());
}

std::optional<Error> LostAppends::find(const Admitted& admitted, std::uint64_t generation) const {
    if (admitted.generation == generation) return std::nullopt;
    for (const Loss& loss : losses_) {
        if (loss.generation > admitted.generation && loss.begin < admitted.next_offset) {
            return loss.error;
        }
    }
    // Only the last few rollbacks are kept, so the outcome of a very old append is unknown.
    const bool is_forgotten =
        losses_.empty() || losses_.front().generation > admitted.generation + 1;
    return is_forgotten ? std::optional(Error::kStorageFailed) : std::nullopt;
}

}  // namespace dlog::partition
