#include "instance/column_maintainer.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/backoff.h"
#include "base/result.h"
#include "columnstore/column_copies.h"
#include "columnstore/column_layout.h"
#include "duck/errors.h"
#include "files/datafile/file.h"
#include "iceberg/columnar/jobs.h"
#include "instance/column_builder.h"
#include "instance/iceberg_tables.h"
#include "tables/table_indexes.h"

namespace dlog::duck {
namespace {

using columnar::Job;
using columnar::OffsetSpan;
using contract::TopicPtr;

/// Building a file costs about as much as this many statements that read its records.
constexpr int kReadsForFile = 3;
/// After this time, a gap (an offset range without a column file) gets a file even if it is smaller
/// than a row group.
constexpr std::int64_t kSlowMs = 10'000;
/// With `columns=always` or an index, offsets without a column file get one after this time,
/// however few they are.
constexpr std::int64_t kLatestMs = 30'000;
/// How long to wait for another engine to build a missing column file before building it here.
constexpr std::int64_t kCopyWaitMs = 60'000;
/// The interval between visits of a topic doubles while there is no work.
constexpr RetryPolicy kIdleVisits{milliseconds(500), seconds(4)};
constexpr RetryPolicy kFailedVisits{kIdleVisits.first, seconds(300)};
/// About the memory in which a row of `dlog_metrics` is sorted. It limits a clustered file to 1.5
/// million rows, because a sort that spills most of its rows takes several times as long.
constexpr std::int64_t kSortedRowBytes = 360;

/// Whether all records of the topic belong in column files, however rarely they are read.
bool needs_all_records(const contract::Topic& topic) {
    return topic.columns == contract::ColumnPolicy::kAlways || !sorted_columns(topic).empty() ||
           !clustering_columns(topic).empty();
}

/// The column files that a topic's settings require.
struct WantedFiles {
    WantedFiles() = default;
    explicit WantedFiles(const contract::Topic& topic)
        : columns(hash_of_columns(topic)),
          clustering(hash_of_clustering(topic)),
          sorted(sorted_columns(topic)),
          is_all(needs_all_records(topic)) {
        for (const Source source : sorted) sorted_ids.push_back(field_id(topic, source));
    }

    std::uint32_t columns = 0;  ///< see `FileName::columns`
    std::uint32_t clustering = 0;
    std::vector<Source> sorted;
    std::vector<std::int32_t> sorted_ids;
    bool is_all = false;  ///< see `needs_all_records`
};

/// The maintainer's state for one topic.
struct Visits {
    TopicPtr topic;
    /// The column files that `topic` requires. Each check of the topic compares all its files with
    /// this.
    WantedFiles wanted;
    std::int64_t due_ms = 0;
    Duration pause = kIdleVisits.first;
    std::int64_t read_count = 0;  ///< the store's read count when the last visit began
    /// The partitions' offset ranges during a visit (one maintenance pass over the topic); empty
    /// otherwise. A visit runs at most one job per partition.
    std::vector<contract::OffsetRange> ranges = {};
    std::size_t partitions_left = 0;
    /// Advances round-robin, so that a partition whose job fails does not starve the others.
    std::size_t next_partition = 0;
    bool has_worked = false;
    /// The end of the backoff after a failure. Until then, visits only remove files.
    std::int64_t jobs_due_ms = 0;
    Duration failed_pause = kFailedVisits.first;
    /// By partition: when it began to have uncovered offsets that are too few for a column file.
    std::map<std::int32_t, std::int64_t> waits_since_ms = {};
    /// By partition: the end offset after the last bulk load, before which no gap waits to grow.
    std::map<std::int32_t, std::int64_t> load_ends = {};
    std::map<std::int32_t, ColumnCopies> copies = {};  ///< by partition
};

/// One partition during a maintenance pass over its topic.
struct VisitedPartition {
    const contract::ColumnMaintainer::Turn& turn;
    Visits& visits;
    std::int32_t partition = 0;
    contract::OffsetRange range;

