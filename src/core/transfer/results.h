/// Result types shared by the functions of the transfer module.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "client/error.h"

namespace dlog::transfer {

using client::Result;

/// Messages for the user, without a final period. Each names something that was skipped or changed,
/// and why. They are not errors.
using Notes = std::vector<std::string>;

/// An error whose text is `reason`. It is not retriable.
[[nodiscard]] inline std::unexpected<client::Error> refused(std::string reason) {
    return std::unexpected(
        client::Error{.kind = client::ErrorKind::kRefused, .detail = std::move(reason)});
}

}  // namespace dlog::transfer
