#include "pipelines/run.h"

#include <algorithm>
#include <utility>

#include "port/clock.h"

namespace dlog::pipelines {

Run::Run(Context& context, TopicId topic, Assignment assignment)
    : context_(context),
      assignment_(std::move(assignment)),
      reporter_(context.core, topic, assignment_.revision, closing_) {}

void Run::stop(bool is_urgent) {
    // An attempt may need the reporter to abort its transaction.
    const bool closes = is_urgent || attempt_ == nullptr;
    stopping_.raise();
    if (attempt_ != nullptr) attempt_->stop(is_urgent);
    if (closes) closing_.raise();
}

port::Task<void> Run::run() {
    port::Clock& clock = context_.core.ports.clock;
    if (assignment_.plan) {
        co_await repeat_attempts();
    } else {
        reporter_.set_status(deployments::Status::Kind::kInvalid, assignment_.plan.error());
    }
    while (!stopping_.is_raised()) {
        const bool is_written = co_await reporter_.flush();
        (void)co_await stopping_.pause_until(clock, is_written ? kNever : clock.now() + seconds(1));
    }
    co_await reporter_.close();
}

port::Task<void> Run::repeat_attempts() {
    for (Duration backoff = kJobRetry.first; !stopping_.is_raised();) {
        Attempt attempt(context_, *assignment_.plan, reporter_);
        attempt_ = &attempt;
        const Attempt::Outcome outcome = co_await attempt.run();
        attempt_ = nullptr;
        if (outcome) reporter_.set_status(deployments::Status::Kind::kRunning);
        if (outcome || stopping_.is_raised()) break;
        ++context_.failures;
        // One fenced attempt is normal in a failover. A transaction that times out is fenced too.
        if (!outcome.error().is_fenced || !attempt.has_advanced())
            reporter_.set_status(outcome.error().kind, outcome.error().message);
        (void)co_await reporter_.flush();
        backoff = attempt.has_advanced() ? kJobRetry.first : kJobRetry.after(backoff);
        (void)co_await stopping_.pause_for(context_.core.ports.clock, backoff);
    }
}

}  // namespace dlog::pipelines
