/// Writes the status and the log of a pipeline to its topic.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/core.h"
#include "pipelines/deployments/state.h"
#include "pipelines/deployments/state_topic.h"
#include "port/stop_signal.h"
#include "port/task.h"
#include "web/user_client.h"

namespace dlog::pipelines {

/// Writes as the node, because a status may say that the owner has lost the privilege to. No quota
/// applies to that, so the rate of log lines is limited here. Await `close` before destruction.
class Reporter {
  public:
    Reporter(node::Core& core, TopicId topic, std::string revision, port::StopSignal& closing);

    [[nodiscard]] const std::string& revision() const { return revision_; }
    [[nodiscard]] bool is_failing() const {
        return status_ && status_->kind != deployments::Status::Kind::kRunning;
    }

    void set_status(deployments::Status::Kind kind, std::string_view message = {});
    void log(std::string_view line);
    void continue_log_at(std::uint32_t line_number) { line_number_ = line_number; }
    /// Returns false on failure. The next call then writes the status, and the lines are dropped.
    [[nodiscard]] port::Task<bool> flush();

    /// Aborts the open transaction of the pipeline. It would block the outputs' readers until its
    /// timeout, and the owner may no longer have the privilege to end it.
    [[nodiscard]] port::Task<void> abort_transaction();
    [[nodiscard]] port::Task<void> close() { return client_.close(); }

  private:
    node::Core& core_;
    const TopicId topic_;
    const std::string revision_;
    web::UserClient client_;
    std::optional<deployments::Status> status_;
    bool is_status_written_ = true;
    std::vector<std::string> lines_;
    std::uint32_t line_number_ = 0;
    Instant status_due_ = kNever;
    Instant window_end_;
    std::uint64_t lines_in_window_ = 0;
};

[[nodiscard]] std::string transactional_id_of(TopicId pipeline);

}  // namespace dlog::pipelines
