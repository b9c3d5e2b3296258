/// Types that the group and transaction coordinators share: log records and request identifiers
/// (tickets).
#pragma once

#include <cstdint>

#include "base/buffer.h"
#include "base/ids.h"

namespace dlog::coordination {

/// Identifies a request that awaits its reply. The coordinator's caller picks it, unique per
/// coordinator.
using Ticket = std::uint64_t;

/// One record of a coordinator's log.
struct LogRecord {
    Buffer key;
    /// Null for a tombstone.
    Buffer value;
    bool is_tombstone = false;
};

inline constexpr ProducerEpoch kNoProducerEpoch{-1};

/// A producer id and its epoch. The default value means no producer.
struct Producer {
    ProducerId id = kNoProducer;
    ProducerEpoch epoch = kNoProducerEpoch;
    constexpr auto operator<=>(const Producer&) const = default;
};

}  // namespace dlog::coordination
