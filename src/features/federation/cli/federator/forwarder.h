/// Reads the committed records of a member's outbox, and passes them to the member as runs.
#pragma once

#include <cstdint>
#include <optional>

#include "client/consumer/fetcher.h"
#include "federation/cli/federator/driver.h"

namespace dlog::federator {

/// Where to continue if the outbox does not match the agreed position. It names that position, so
/// that it cannot apply to a later mismatch.
struct OutboxResumption {
    Offset agreed;
    Offset resume;
};

class Forwarder {
  public:
    /// `cluster` must not be used for other fetches, which would wait behind its long polls.
    Forwarder(Driver& driver, client::Cluster& cluster, std::optional<OutboxResumption> resumption);

    /// Returns when the driver stops.
    [[nodiscard]] Task<void> run();

  private:
    /// Forwards until the epoch changes, or an error occurs.
    [[nodiscard]] Task<Result<void>> follow(client::Fetcher* fetcher);
    [[nodiscard]] Task<Result<void>> forward(const client::Fetched* fetched);
    [[nodiscard]] Task<Result<void>> submit(const chain::RunBuilder* builder);
    /// Resets the outbox's settings, and returns its id.
    [[nodiscard]] Task<Result<TopicId>> repair_outbox();
    /// True if the outbox continues the records up to `position`.
    [[nodiscard]] Task<Result<bool>> outbox_matches(chain::OutboxPosition position);
    [[nodiscard]] Task<Result<Offset>> find_start();
    /// Finds the records from outbox offset `from` on that were rejected before.
    [[nodiscard]] Task<Result<void>> load_rejected(Offset from);
    [[nodiscard]] Task<Result<chain::RunBuilder::Skipped>> read_rejected(Offset first, Offset end);
    /// Makes the outbox of an observer reject records.
    [[nodiscard]] Task<void> close_outbox();
    [[nodiscard]] Task<Result<void>> check_backlog();
    [[nodiscard]] Task<Result<void>> trim();
    /// Returns false if the epoch has changed or the driver stops.
    [[nodiscard]] Task<bool> await_capacity();

    Driver& driver_;
    const member::Member& member_;
    client::Cluster& cluster_;
    const Topics topics_;
    const std::optional<OutboxResumption> resumption_;
    /// The first position with the offset of `resumption_`. A later outbox may have it again.
    std::optional<chain::OutboxPosition> resumable_;
    record::ReaderScratch scratch_;
    std::int64_t epoch_ = -1;
    chain::CharterPtr charter_;
    /// True while `position_` is that of `resumption_`.
    bool is_resuming_ = false;
    /// After the last record that was forwarded in this epoch.
    chain::OutboxPosition position_;
    /// The records that were rejected lately, which a new epoch reads again. Unset until loaded.
    std::optional<chain::RunBuilder::Skipped> skipped_;
    /// The offset at which an open transaction held back the outbox at the last check.
    Offset blocked_at_ = kNoOffset;
    std::int64_t trimmed_ = 0;
};

}  // namespace dlog::federator
