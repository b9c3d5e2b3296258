/// Results of the functions of this room.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "client/error.h"

namespace dlog::transfer {

using client::Result;

/// Sentences for the user, without a full stop. Each names something that was left out or changed,
/// and says why. The work has gone on without it.
using Notes = std::vector<std::string>;

/// An error whose text is `reason`. It is not retriable.
[[nodiscard]] inline std::unexpected<client::Error> refused(std::string reason) {
    return std::unexpected(
        client::Error{.kind = client::ErrorKind::kRefused, .detail = std::move(reason)});
}

}  // namespace dlog::transfer
