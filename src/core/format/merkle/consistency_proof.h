/// A newer checkpoint with a consistency proof from an older one, in the format of a request to a
/// witness (c2sp.org/tlog-witness, "add-checkpoint").
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "merkle/checkpoint.h"
#include "merkle/error.h"

namespace dlog::merkle {

struct Growth {
    std::uint64_t old_size = 0;
    std::vector<Hash> proof;
    std::string checkpoint;  ///< The newer checkpoint, as a signed note.
    bool operator==(const Growth&) const = default;

    [[nodiscard]] std::string to_text() const;
};

/// Checks only the format. `verify_growth` verifies the content.
[[nodiscard]] Result<Growth> parse_growth(std::string_view text);

/// Verifies that the checkpoint in `growth` extends the log of `older`, and returns that
/// checkpoint. If both signatures are valid, kForged proves that the log has signed two conflicting
/// checkpoints.
[[nodiscard]] Result<SignedCheckpoint> verify_growth(const Checkpoint& older, const Growth& growth,
                                                     const Trust& trust);

}  // namespace dlog::merkle
