/// The context in which the coordinator handles one input (a step).
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "base/time.h"
#include "coordination/group/input.h"
#include "coordination/group/settings.h"

namespace dlog::coordination {

class Offsets;

struct Step {
    const Now& now;
    const GroupSettings& settings;
    Random& random;
    Effects& effects;
    const Offsets& offsets;
    /// The sender, if the current input is a ConsumerGroupHeartbeat other than one that leaves the
    /// group. Otherwise null.
    const Caller* beating = nullptr;

    template <class M>
    void reply(Ticket ticket, M&& message, std::vector<Buffer> backing = {}) {
        effects.replies.push_back(
            {.ticket = ticket, .message = std::forward<M>(message), .backing = std::move(backing)});
    }
    /// Returns a time strictly after this step, whatever delay a client or operator configured. A
    /// deadline that is already due would be rescheduled endlessly at the same instant.
    [[nodiscard]] Instant after(Duration delay) const {
        return now.instant + std::max(delay, milliseconds(1));
    }
};

/// A transparent hash, which allows lookups by string_view.
struct TextHash {
    using is_transparent = void;
    std::size_t operator()(std::string_view text) const {
        return std::hash<std::string_view>()(text);
    }
};

/// Generates a member id as Kafka does: the prefix followed by a random version 4 UUID.
[[nodiscard]] std::string make_member_id(std::string_view prefix, Random& random);

}  // namespace dlog::coordination
