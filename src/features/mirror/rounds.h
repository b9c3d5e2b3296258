/// Copies tables from one snapshot of the source to the next, so that a forced failover can always
/// reach a state that existed (docs/decisions/0042-copies-at-a-snapshot.md).
///
/// A round has these steps:
///
/// 1. Take a new snapshot of the source. A sequence's cut also takes the reservations that follow
///    it, because a value is reserved before its row is written, but can have the greater
///    timestamp.
/// 2. Stage each partition's batches up to its cut in the journal (journal.h).
/// 3. If compaction had removed any of them, the records that superseded them may be beyond the
///    cut. They are not beyond that of a later snapshot, so continue with step 1.
/// 4. Commit the round, which appends the batches to the mirror topics, and then lets SQL on the
///    target read them (served_cuts.h).
///
/// If both clusters have a catalog, step 1 also reads the definitions as of the snapshot, and step
/// 4 applies them. A new table is hidden until then. If the snapshot has a table that the mirror
/// has not set up, the round waits for the next survey.
///
/// After an error at the source, the next attempt keeps the staged batches and takes a new
/// snapshot. No round therefore depends on an old timestamp, which a crash of the source could have
/// lost.
///
/// A table that existed when the mirror started and is in no journal is first copied directly. It
/// has no state to protect, and a large one would delay the others.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "mirror/journal.h"
#include "mirror/partition_copy.h"
#include "mirror/topic_pairs.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"
#include "transfer/catalog.h"
#include "transfer/topics.h"

namespace dlog::mirror {

/// Returns the names of the topics that SQL needs at one snapshot: tables, sequences and live
/// views, and the topics that live views read and write.
[[nodiscard]] std::set<std::string> tables_among(
    const std::vector<transfer::TopicDefinition>& definitions);

/// Belongs to one core.
class Rounds {
  public:
    struct Table {
        std::string name;
        /// The names or addresses by which the topics are reached.
        std::string source_address;
        std::string target_address;
        TopicId source_id;
        TopicId target_id;
        /// False for a plain topic, which stays at the target if its source is deleted.
        bool is_table = false;
        bool is_sequence = false;
        /// The source had the table when the mirror started.
        bool is_initial = false;
        std::vector<std::shared_ptr<PartitionCopy>> partitions = {};
    };
    struct Work {
        std::string source_cluster;
        std::string journal;
        std::vector<Table> tables = {};
        /// False while the mirror is setting up other tables, which a round must not leave behind.
        bool is_complete = true;
        /// Set if the topics are paired by id. The two members after it are those of the `Survey`.
        const Selection* selection = nullptr;
        std::set<TopicId> source_ids = {};
        std::vector<Orphan> orphans = {};
    };

    /// Direct copies hold `copies`. The arguments must outlive this object.
    Rounds(Link& link, port::Gate& copies, port::StopSignal& stopping)
        : link_(link), copies_(copies), stopping_(stopping) {}

    /// Starts a round every second, or every `interval` if that is shorter. With `Link::is_once`,
    /// it returns after one round, or after failing for one request timeout.
    port::Task<void> run(port::Gate::Hold hold, std::function<Work()> list_work, Duration interval);
    /// Returns the reason why rounds fail, unless the failure has been brief.
    [[nodiscard]] std::optional<Error> error() const;
    /// Returns true once if a round has found a new table.
    [[nodiscard]] bool take_survey_request() { return std::exchange(needs_survey_, false); }
    [[nodiscard]] bool has_dropped(TopicId target_id) const;

  private:
    struct Snapshot {
        std::vector<client::TopicCut> cuts;
        /// The start offsets of the cuts, by target id.
        std::map<TopicId, std::vector<Offset>> starts = {};
        /// The definitions that differ from `applied_`.
        std::vector<client::DefinitionChange> changes = {};
    };

    /// Returns false if no table was ready.
    port::Task<Result<bool>> attempt(Work work);
    port::Task<Result<void>> prepare(const Work* work);
    [[nodiscard]] bool make_ready(const Table& table);
    port::Task<Result<std::int16_t>> choose_replication_factor(const Work* work);
    port::Task<Result<void>> add_served_tables(const Work* work);
    port::Task<Result<void>> open_journal(const Work* work);
    port::Task<Result<void>> yield_to_other_mirror();
    port::Task<Result<Snapshot>> take_snapshot(const Work* work);
    port::Task<Result<transfer::Catalog>> read_catalog(const Work* work,
                                                       std::optional<HybridTime> time);
    [[nodiscard]] Result<void> add_changes(const Work& work, const transfer::Catalog& catalog,
                                           Snapshot& snapshot);
    port::Task<Result<void>> copy_round(const Work* work);

    Link& link_;
    port::Gate& copies_;
    port::StopSignal& stopping_;
    std::optional<Journal> journal_;  ///< Set if the source has snapshots.
    bool is_source_kafka_ = false;
    /// The mirror topics that need no first copy.
    std::set<TopicId> loaded_;
    /// The source topics that were dropped, or renamed out of the selection, at the last snapshot.
    std::set<TopicId> dropped_;
    /// The last committed `DefinitionChange::definition` of each mirror topic.
    std::map<TopicId, std::string> applied_;
    bool needs_survey_ = false;
    std::optional<Error> error_;
    Instant failing_since_;
};

}  // namespace dlog::mirror
