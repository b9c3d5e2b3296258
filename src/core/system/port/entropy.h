/// The Entropy port: random numbers, unpredictable in production and seeded in the simulator.
#pragma once

#include <cstdint>

namespace dlog::port {

class Entropy {
  public:
    virtual ~Entropy() = default;
    [[nodiscard]] virtual std::uint64_t next() = 0;
};

}  // namespace dlog::port
