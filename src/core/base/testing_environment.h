/// Lets `./test --full` give a generated test more seeds or rounds than it runs by default.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <string>

namespace dlog {

/// Returns `otherwise` if the variable is unset. Throws if its value is not a number.
[[nodiscard]] inline std::uint64_t number_from_environment(const char* variable,
                                                           std::uint64_t otherwise) {
    const char* const text = std::getenv(variable);
    return text == nullptr ? otherwise : std::stoull(text);
}

}  // namespace dlog
