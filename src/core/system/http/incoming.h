/// Buffers a client's input. It reads ahead while a request is handled, because only a read can
/// detect that the client has disconnected.
#pragma once

#include <memory>
#include <string>

#include "base/time.h"
#include "port/clock.h"
#include "port/net.h"
#include "port/spawn.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::http {

/// Belongs to one core.
class Incoming {
  public:
    /// The grace period for a client that has half-closed but may still await its response.
    static constexpr Duration kFinishedMax = seconds(2);

    explicit Incoming(port::Connection& connection) : connection_(connection) {}
    Incoming(const Incoming&) = delete;
    Incoming& operator=(const Incoming&) = delete;

    /// Appends the next input to `unread`. Returns false when the input has ended.
    [[nodiscard]] port::Task<bool> more();
    /// Starts a read-ahead that raises `gone` if the client disconnects before `stop_watching`.
    void watch(port::Spawn& spawn, port::Clock& clock, std::shared_ptr<port::StopSignal> gone);
    void stop_watching();
    /// Waits for the read-ahead to end. Call this after closing the connection.
    [[nodiscard]] port::Task<void> finished();

    std::string unread;

  private:
    static port::Task<void> read_ahead(port::Gate::Hold hold, Incoming* self, port::Clock* clock,
                                       std::shared_ptr<port::StopSignal> gone);
    [[nodiscard]] port::Task<bool> read();

    port::Connection& connection_;
    port::Gate ahead_;  ///< held by `read_ahead`
    port::Notifier changed_;
    bool is_watching_ = false;
    bool is_reading_ = false;
    bool has_ended_ = false;
};

}  // namespace dlog::http
