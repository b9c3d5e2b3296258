#include "telemetry/node/alerts/sender.h"

#include <optional>

#include "base/log.h"
#include "port/clock.h"
#include "port/spawn.h"

namespace dlog::alerts {

namespace {

/// Matches Prometheus' timeout for Alertmanager.
constexpr Duration kTimeout = seconds(10);

}  // namespace

void Sender::send(const std::vector<alerting::Message>& messages) {
    if (messages.empty() || stopping_.is_raised()) return;
    for (const alerting::Message& message : messages) outbox_.add(ports_.clock.now(), message);
    if (delivering_.held() == 0) ports_.spawn.spawn(deliver());
}

port::Task<void> Sender::stop() {
    stopping_.raise();
    while (delivering_.held() > 0) co_await delivering_.left().wait();
}

port::Task<void> Sender::deliver() {
    const port::Gate::Hold hold = delivering_.enter();
    port::Clock& clock = ports_.clock;
    while (outbox_.size() > 0 && !stopping_.is_raised()) {
        const std::optional<alerting::Message> message = outbox_.begin(clock.now());
        if (!message) {
            if (outbox_.size() > 0)
                (void)co_await stopping_.pause_until(clock, outbox_.next_attempt());
            continue;
        }
        const auto status =
            co_await web::post(ports_, &receiver_, message->body, kTimeout, &stopping_);
        outbox_.end(clock.now(), status ? std::optional(*status) : std::nullopt);
        if (!stopping_.is_raised()) note(status);
    }
}

void Sender::note(const std::expected<int, std::string>& status) {
    const std::string failure = !status              ? status.error()
                                : *status / 100 == 2 ? ""
                                                     : "HTTP status " + std::to_string(*status);
    if (std::exchange(failure_, failure) == failure) return;
    if (failure.empty()) {
        ports_.log.info("alert delivery has recovered", {{"receiver", receiver_.name()}});
    } else {
        ports_.log.warn("alerts cannot be delivered",
                        {{"receiver", receiver_.name()}, {"reason", failure}});
    }
}

}  // namespace dlog::alerts
