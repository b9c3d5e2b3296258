/// The Raft journal persists the terms, votes and leader epochs of a node's groups, which are not
/// stored in the logs. All groups of a core share one file, so a thousand simultaneous elections
/// share one fsync.
///
/// Format: docs/formats/group-journal.md. A file starts with a snapshot, followed by appended
/// entries ("notes"). Each entry has a checksum and records how much of the file was synced before
/// it. The first invalid entry counts as a torn write and ends the file. But if it is in the
/// snapshot, or a later entry shows that it was synced, the file is corrupt. Corruption of the last
/// entries looks like a torn write, so every journal has two copies.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <variant>
#include <vector>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "base/log_integrity.h"
#include "consensus/error.h"
#include "consensus/raft/effects.h"
#include "consensus/raft/epoch_history.h"
#include "consensus/raft/unclean_recovery.h"

namespace dlog::consensus::raft {

struct GroupId {
    TopicId topic;
    PartitionId partition;
    auto operator<=>(const GroupId&) const = default;
};

/// The journaled state of one group. Epochs may extend past the log end if the last records were
/// not synced.
struct GroupState {
    Ballot ballot;
    std::vector<Epoch> epochs;
    /// The replica joined an existing group and may have been a member before. It cannot vote until
    /// it has caught up with the commit position and persisted its term and vote again.
    bool is_newcomer = false;
    /// The last unclean recovery that this replica has adopted.
    RecoveryId rescue = {};
    /// The best that the next process may assume about the log, whatever crash recovery finds.
    LogIntegrity integrity = LogIntegrity::kIntact;

    /// The replica has accepted the leaders of its epochs, also if their records are lost. Call
    /// this before epochs are dropped.
    void raise_term_to_epochs() {
        if (ballot.term < epochs.back().term) ballot = {.term = epochs.back().term, .vote = {}};
    }
    [[nodiscard]] LeaderEpoch term() const { return std::max(ballot.term, epochs.back().term); }
    bool operator==(const GroupState&) const = default;
};

struct BallotNote {
    GroupId group;
    Ballot ballot;
    bool operator==(const BallotNote&) const = default;
};
/// Records that the log was truncated after `keep`, and that `epochs` began afterwards.
struct EpochsNote {
    GroupId group;
    LogPosition keep;
    std::vector<Epoch> epochs;
    bool operator==(const EpochsNote&) const = default;
};
/// Replaces all earlier entries of the group. Written when a replica is created or reset.
struct GroupNote {
    GroupId group;
    GroupState state;
    bool operator==(const GroupNote&) const = default;
};
struct RemovedNote {
    GroupId group;
    bool operator==(const RemovedNote&) const = default;
};
struct IntegrityNote {
    GroupId group;
    LogIntegrity integrity = LogIntegrity::kIntact;
    bool operator==(const IntegrityNote&) const = default;
};
using Note = std::variant<BallotNote, EpochsNote, GroupNote, RemovedNote, IntegrityNote>;

using Groups = std::map<GroupId, GroupState>;

/// Applies the journal entry `note` to `groups`. Returns false if its epochs do not continue the
/// group's epochs, if it would lower the group's term, or if the group is unknown.
[[nodiscard]] bool fold(Groups& groups, const Note& note);

/// Encodes a new journal file with a snapshot of `groups`. Sync it before renaming it into place.
/// `rewrites` must exceed that of the file which it replaces.
[[nodiscard]] Buffer begin_journal(const Groups& groups, std::uint64_t rewrites = 0);
/// Encodes an entry for a file whose first `synced_bytes` bytes are durable.
[[nodiscard]] Buffer encode_note(const Note& note, std::uint64_t synced_bytes);

struct JournalImage {
    Groups groups;
    std::uint64_t rewrites = 0;
    std::uint64_t size_bytes = 0;    ///< The end of the last valid entry.
    std::uint64_t synced_bytes = 0;  ///< Both copies were durable at least up to here.
    bool has_invalid_tail = false;
};
/// Returns kCorrupt if the initial snapshot is invalid, or if an entry is invalid although a later
/// entry shows that it was synced. Any other invalid entry is a torn write, and ends the file
/// without an error.
[[nodiscard]] Result<JournalImage> read_journal(ByteView file);

/// True if `copy` has all that `other` knows to have been durable.
[[nodiscard]] bool is_complete(const JournalImage& copy, const JournalImage& other);
/// Returns the index of the copy that has every acknowledged entry. A missing or corrupt copy is
/// nullopt. Returns nullopt if no copy can be trusted: an invalid tail counts as a torn write only
/// if the other copy confirms that nothing follows.
[[nodiscard]] std::optional<std::size_t> choose_copy(
    std::span<const std::optional<JournalImage>, 2> copies);

/// Returns the history of a log that spans [start, end). Epochs that begin after the log end were
/// never acknowledged and are dropped. Returns kCorrupt if no epoch covers the log start.
[[nodiscard]] Result<History> recover_history(const GroupState& state, Offset start, Offset end);

}  // namespace dlog::consensus::raft
