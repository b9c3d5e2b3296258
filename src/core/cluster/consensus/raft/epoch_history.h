/// The leader epochs of a replica's log and their offset ranges. Raft's rules need only this
/// metadata. The records are stored elsewhere.
#pragma once

#include <compare>
#include <cstddef>
#include <span>
#include <vector>

#include "base/ids.h"
#include "consensus/quorum/configuration.h"

namespace dlog::consensus::raft {

/// The end of a log or log prefix: `end` is the next offset, and `term` (Kafka's leader epoch) is
/// the term of the last entry. Elections compare logs in this order (Raft dissertation §3.6.1). A
/// new epoch takes no offset but still advances the position, e.g. from (3, 100) to (4, 100).
struct LogPosition {
    LeaderEpoch term = kNoEpoch;
    Offset end;
    auto operator<=>(const LogPosition&) const = default;
};

/// The first entry of an epoch. It takes no offset and carries the configuration that applies from
/// there on, so voters change only when a leader starts a new epoch.
struct Epoch {
    LeaderEpoch term = kNoEpoch;
    Offset start;
    Configuration configuration;
    bool operator==(const Epoch&) const = default;
};

/// The epochs of a log, sorted by term and start offset. The first covers the log start. Two logs
/// that contain the same position are identical up to it (log matching, §3.5).
class History {
  public:
    /// Creates an empty log. `first` is the initial epoch that all replicas of the group share.
    explicit History(Epoch first);
    /// Restores a persisted history. The arguments must satisfy `is_valid`.
    History(std::vector<Epoch> epochs, Offset start, Offset end);
    [[nodiscard]] static bool is_valid(std::span<const Epoch> epochs, Offset start, Offset end);

    [[nodiscard]] LogPosition start() const { return {epochs_.front().term, start_}; }
    [[nodiscard]] LogPosition end() const { return {epochs_.back().term, end_}; }
    [[nodiscard]] std::span<const Epoch> epochs() const { return epochs_; }
    /// Returns the latest configuration, which applies even before it is committed (§4.1).
    [[nodiscard]] const Configuration& configuration() const {
        return epochs_.back().configuration;
    }

    /// True if `position` is the end of a prefix of this log, at or after the log start.
    [[nodiscard]] bool contains(LogPosition position) const;
    /// Returns the last position at which this log could agree with another log that contains
    /// `other`. The result is at or before `other`, in this log's latest epoch with a term of at
    /// most `other.term`. Returns the log start if `other` precedes it.
    [[nodiscard]] LogPosition nearest(LogPosition other) const;
    /// Returns the epochs that begin in (from, to]. The log must contain both positions.
    [[nodiscard]] std::vector<Epoch> epochs_between(LogPosition from, LogPosition to) const;
    /// Returns the greatest position at offset `end`, including epochs that begin there.
    [[nodiscard]] LogPosition position_at(Offset end) const;

    /// Returns the least position at offset `end`, excluding epochs that begin there.
    [[nodiscard]] LogPosition first_position_at(Offset end) const;

    /// Extends the last epoch to `end`.
    void extend(Offset end);
    void begin_epoch(Epoch epoch);
    /// Drops everything after `position`, which the log must contain.
    void truncate(LogPosition position);
    /// Advances the log start to `start`, which must not exceed the log end.
    void trim(Offset start);

  private:
    [[nodiscard]] Offset end_of(std::size_t index) const;

    std::vector<Epoch> epochs_;
    Offset start_;
    Offset end_;
};

}  // namespace dlog::consensus::raft
