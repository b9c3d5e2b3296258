/// The cuts at which SQL on the target reads the mirror's tables. A round reaches its partitions
/// one by one, so their ends need not be a state of the source.
///
/// Each source cluster has one topic of `RoundCommit`s at the target. SQL uses the last one that is
/// visible at its snapshot (supervisor/requests/mirror_cuts.h). A table has one of three states:
///
/// - Without a `TopicCut`, it is copied without snapshots, and SQL reads all its records.
/// - With a `TopicCut` without partitions, it is *unavailable*: it is in its first copy, or a round
///   is applying DDL, which does not become visible together with the rows.
/// - Otherwise it is *served* at those cuts. The mirror topic has all records before them.
///
/// DDL also deletes the earlier records of the topic, and so fails earlier snapshots. TRUNCATE
/// deletes the target's records at once, so those snapshots would see a part of its transaction.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "client/mirror_journal.h"
#include "mirror/journal_topic.h"
#include "port/task.h"

namespace dlog::mirror {

struct ServedChange {
    /// Each replaces a table's earlier cut. At the same time, a cut with partitions is the later.
    std::vector<client::TopicCut> cuts = {};
    /// Tables that become unavailable if they have no cut. Only this adds a table.
    std::vector<TopicId> added = {};
    std::vector<TopicId> removed = {};
    bool deletes_history = false;
};

/// Returns true if `served` has changed. A repeated or delayed `cuts` changes nothing.
bool apply_served_change(client::RoundCommit& served, const ServedChange& change);

/// Belongs to one core. Calls must not overlap, but several processes may write to the topic.
class ServedCuts {
  public:
    ServedCuts(Reader& reader, Writer& writer, std::string_view source_cluster);

    /// See `JournalTopic::create_replicated`.
    [[nodiscard]] port::Task<Result<void>> create(std::int16_t replication_factor);
    [[nodiscard]] port::Task<Result<bool>> is_listed() { return topic_.is_listed(); }
    /// Returns nothing if the topic does not exist.
    [[nodiscard]] port::Task<Result<std::optional<client::RoundCommit>>> load();
    /// Returns false if the topic does not exist. Safe to retry.
    [[nodiscard]] port::Task<Result<bool>> update(ServedChange change);

  private:
    port::Task<Result<bool>> try_update(const ServedChange* change);

    JournalTopic topic_;
};

}  // namespace dlog::mirror