    [[nodiscard]] OffsetSpan offsets() const { return {range.first, range.end}; }
    [[nodiscard]] bool takes_jobs() const { return turn.now_ms >= visits.jobs_due_ms; }
    [[nodiscard]] columnar::FileName name_for(OffsetSpan covered) const {
        DLOG_ASSERT(!covered.is_empty() && range.epoch >= 0, covered.first, covered.end,
                    range.epoch);
        return {.topic_id = visits.topic->id,
                .partition = partition,
                .offsets = covered,
                .epoch = range.epoch,
                .columns = visits.wanted.columns,
                .generation = visits.topic->cleanup_generation};
    }
};

/// Returns the first current file that has no sorted copy of the column, or null.
ColumnFilePtr find_unsorted(const std::vector<ColumnFilePtr>& files, const WantedFiles& wanted,
                            std::int32_t column_id) {
    for (const ColumnFilePtr& file : files) {
        const auto is_its_copy = [&](const ColumnFilePtr& other) {
            return other->name().offsets == file->name().offsets &&
                   other->name().sorted_by == column_id;
        };
        if (!file->is_sorted_copy() && file->name().columns == wanted.columns &&
            std::ranges::none_of(files, is_its_copy))
            return file;
    }
    return nullptr;
}

class Refresher final : public contract::ColumnMaintainer {
  public:
    Refresher(const contract::Options& options, std::shared_ptr<ColumnStore> store, Connect connect)
        : sizes_{.group = options.column_group_rows},
          serves_always_(options.serves_always),
          publishes_iceberg_(options.serves_always && options.publishes_iceberg),
          store_(std::move(store)),
          connect_(std::move(connect)),
          builder_(options, connect_),
          iceberg_(store_, connect_, builder_) {}

    contract::Result<bool> keep(const Turn& turn) override {
        store_->make_room();
        DLOG_TRY(find_topics(turn));
        if (auto published = iceberg_.publish(turn); !published) {
            ++failed_jobs_;
            return std::unexpected(std::move(published).error());
        }
        // Visit topics round-robin, so that a large topic does not starve the others.
        auto next = topics_.upper_bound(last_topic_);
        for (std::size_t left = topics_.size(); left > 0; --left, ++next) {
            if (next == topics_.end()) next = topics_.begin();
            last_topic_ = next->first;
            const contract::Result<bool> has_worked = try_visit(turn, next->second);
            if (has_worked.value_or(true)) return has_worked;
        }
        return false;
    }

    contract::ColumnUsage usage() override {
        contract::ColumnUsage usage = store_->usage();
        usage.made_rows = made_rows_;
        usage.merged_rows = merged_rows_;
        usage.copied_files = copied_files_;
        usage.failed_jobs = failed_jobs_;
        return usage;
    }

  private:
    /// Refreshes `topics_`, and removes the files of topics that must not have any.
    contract::Result<void> find_topics(const Turn& turn) {
        const std::vector<std::string> stored = store_->topic_ids();
        if (stored.empty() && !serves_always_) return {};
        const auto is_kept = [&](const std::string& id) {
            return topics_.contains(id) || iceberg_.has(id);
        };
        const bool is_known = turn.topics_version >= 0 && turn.topics_version == topics_version_ &&
                              std::ranges::all_of(stored, is_kept);
        if (is_known) return {};
        DLOG_TRY_ASSIGN(const std::vector<TopicPtr> listed, turn.log.topics());
        topics_version_ = turn.topics_version;
        std::map<std::string, Visits> topics;
        for (const TopicPtr& topic : listed) {
            if (!topic->is_readable || !may_have_files(*topic)) continue;
            const bool is_stored = std::ranges::binary_search(stored, topic->id);
            if (!is_stored && !(serves_always_ && needs_all_records(*topic))) continue;
            const auto known = topics_.find(topic->id);
            Visits visits = known == topics_.end() ? Visits() : std::move(known->second);
            visits.topic = topic;
            visits.wanted = WantedFiles(*topic);
            topics.emplace(topic->id, std::move(visits));
        }
        topics_ = std::move(topics);
        // Other programs could not read encrypted files, and a table's metadata contains values.
        if (publishes_iceberg_ && !datafile::is_encrypted()) iceberg_.set_topics(listed);
        for (const std::string& id : stored)
            if (!is_kept(id)) store_->remove_topic(id);
        return {};
    }

