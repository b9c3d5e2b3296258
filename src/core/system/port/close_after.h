/// Guards that close a connection on a timeout or a stop signal.
#pragma once

#include "port/clock.h"
#include "port/net.h"
#include "port/stop_signal.h"
#include "port/sync.h"

namespace dlog::port {

/// Closes the connection after `span`, which cancels its pending operations.
class CloseAfter final : public Timer {
  public:
    CloseAfter(Clock& clock, Connection& connection, Duration span) : connection_(connection) {
        clock.arm(*this, clock.now() + span);
    }
    void fired() override { connection_.close(); }

  private:
    Connection& connection_;
};

/// Closes the connection when `stopping` is raised, so that shutdown does not wait for the peer.
class CloseAtStop final : public Notifier::Listener {
  public:
    CloseAtStop(StopSignal& stopping, Connection& connection) : connection_(connection) {
        if (!stopping.is_raised()) stopping.add(*this);
    }

  private:
    void notified() override { connection_.close(); }
    Connection& connection_;
};

}  // namespace dlog::port
