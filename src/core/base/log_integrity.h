/// How far a replica's log can be trusted after crash recovery
/// (docs/decisions/0085-damaged-replicas.md).
#pragma once

#include <cstdint>

namespace dlog {

/// In ascending order of severity. The values are stored in the Raft journal.
enum class LogIntegrity : std::uint8_t {
    /// The log has every record that the replica has acknowledged.
    kIntact = 0,
    /// The log is a valid prefix, but acknowledged records may be missing from its end.
    kSuspect = 1,
    /// The log's bounds or state are only a guess.
    kDamaged = 2,
};

}  // namespace dlog
