/// For fuzz targets.
#pragma once

#include <cstdlib>

namespace dlog::merkle::testing {

/// Crashes if the condition is false, so that the fuzzer keeps the input.
inline void expect(bool condition) {
    if (!condition) std::abort();
}

}  // namespace dlog::merkle::testing
