/// Steps a `member::Member`, and performs its effects.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "federation/cli/federator/links.h"
#include "federation/cli/federator/store.h"
#include "federation/member/member.h"
#include "port/clock.h"
#include "port/stop_signal.h"

namespace dlog::federator {

/// Belongs to one core. The tasks around it share its signals.
class Driver final : private port::Timer {
  public:
    Driver(const port::Ports& ports, member::Config config, Recovered recovered, Archive& archive);

    /// The effects that `step` leaves to its caller.
    struct Outcome {
        std::optional<member::Effects::Serve> serve;
        std::optional<std::string> rejection;
    };
    /// Does nothing once `stopping` is raised.
    Outcome step(const member::Input& input);

    /// Performs the member's writes in order, until `stopping` is raised.
    [[nodiscard]] Task<void> write_all(Store& store);

    /// Raises `stopping`. The first error is the process's result.
    void stop(std::optional<client::Error> error = {});
    /// Yields false if the process is stopping.
    [[nodiscard]] port::StopSignal::Pause pause(Duration span) {
        return stopping.pause_for(ports_.clock, span);
    }

    /// Records whether the last attempt of an activity has failed, and logs each change. Returns
    /// true for a success.
    bool record_result(const std::string& activity, const Result<void>& result);
    [[nodiscard]] std::vector<std::string> problems() const;

    [[nodiscard]] const port::Ports& ports() const { return ports_; }
    [[nodiscard]] member::Now now() const { return {ports_.clock.now(), ports_.clock.wall_now()}; }
    [[nodiscard]] const member::Member& member() const { return member_; }
    [[nodiscard]] Links& links() { return links_; }
    [[nodiscard]] const std::optional<client::Error>& failure() const { return failure_; }

    port::StopSignal stopping;
    /// Notified after every step, and at the stop.
    port::Notifier changed;

  private:
    void fired() override { step(member::Tick()); }

    const port::Ports ports_;
    member::Member member_;
    Links links_;
    std::deque<member::Write> writes_;
    /// When the write that is under way began.
    Instant writing_since_ = kNever;
    std::map<std::string, std::string> problems_;
    std::optional<client::Error> failure_;
};

}  // namespace dlog::federator