    contract::Result<bool> try_visit(const Turn& turn, Visits& visits) {
        try {
            return visit(turn, visits);
        } catch (const std::exception& thrown) {
            contract::Error error = error_from(duckdb::ErrorData(thrown), {});
            error.message = visits.topic->name + ": " + error.message;
            ++failed_jobs_;
            visits.ranges.clear();
            visits.failed_pause = kFailedVisits.after(visits.failed_pause);
            visits.jobs_due_ms = turn.now_ms + visits.failed_pause.ms();
            visits.due_ms = turn.now_ms + std::min(visits.failed_pause, kIdleVisits.max).ms();
            return std::unexpected(std::move(error));
        }
    }

    /// Continues the topic's visit, or starts one if it is due. Returns whether it ran a job.
    bool visit(const Turn& turn, Visits& visits) {
        const std::int64_t read_count = store_->read_count(visits.topic->id);
        if (turn.now_ms < visits.due_ms && read_count == visits.read_count) return false;
        if (visits.ranges.empty()) {
            visits.read_count = read_count;
            // The ranges must include the load, so they are requested afterwards.
            const std::int64_t loaded_count = store_->take_load(visits.topic->id);
            visits.ranges = value_or_raise(turn.log.ranges({&visits.topic, 1})).at(0);
            if (loaded_count > 0) demand_load(visits, loaded_count);
            // A file serves later snapshots, which may show a transaction that this one excludes.
            for (contract::OffsetRange& range : visits.ranges) range = range.stable();
            visits.partitions_left = visits.ranges.size();
            visits.has_worked = false;
            visits.due_ms = turn.now_ms;
        }
        while (visits.partitions_left > 0) {
            --visits.partitions_left;
            const std::size_t number = visits.next_partition++ % visits.ranges.size();
            if (!work({turn, visits, static_cast<std::int32_t>(number), visits.ranges[number]}))
                continue;
            visits.has_worked = true;
            visits.failed_pause = kFailedVisits.first;
            return true;
        }
        visits.ranges.clear();
        visits.pause = visits.has_worked ? kIdleVisits.first : kIdleVisits.after(visits.pause);
        if (visits.has_worked) return visit(turn, visits);
        visits.due_ms = turn.now_ms + visits.pause.ms();
        return false;
    }

    /// Treats the records of a bulk load as if statements had read them often. Their offsets are
    /// not known, but they are near the partitions' ends, among those of concurrent writers.
    void demand_load(Visits& visits, std::int64_t record_count) {
        for (std::int32_t i = 0; i < std::ssize(visits.ranges); ++i) {
            const contract::OffsetRange& range = visits.ranges[static_cast<std::size_t>(i)];
            const OffsetSpan last{std::max(range.first, range.end - 2 * record_count), range.end};
            for (int read = 0; read < kReadsForFile; ++read)
                store_->note_read(visits.topic->id, i, last);
            visits.load_ends[i] = range.end;
        }
    }

    /// Removes the partition's obsolete files and returns the remaining ones.
    std::vector<ColumnFilePtr> sweep(const VisitedPartition& place) {
        const TopicPtr& topic = place.visits.topic;
        const std::vector<std::int32_t>& sorted_ids = place.visits.wanted.sorted_ids;
        for (const ColumnFilePtr& file : store_->files(topic->id, place.partition)) {
            const columnar::FileName& name = file->name();
            const bool is_wanted =
                !file->is_sorted_copy() ||
                std::ranges::find(sorted_ids, name.sorted_by) != sorted_ids.end();
            // The file has records that the log has deleted, and no job can rewrite it during the
            // backoff, so it must be removed.
            const bool is_stuck = name.offsets.first < place.range.first && !place.takes_jobs();
            if (!is_wanted || is_stuck || !name.offsets.overlaps(place.offsets()) ||
                name.offsets.end > place.range.end)
                store_->remove(file);
            else if (value_or_raise(
                         store_->check_records(file, place.turn.log, topic, place.range.epoch)) &&
                     place.visits.wanted.is_all)
                file->touch();
        }
        return store_->files(topic->id, place.partition);
    }

