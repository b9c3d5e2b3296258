/// The leader's replication state and flow control for one follower (Raft dissertation §10.2.2).
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "base/ids.h"
#include "base/time.h"
#include "consensus/raft/epoch_history.h"
#include "consensus/raft/message.h"

namespace dlog::consensus::raft {

struct FlowLimits {
    /// The maximum record bytes per message, and unacknowledged per follower.
    std::uint64_t message_bytes = std::uint64_t{1} << 20;
    std::uint64_t window_bytes = std::uint64_t{8} << 20;
    /// The maximum number of unacknowledged messages per follower.
    std::size_t window_messages = 64;
    /// Messages count as lost after this long without a response.
    Duration retry = milliseconds(1'000);
};

/// An offset greater than that of any record.
inline constexpr Offset kEndless{INT64_MAX};

class Progress {
  public:
    enum class State : std::uint8_t {
        kProbe,      ///< searching for the last common position, one probe at a time
        kReplicate,  ///< pipelining Appends without waiting for responses
        kInstall,    ///< waiting for the follower to reset its log, which can be slow
    };

    Progress() = default;
    explicit Progress(LogPosition next, Offset whole_until = {})
        : next_(next), whole_until_(whole_until) {}

    [[nodiscard]] State state() const { return state_; }
    /// The last position that the follower has reported as persisted.
    [[nodiscard]] LogPosition match() const { return match_; }
    /// The log position from which the next Append to this follower starts.
    [[nodiscard]] LogPosition next() const { return next_; }
    /// Under record-level replication, the follower must store all records before this offset in
    /// full.
    [[nodiscard]] Offset whole_until() const { return is_refilling_ ? kEndless : whole_until_; }
    [[nodiscard]] bool is_refilling() const { return is_refilling_; }
    void set_refilling(bool is_refilling) { is_refilling_ = is_refilling; }
    /// Identifies the period in which the follower promises not to vote against this leader
    /// (failure_detector.h), as reported in this term; 0 for none.
    [[nodiscard]] std::uint64_t support() const { return support_; }
    /// Returns the id for the next probe, an Append that tests whether the follower has a log
    /// position.
    [[nodiscard]] std::uint64_t next_question() const { return question_ + 1; }
    /// True if `rejection` responds to the current probe or Appends, and is not stale.
    [[nodiscard]] bool is_answer(const AppendReply& rejection) const;
    [[nodiscard]] LogPosition commit_sent() const { return commit_sent_; }

    /// False while the leader must wait for a response or a log read.
    [[nodiscard]] bool may_send(const FlowLimits& limits) const;
    /// The start position of the log read in progress for this follower, if any.
    [[nodiscard]] std::optional<LogPosition> loading() const { return loading_; }
    /// The response deadline, or kNever if no response is outstanding.
    [[nodiscard]] Instant deadline() const { return deadline_; }

    void load() { loading_ = next_; }
    void loaded() { loading_.reset(); }
    void sent(const Append& append, std::uint64_t bytes, Instant deadline);
    void installing(LogPosition start, Instant deadline);
    /// Handles an accepted Append.
    void accepted(const AppendReply& reply, Instant deadline);
    /// Handles a rejected Append by probing again at `next`.
    void refused(LogPosition next);
    /// Forces the commit position to be resent, because it may have reached the follower before the
    /// records that it covers.
    void resend_commit() { commit_sent_ = {}; }
    /// Restarts probing at `next`, because messages may have been lost.
    void probe(LogPosition next);

  private:
    struct InFlight {
        LogPosition end;
        std::uint64_t bytes;
    };

    void land(const InFlight& message, bool is_first);

    State state_ = State::kProbe;
    std::optional<LogPosition> loading_;
    /// The id of the latest probe, and whether its response is outstanding.
    std::uint64_t question_ = 0;
    bool is_awaiting_ = false;
    std::uint64_t support_ = 0;
    LogPosition match_;
    LogPosition next_;
    Offset whole_until_;
    bool is_refilling_ = false;
    LogPosition commit_sent_;
    Instant deadline_ = kNever;
    std::deque<InFlight> in_flight_;
    std::uint64_t in_flight_bytes_ = 0;
};

}  // namespace dlog::consensus::raft
