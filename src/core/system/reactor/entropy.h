/// The production Entropy, backed by the kernel's random number generator.
#pragma once

#include <array>
#include <cstdint>

#include "port/entropy.h"

namespace dlog::reactor {

/// Owned by one core. Fetches 32 numbers per system call, and zeroes each one after use.
class CoreEntropy final : public port::Entropy {
  public:
    [[nodiscard]] std::uint64_t next() override;

  private:
    std::array<std::uint64_t, 32> numbers_{};
    std::size_t used_ = 32;
};

}  // namespace dlog::reactor
