/// The reasons for rejecting a proof, receipt or checkpoint.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <utility>

#include "base/result.h"

namespace dlog::merkle {

enum class Fault : std::uint8_t {
    kMalformed,  ///< The input does not have the expected format.
    kUntrusted,  ///< No trusted key has signed it. This says nothing about the content.
    kForged,     ///< A signature is invalid, or the hashes do not lead to the root.
};

struct Error {
    Fault fault = Fault::kMalformed;
    std::string reason;  ///< A message without a final period. Untrusted text in it is escaped.
};

template <class T>
using Result = std::expected<T, Error>;

[[nodiscard]] inline std::unexpected<Error> malformed(std::string reason) {
    return std::unexpected(Error{Fault::kMalformed, std::move(reason)});
}
[[nodiscard]] inline std::unexpected<Error> untrusted(std::string reason) {
    return std::unexpected(Error{Fault::kUntrusted, std::move(reason)});
}
[[nodiscard]] inline std::unexpected<Error> forged(std::string reason) {
    return std::unexpected(Error{Fault::kForged, std::move(reason)});
}

}  // namespace dlog::merkle
