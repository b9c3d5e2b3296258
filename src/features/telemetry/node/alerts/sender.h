/// Delivers messages to one receiver.
#pragma once

#include <expected>
#include <string>
#include <utility>
#include <vector>

#include "port/ports.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"
#include "telemetry/promql/alerting/messages.h"
#include "telemetry/promql/alerting/outbox.h"
#include "web/receiver.h"

namespace dlog::alerts {

/// Confined to one core. Its delivery coroutine runs only while messages are queued.
class Sender {
  public:
    Sender(const port::Ports& ports, web::Receiver receiver)
        : ports_(ports), receiver_(std::move(receiver)) {}

    /// Queues the messages and returns immediately.
    void send(const std::vector<alerting::Message>& messages);
    /// Discards any messages that are still queued.
    [[nodiscard]] port::Task<void> stop();

    [[nodiscard]] web::Receiver::Kind kind() const { return receiver_.kind; }
    [[nodiscard]] const alerting::Outbox& outbox() const { return outbox_; }

  private:
    [[nodiscard]] port::Task<void> deliver();
    void note(const std::expected<int, std::string>& status);

    const port::Ports& ports_;
    const web::Receiver receiver_;
    alerting::Outbox outbox_;
    /// The error of the last attempt; empty on success. It is logged only when it changes.
    std::string failure_;
    port::StopSignal stopping_;
    port::Gate delivering_;
};

}  // namespace dlog::alerts
