/// Loads the trusted keys from --key and --keys, for `dlog verify` and `dlog audit`.
#pragma once

#include <expected>
#include <string>

#include "merkle/checkpoint.h"

namespace dlog::cli {

struct Invocation;

/// The result requires signatures from a majority of the listed witnesses. The error message has no
/// trailing period.
[[nodiscard]] std::expected<merkle::Trust, std::string> trust_of(const Invocation& invocation);

}  // namespace dlog::cli
