/// Keeps one pipeline running with one plan.
#pragma once

#include <string>

#include "pipelines/attempt.h"
#include "pipelines/context.h"
#include "pipelines/plan.h"
#include "pipelines/reporter.h"
#include "port/stop_signal.h"
#include "port/task.h"

namespace dlog::pipelines {

struct Assignment {
    /// See `deployments::revision_of`.
    std::string revision;
    /// A run with an error only reports it.
    PlanResult plan;

    bool operator==(const Assignment&) const = default;
};

/// `run` must be called once, and returns only after `stop`.
class Run {
  public:
    Run(Context& context, TopicId topic, Assignment assignment);

    [[nodiscard]] port::Task<void> run();
    /// See `Attempt::stop`.
    void stop(bool is_urgent);

    [[nodiscard]] const Assignment& assignment() const { return assignment_; }
    [[nodiscard]] bool is_failing() const { return reporter_.is_failing(); }

  private:
    /// Returns when the pipeline is stopped, or has nothing to do but to be called.
    port::Task<void> repeat_attempts();

    Context& context_;
    const Assignment assignment_;
    port::StopSignal stopping_;
    port::StopSignal closing_;
    Reporter reporter_;
    Attempt* attempt_ = nullptr;
};

}  // namespace dlog::pipelines