    /// A wide topic gets shorter files, so that each job takes about the same time.
    [[nodiscard]] columnar::Sizes sizes_for(const contract::Topic& topic) const {
        const std::int64_t group =
            sizes_.group * kUsualWidth / std::max(width_of(topic), kUsualWidth);
        return {.group = std::max(group, sizes_.least())};
    }

    std::optional<Job> choose_job(const VisitedPartition& place,
                                  const std::vector<ColumnFilePtr>& files) {
        const contract::Topic& topic = *place.visits.topic;
        const bool wants_all = place.visits.wanted.is_all;
        auto known =
            known_files(files, place.visits.wanted.columns, place.visits.wanted.clustering);
        if (place.visits.wanted.clustering != 0)
            for (columnar::KnownFile& file : known)
                file.bytes = std::max(file.bytes, file.offsets.size() * kSortedRowBytes);
        const std::vector<OffsetSpan> wanted =
            wants_all ? std::vector{place.offsets()}
                      : store_->read_at_least(topic.id, place.partition, kReadsForFile);
        columnar::Partition partition{.log = place.offsets(), .files = known, .wanted = wanted};

        auto& waits = place.visits.waits_since_ms;
        const std::int64_t since =
            waits.try_emplace(place.partition, place.turn.now_ms).first->second;
        const std::int64_t waited = place.turn.now_ms - since;
        const columnar::Sizes sizes = sizes_for(topic);
        const std::vector<OffsetSpan> gaps = columnar::find_gaps(partition);
        const bool is_loaded =
            !gaps.empty() && gaps.back().first < place.visits.load_ends[place.partition];
        partition.least = waited < kSlowMs && !is_loaded ? sizes.group : sizes_.least();
        if (waited >= kLatestMs && wants_all) partition.least = 1;
        const std::optional<Job> job = columnar::next_job(partition, sizes);
        const bool makes = job && job->kind == Job::Kind::kMake;
        if (makes && is_second(place) && wants_all) {
            const bool trims = !known.empty() && known.front().offsets.first < place.range.first;
            if (waited < kCopyWaitMs && !trims && !is_loaded) return std::nullopt;
            // A file of maximum size leaves more offsets to cover. Keep the timer, so that they do
            // not wait again.
            if (job->offsets.size() == sizes.made_max()) return job;
        }
        if (job ? makes : gaps.empty()) waits.erase(place.partition);
        return job;
    }

    /// Whether this engine should wait to copy the partition's files from the engine that builds
    /// them first: the fully privileged engine on the partition leader.
    [[nodiscard]] bool is_second(const VisitedPartition& place) const {
        return place.range.is_remote || !serves_always_;
    }

    /// Fetches another engine's file for `offset`, or for the first gap if it is unset. Returns
    /// whether a file was received.
    bool copy(const VisitedPartition& place, std::optional<std::int64_t> offset) {
        const ColumnCopies::Target target{.store = *store_,
                                          .log = place.turn.log,
                                          .topic = place.visits.topic,
                                          .partition = place.partition,
                                          .offsets = place.offsets(),
                                          .pause = place.turn.pause};
        ColumnCopies& copies = place.visits.copies[place.partition];
        const bool has_come =
            offset ? copies.fetch(target, *offset)
                   : copies.fetch_first_gap(target, place.visits.wanted.is_all, place.turn.now_ms);
        if (!has_come) return false;
        ++copied_files_;
        place.visits.waits_since_ms.erase(place.partition);
        return true;
    }

