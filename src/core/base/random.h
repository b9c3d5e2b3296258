/// A small seeded random number generator (xoshiro256**, Blackman and Vigna 2018). A seed yields
/// the same sequence on every platform.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace dlog {

/// The output function of SplitMix64: a bijection that spreads the bits of a number.
[[nodiscard]] constexpr std::uint64_t splitmix64(std::uint64_t bits) {
    bits = (bits ^ bits >> 30) * 0xbf58'476d'1ce4'e5b9;
    bits = (bits ^ bits >> 27) * 0x94d0'49bb'1331'11eb;
    return bits ^ bits >> 31;
}

class Random {
  public:
    explicit Random(std::uint64_t seed);

    [[nodiscard]] std::uint64_t next();
    /// Uniform in [0, bound); `bound` > 0.
    [[nodiscard]] std::uint64_t below(std::uint64_t bound);
    /// Uniform in [low, high], both included.
    [[nodiscard]] std::int64_t between(std::int64_t low, std::int64_t high);
    /// True with probability numerator/denominator.
    [[nodiscard]] bool chance(std::uint64_t numerator, std::uint64_t denominator);
    /// Returns an independent generator. Give each component its own, so that one component's draws
    /// do not affect another's.
    [[nodiscard]] Random fork();

  private:
    std::uint64_t state_[4];
};

/// Every permutation is equally likely.
template <class T>
void shuffle(std::vector<T>& values, Random& random) {
    for (std::size_t left = values.size(); left > 1; --left) {
        std::swap(values[left - 1], values[random.below(left)]);
    }
}

}  // namespace dlog
