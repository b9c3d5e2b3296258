/// A redo log in the target cluster, which makes the appends of one round (rounds.h) atomic
/// (docs/decisions/0042-copies-at-a-snapshot.md).
///
/// A journal is a topic with one partition. Between rounds it holds only the last `RoundCommit`.
///
/// 1. `stage` appends a `StagedAppend` to the journal instead of its batches to the mirror topic.
/// 2. `commit` appends the `RoundCommit`. From then on, the round can be completed without the
///    source.
/// 3. It reads the staged appends back, and applies them to the mirror topics. Then it applies the
///    round's DDL in one catalog change, and serves its cuts (served_cuts.h). All are idempotent.
/// 4. It deletes the records before the `RoundCommit`.
///
/// `open` recovers from an interruption at any point. If the last record is a `RoundCommit`, it
/// repeats steps 3 and 4. Otherwise it discards the staged appends: it appends the first record,
/// the previous `RoundCommit`, again, and continues with step 4.
///
/// If another process has written to the journal, it must be opened again.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/buffer.h"
#include "client/cluster.h"
#include "client/copies.h"
#include "client/mirror_journal.h"
#include "mirror/journal_topic.h"
#include "mirror/leaders.h"
#include "mirror/reader.h"
#include "mirror/served_cuts.h"
#include "mirror/writer.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::mirror {

/// Mirrors that select topics with the same patterns share a journal.
[[nodiscard]] std::string journal_name(std::string_view source_cluster, std::string_view patterns);
/// Returns the names of the journals of all mirrors of this source.
[[nodiscard]] port::Task<Result<std::vector<std::string>>> list_journals(
    client::Cluster& target, std::string source_cluster);
/// Returns the latest committed cut of each mirror topic of this source. Changes nothing.
[[nodiscard]] port::Task<Result<client::RoundCommit>> read_committed_cuts(
    Reader& target, Writer& writer, std::string source_cluster);

/// Belongs to one core. Calls of `stage` may overlap each other; no other calls may overlap. After
/// an error of `stage` or `commit`, the journal is closed.
class Journal {
  public:
    /// Both `reader` and `writer` are connected to the target. `name` is a `journal_name`.
    Journal(Reader& reader, Writer& writer, std::string name);

    [[nodiscard]] const std::string& name() const { return topic_.name(); }
    /// Succeeds if the journal exists already.
    [[nodiscard]] port::Task<Result<void>> create(std::int16_t replication_factor);
    /// Reads `last_round()` and the offset range, and changes nothing.
    [[nodiscard]] port::Task<Result<Range>> load();
    /// Completes or discards an interrupted round. If it `displaces`, it also closes the journal
    /// for all other processes.
    [[nodiscard]] port::Task<Result<void>> open(bool displaces);
    /// The next `open` discards the staged appends.
    void close() { is_open_ = false; }

    /// Returns once the append is durable. Concurrent calls share a request.
    [[nodiscard]] port::Task<Result<void>> stage(Place place, client::CopyAppend append);
    /// Returns once the staged appends up to the cuts of `round` are in the mirror topics.
    /// Fails without committing if the target would reject its DDL.
    [[nodiscard]] port::Task<Result<void>> commit(client::RoundCommit round);

    [[nodiscard]] bool is_open() const { return is_open_; }
    /// True if another process has written to the journal since it was last loaded.
    [[nodiscard]] bool is_contended() const { return topic_.is_contended(); }
    [[nodiscard]] bool has_staged() const { return topic_.range().start + 1 < topic_.range().end; }
    /// Changes whenever the staged appends have been applied or discarded.
    [[nodiscard]] std::uint64_t generation() const { return generation_; }
    /// The last committed round, without the topics that no longer mirror the source.
    [[nodiscard]] const client::RoundCommit& last_round() const { return last_round_; }
    /// The names of the tables whose DDL that round has, and that the target has deleted.
    [[nodiscard]] const std::vector<std::string>& lost_tables() const { return lost_tables_; }

  private:
    port::Task<Result<void>> drop_former_mirror_topics();
    port::Task<void> flush();
    port::Task<Result<void>> apply_round();
    port::Task<Result<void>> apply_changes(const client::RoundCommit* round, bool validate_only);
    port::Task<Result<void>> apply_page(const Page* page);
    port::Task<void> apply_appends(std::vector<client::StagedAppend> appends, const Buffer* frame,
                                   Result<void>* outcome);
    port::Task<Result<void>> serve_round();
    port::Task<Result<void>> trim();

    Reader& reader_;
    Writer& writer_;
    const std::string source_cluster_;
    JournalTopic topic_;
    ServedCuts served_;
    client::RoundCommit last_round_;
    /// The target ids that were removed from `last_round_` when it was loaded.
    std::vector<TopicId> former_ids_;
    std::vector<std::string> lost_tables_;
    /// True if the journal ended with `last_round_` when it was loaded.
    bool ends_with_round_ = false;
    /// The `mirror.source` of each topic of `last_round_`, by target id.
    std::map<TopicId, std::string> sources_;
    std::uint64_t generation_ = 0;
    bool is_open_ = false;

    std::deque<Buffer> queue_;  ///< Encoded appends that `flush` has not taken yet.
    std::uint64_t flushed_count_ = 0;
    std::uint64_t queued_count_ = 0;
    bool is_flushing_ = false;
    port::Notifier flushed_;
    std::optional<Error> flush_error_;
};

}  // namespace dlog::mirror