    /// Runs at most one job for the partition. Returns whether it ran one.
    bool work(const VisitedPartition& place) {
        // A file is validated by leader epoch, so none can be built if the leader reports no epoch.
        if (place.range.epoch == contract::kNoEpoch && !place.offsets().is_empty()) return false;
        std::vector<ColumnFilePtr> files = sweep(place);
        if (!place.takes_jobs()) return false;
        if (is_second(place) && copy(place, std::nullopt)) return true;
        const std::optional<Job> job = choose_job(place, files);
        if (job && job->kind == Job::Kind::kMake && copy(place, job->offsets.first)) return true;
        const WantedFiles& wanted = place.visits.wanted;
        const auto is_missing = [&](std::int32_t id) {
            return find_unsorted(files, wanted, id) != nullptr;
        };
        if (!job && std::ranges::none_of(wanted.sorted_ids, is_missing)) return false;

        if (!job) return sort_next(place, files);
        if (job->kind == Job::Kind::kMake) {
            const OffsetSpan offsets = place.visits.copies[place.partition].aligned(job->offsets);
            made_rows_ += build(place, place.name_for(offsets), {});
            return true;
        }
        std::erase_if(files, [&](const ColumnFilePtr& file) {
            return file->is_sorted_copy() || !file->name().offsets.overlaps(job->offsets);
        });
        // If the first file has records that the log has deleted, remove it now, so that they are
        // gone even if writing its replacement fails.
        if (files.front()->name().offsets.first < place.range.first) store_->remove(files.front());
        columnar::FileName target = place.name_for(job->offsets);
        target.clustering = wanted.clustering;
        // `check_bytes` removes a corrupt file, and the next job rebuilds it.
        if (std::ranges::all_of(files, [&](const auto& file) { return store_->check_bytes(file); }))
            merged_rows_ += build(place, std::move(target), files);
        return true;
    }

    /// Returns the number of rows in the new file.
    std::int64_t build(const VisitedPartition& place, columnar::FileName target,
                       std::vector<ColumnFilePtr> inputs) {
        ColumnJob job{
            .topic = place.visits.topic, .target = std::move(target), .inputs = std::move(inputs)};
        if (job.target.sorted_by == 0)
            for (const ColumnFilePtr& input : job.inputs) job.replaced_bytes += input->bytes();
        return builder_.build(job, *store_, place.turn.log, place.turn.pause).row_count;
    }

    /// Builds one missing sorted copy. Returns false if none is missing.
    bool sort_next(const VisitedPartition& place, const std::vector<ColumnFilePtr>& files) {
        const WantedFiles& wanted = place.visits.wanted;
        const auto session = connect_(place.turn.log);
        begin_transaction(*session);
        for (const FileColumn& column : file_columns(session->context(), *place.visits.topic)) {
            if (!std::ranges::binary_search(wanted.sorted, column.source) ||
                !is_sortable(column.type))
                continue;
            const ColumnFilePtr file = find_unsorted(files, wanted, column.id);
            if (!file) continue;
            columnar::FileName target = file->name();
            target.sorted_by = column.id;
            if (store_->check_bytes(file)) merged_rows_ += build(place, std::move(target), {file});
            return true;
        }
        return false;
    }

    const columnar::Sizes sizes_;
    const bool serves_always_;
    const bool publishes_iceberg_;
    const std::shared_ptr<ColumnStore> store_;
    const Connect connect_;
    const ColumnBuilder builder_;
    IcebergTables iceberg_;
    std::map<std::string, Visits> topics_;  ///< by id
    std::int64_t topics_version_ = -1;
    std::string last_topic_;
    std::atomic<std::int64_t> made_rows_ = 0;
    std::atomic<std::int64_t> merged_rows_ = 0;
    std::atomic<std::int64_t> copied_files_ = 0;
    std::atomic<std::int64_t> failed_jobs_ = 0;
};

}  // namespace

std::unique_ptr<contract::ColumnMaintainer> make_column_maintainer(
    const contract::Options& options, std::shared_ptr<ColumnStore> store, Connect connect) {
    return std::make_unique<Refresher>(options, std::move(store), std::move(connect));
}

}  // namespace dlog::duck
