/// Runs a pipeline until it fails or is stopped. One loop serves all kinds of target:
///
/// 1. Take over the pipeline's transactional id. That fences every earlier attempt, on any node,
///    and ends its transaction. Check that the definition is current, since this node may lag.
/// 2. Only then read the progress, which no earlier attempt can change any more.
/// 3. Fetch committed input from there, select records by the rule, and deliver them to the target.
///    Whenever the input's leader epoch changes, check that its log still has what was read.
/// 4. Commit the target's output records and the new progress in one transaction. Go to step 3.
///
/// Any failure ends the attempt, and the next one starts at step 1. Each output record is therefore
/// committed exactly once, even if the outcome of a commit was unknown or two nodes run the
/// pipeline at once. A webhook is called in step 3, outside the transaction, so at least once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/consumer/fetcher.h"
#include "client/producer/producer.h"
#include "node/subjects/topic_subjects.h"
#include "pipelines/context.h"
#include "pipelines/deployments/state.h"
#include "pipelines/deployments/state_topic.h"
#include "pipelines/plan.h"
#include "pipelines/reporter.h"
#include "pipelines/selector.h"
#include "pipelines/target.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "web/user_client.h"

namespace dlog::pipelines {

struct Failure {
    /// Implicit, so that errors of the client propagate.
    Failure(const client::Error& error);  // NOLINT(google-explicit-constructor)
    Failure(deployments::Status::Kind status, std::string text)
        : kind(status), message(std::move(text)) {}

    deployments::Status::Kind kind = deployments::Status::Kind::kRetrying;
    std::string message;
    /// Another attempt has taken over the transactional id.
    bool is_fenced = false;
};

/// The constructor's arguments must outlive it. `run` must be called once.
class Attempt {
  public:
    using Outcome = std::expected<void, Failure>;

    Attempt(Context& context, const Plan& plan, Reporter& reporter);

    [[nodiscard]] port::Task<Outcome> run();
    /// Lets the current delivery and its commit finish, unless `is_urgent`.
    void stop(bool is_urgent);
    /// True if it has committed progress beyond what it started with.
    [[nodiscard]] bool has_advanced() const { return has_advanced_; }

  private:
    /// Output that is not committed yet. It may refer to its slice.
    struct Pending {
        std::shared_ptr<const Slice> slice;
        std::int32_t partition = 0;
        transform::Output output;
    };

    port::Task<Outcome> work();
    port::Task<Outcome> check_definition();
    [[nodiscard]] Outcome take_slots();
    void return_slots();
    [[nodiscard]] port::Task<void> charge_tenant(Duration elapsed);
    port::Task<Outcome> open_function();
    port::Task<std::expected<std::string, Failure>> read_module();
    port::Task<Outcome> open_target(std::string_view module);
    port::Task<void> close_target(port::Gate::Hold hold);
    port::Task<Outcome> restore(std::optional<deployments::Progress> saved);
    port::Task<Outcome> mark_start(std::int32_t partition);
    port::Task<Outcome> validate_position(std::int32_t partition);
    port::Task<Outcome> lose_position();
    port::Task<Outcome> consume(const client::Fetched* fetched);
    port::Task<Outcome> load_schemas(subjects::Freshness freshness);
    port::Task<Outcome> deliver(std::shared_ptr<const Slice> slice, std::int32_t partition);
    void advance(const Slice& slice, std::int32_t partition, Offset next);
    port::Task<Outcome> reposition(std::int32_t partition);
    [[nodiscard]] bool is_commit_due() const;
    port::Task<Outcome> commit();
    port::Task<Outcome> send(const Pending* pending);
    [[nodiscard]] std::string place_text(std::int32_t partition, Offset offset) const;

    Context& context_;
    const Plan& plan_;
    /// The input's reserved name, because its own may pass to another topic at any time.
    const std::string input_;
    Reporter& reporter_;
    port::Clock& clock_;
    port::StopSignal closing_;
    web::UserClient client_;
    deployments::FirstFailure deliveries_;
    client::Producer producer_;
    client::Fetcher fetcher_;
    std::optional<Selector> selector_;
    std::unique_ptr<Target> target_;
    port::Gate target_open_;
    std::size_t slots_ = 0;

    deployments::Progress committed_;
    deployments::Progress progress_;
    /// The batches of the current fetch that are neither markers nor aborted.
    std::vector<record::BatchHeader> batches_;
    std::vector<Pending> pending_;
    std::size_t pending_bytes_ = 0;
    Instant committed_at_;
    bool has_advanced_ = false;
    bool is_in_transaction_ = false;
    bool is_busy_ = false;
    bool is_stopping_ = false;
};

}  // namespace dlog::pipelines
