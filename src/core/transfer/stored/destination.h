/// The object store that an operation on backups or tiers works on.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "objects/store.h"
#include "port/clock.h"
#include "port/ports.h"

namespace dlog::transfer::stored {

/// Receives progress reports of long-running operations, and notices for the user.
class Observer {
  public:
    virtual ~Observer() = default;
    /// Starts a step and resets the counters. `record_count` is an estimate.
    virtual void began(std::string_view /*step*/, std::int64_t /*record_count*/) {}
    virtual void advanced(std::int64_t /*record_count*/, std::uint64_t /*bytes*/) {}
    /// Reports something that the user may not expect, as a sentence without a final period.
    virtual void noted(std::string /*note*/) {}
};

/// Owns nothing. The ports, the store and the observer must outlive the work that uses them.
struct Destination {
    const port::Ports& ports;
    objects::Store& store;
    Observer& observer;
    /// The cluster's time minus this machine's. A wrong clock would expire backups early.
    Duration clock_offset = {};

    [[nodiscard]] Timestamp now() const { return {ports.clock.wall_now().ms + clock_offset.ms()}; }
};

}  // namespace dlog::transfer::stored
