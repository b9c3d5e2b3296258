/// Persists the terms, votes and leader epochs of a core's Raft groups, as journal entries
/// ("notes", see consensus/raft/journal.h). File format: docs/formats/group-journal.md.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/backoff.h"
#include "base/ids.h"
#include "base/time.h"
#include "consensus/raft/journal.h"
#include "port/disk.h"
#include "port/ports.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::partition {
class Flusher;
}

namespace dlog::replicas {

/// One core's journal: its groups, and the file at `path` that stores them. That file has a copy.
struct JournalPart {
    std::string path;
    consensus::raft::Groups groups;
    std::uint64_t size_bytes = 0;
};

/// Returns the core that now owns the group. The result is below the core count.
using GroupOwner = std::function<CoreId(const consensus::raft::GroupId&)>;

/// Runs at startup, on one core, with exclusive use of the data directory. Reads the previous run's
/// journals, assigns each group to its current core, and durably writes a new file per core. Entry
/// i is for core i. A crash at any point loses nothing. If no copy of a journal can be trusted,
/// returns an operator message that names the file: the node must not start, because it could
/// forget a vote.
[[nodiscard]] port::Task<std::expected<std::vector<JournalPart>, std::string>> open_group_journals(
    port::Ports ports, std::string data_dir, std::uint32_t cores, GroupOwner owner);

struct GroupJournalOptions {
    /// A file is rewritten once it exceeds both this size and four times its initial size.
    std::uint64_t rewrite_bytes = 1 << 20;
    /// The initial and maximum retry backoff after a disk error.
    Duration backoff = milliseconds(50);
    Duration backoff_max = seconds(5);
};

/// Counters since startup. The caller exports them.
struct GroupJournalMetrics {
    std::uint64_t notes = 0;     ///< Journal entries made durable.
    std::uint64_t appends = 0;   ///< Batched writes, each with one fsync.
    std::uint64_t bytes = 0;     ///< Bytes written to each copy, including rewrites.
    std::uint64_t rewrites = 0;  ///< Complete file rewrites.
    std::uint64_t failures = 0;  ///< Failed appends and rewrites.
    std::uint64_t failed_notes = 0;
};

/// The Raft journal of one core, owned by that core. Entries (notes) that arrive during a write or
/// fsync are batched into the next, so a thousand simultaneous elections share a few fsyncs, also
/// with partition data. Entries become durable in call order.
class GroupJournal {
  public:
    /// `part`, `ports` and `flusher` belong to this core. The latter two must outlive the journal.
    GroupJournal(const port::Ports& ports, partition::Flusher& flusher, JournalPart part,
                 GroupJournalOptions options = {});
    GroupJournal(const GroupJournal&) = delete;
    GroupJournal& operator=(const GroupJournal&) = delete;

    /// Returns the group's state after all journal entries so far, durable or not, or nullptr if it
    /// has none. Valid until the group's next entry.
    [[nodiscard]] const consensus::raft::GroupState* find(
        const consensus::raft::GroupId& group) const;
    [[nodiscard]] const consensus::raft::Groups& groups() const { return groups_; }

    /// Applies the journal entry in memory at once, and returns when it is durable. It must be
    /// consistent with find() (see raft::fold). After an error, the entry may or may not be on disk
    /// but stays applied, and becomes durable with later entries. While the disk is failing, calls
    /// fail quickly.
    [[nodiscard]] port::Task<port::DiskResult<void>> note(consensus::raft::Note note);

    /// Waits for writes in flight. No journal entry may be added afterwards.
    [[nodiscard]] port::Task<void> stop();

    [[nodiscard]] const GroupJournalMetrics& metrics() const { return metrics_; }
    [[nodiscard]] std::uint64_t size_bytes() const { return size_bytes_; }
    /// True from a write failure until a rewrite has succeeded.
    [[nodiscard]] bool is_broken() const { return is_broken_; }

  private:
    /// Journal entries that are written together, and the callers that wait for them.
    struct Batch {
        std::vector<consensus::raft::Note> notes;
        port::DiskResult<void> result;
        port::Notifier done;
        bool is_done = false;
    };
    using BatchPtr = std::shared_ptr<Batch>;

    static port::Task<port::DiskResult<void>> wait(BatchPtr batch);
    static port::Task<port::DiskResult<void>> fail(port::DiskError error);
    static port::Task<void> run(GroupJournal& self);
    [[nodiscard]] port::Task<port::DiskResult<void>> put(std::vector<consensus::raft::Note> notes);
    [[nodiscard]] port::Task<port::DiskResult<void>> append(
        std::vector<consensus::raft::Note> notes);
    [[nodiscard]] port::Task<port::DiskResult<void>> rewrite();
    [[nodiscard]] port::Task<void> back_off();
    void fell(port::DiskError error);
    [[nodiscard]] std::uint64_t rewrite_limit(std::uint64_t begun_bytes) const;

    const port::Ports& ports_;
    partition::Flusher& flusher_;
    const GroupJournalOptions options_;
    const std::string path_;
    consensus::raft::Groups groups_;
    std::uint64_t size_bytes_;
    std::uint64_t rewrite_at_;
    std::uint64_t rewrites_ = 0;        ///< Attempts, which orders the copies after a crash.
    std::vector<port::FilePtr> files_;  ///< Both copies. Empty until the first append.
    BatchPtr gathering_;
    /// After a failed write, it is unknown which file the path names or what it contains, so the
    /// file must be rewritten before any append.
    bool is_broken_ = false;
    Backoff backoff_;
    bool is_backing_off_ = false;
    port::DiskError last_error_ = port::DiskError::kIo;
    port::Gate gate_;  ///< Held while run() runs.
    port::StopSignal stopping_;
    GroupJournalMetrics metrics_;
};

}  // namespace dlog::replicas
