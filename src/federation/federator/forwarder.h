/// Reads the committed records of a member's outbox, and passes them to the member as runs.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "client/consumer/fetcher.h"
#include "federator/driver.h"

namespace dlog::federator {

class Forwarder {
  public:
    /// `cluster` must not be used for other fetches, which would wait behind its long polls.
    /// `resume_offset` is where to continue if the outbox does not match the agreed position.
    Forwarder(Driver& driver, client::Cluster& cluster, std::optional<Offset> resume_offset);

    /// Returns when the driver stops.
    [[nodiscard]] Task<void> run();

  private:
    /// Forwards until the epoch changes, or an error occurs.
    [[nodiscard]] Task<Result<void>> follow(client::Fetcher* fetcher);
    [[nodiscard]] Task<Result<void>> forward(const client::Fetched* fetched);
    [[nodiscard]] Task<Result<void>> submit(const chain::RunBuilder* builder);
    /// Returns the outbox's id.
    [[nodiscard]] Task<Result<TopicId>> check_outbox();
    /// True if the outbox continues the records up to `position`.
    [[nodiscard]] Task<Result<bool>> matches(chain::OutboxPosition position);
    [[nodiscard]] Task<Result<Offset>> find_start();
    [[nodiscard]] Task<Result<void>> trim();
    /// Returns false if the epoch has changed or the driver stops.
    [[nodiscard]] Task<bool> await_capacity();

    Driver& driver_;
    const member::Member& member_;
    client::Cluster& cluster_;
    const Topics topics_;
    const std::optional<Offset> resume_offset_;
    record::ReaderScratch scratch_;
    std::int64_t epoch_ = -1;
    chain::CharterPtr charter_;
    /// After the last record that was forwarded in this epoch.
    chain::OutboxPosition position_;
    std::int64_t trimmed_ = 0;
};

}  // namespace dlog::federator
