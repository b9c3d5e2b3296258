#include "mirror/rounds.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "client/mirror_origin.h"
#include "client/snapshot.h"
#include "mirror/served_cuts.h"
#include "mirror/topic_pairs.h"
#include "port/clock.h"
#include "record/reader.h"
#include "schema/sequence_record.h"
#include "transfer/results.h"

namespace dlog::mirror {

using protocol::ErrorCode;

namespace {

constexpr Duration kRoundInterval = seconds(1);
/// The pause while no table is ready for a round.
constexpr Duration kReadyPause = milliseconds(100);
/// A round that waits longer is restarted, because the list of tables may have changed.
constexpr Duration kSnapshotTimeout = seconds(5);

using Tables = std::vector<Rounds::Table>;

/// The error is retriable.
std::unexpected<Error> changed_at_source(std::string what) {
    return unexpected(client::broker_error(ErrorCode::kOffsetNotAvailable, std::move(what)));
}

client::TopicCut cut_of(const Rounds::Table& table,
                        const std::vector<client::RangeResponse>& ranges, HybridTime time) {
    client::TopicCut topic{table.target_address, table.source_id, table.target_id, time.value, {}};
    for (const client::RangeResponse& range : ranges) {
        client::PartitionCut& cut = topic.partitions.emplace_back();
        cut.end = range.end;
        for (const auto& one : range.excluded) {
            cut.excluded_producers.push_back(one.producer_id);
            cut.excluded_offsets.push_back(one.first_offset);
        }
    }
    return topic;
}

port::Task<Result<client::Cuts>> list_cuts_of(client::Cluster* source, const Tables* tables) {
    client::TopicSizes sizes;
    for (const Rounds::Table& table : *tables) {
        sizes[table.source_address] = static_cast<std::int32_t>(table.partitions.size());
    }
    const Instant deadline = source->ports().clock.now() + kSnapshotTimeout;
    co_return co_await client::list_cuts(*source, std::move(sizes), std::nullopt, deadline);
}

bool is_reservation(const record::BatchSplitter::Item& batch, record::ReaderScratch& scratch) {
    if (batch.header.is_transactional() || batch.header.record_count != 1) return false;
    auto reader = record::BatchReader::open(batch.bytes, scratch);
    record::Record record;
    if (!reader || !reader->next(record).value_or(false)) return false;
    while (record.headers.count() > 0) {
        if (as_text(record.headers.next().key) == schema::kSequenceReservedHeader) return true;
    }
    return false;
}

/// Moves a sequence's cut past the reservations that follow it. Any other record may move the
/// sequence back, and must not be copied without the rest of its snapshot.
port::Task<Result<void>> add_reservations(Reader* source, Place place, client::PartitionCut* cut) {
    const auto read = source->begin(std::move(place), Offset(cut->end), ReadKind::kProbe);
    const Result<Page> page = co_await read->page.get();
    if (!page) co_return unexpected(page.error());
    record::ReaderScratch scratch;
    for (const auto& batch : page->batches) {
        if (!is_reservation(batch, scratch)) break;
        cut->end = batch.header.next_offset().value;
    }
    co_return Result<void>();
}

/// True if a table has missed a round. SQL reads tables together only if they have the same time.
bool have_different_times(const client::RoundCommit& round,
                          const std::vector<client::TopicCut>& cuts) {
    std::set<std::int64_t> times;
    for (const client::TopicCut& cut : cuts) {
        if (const client::TopicCut* const known = client::find_cut(round, cut.target_id))
            times.insert(known->time);
    }
    return times.size() > 1;
}

/// A snapshot that omits a new partition could divide a transaction.
port::Task<Result<void>> check_partition_counts(client::Cluster* source, const Tables* tables) {
    DLOG_CO_TRY_ASSIGN(const auto all, co_await source->all_topics(source->default_deadline()));
    std::map<TopicId, std::size_t> counts;
    for (const client::TopicInfoPtr& topic : all) counts[topic->id] = topic->partitions.size();
    for (const Rounds::Table& table : *tables) {
        if (counts[table.source_id] <= table.partitions.size()) continue;
        co_return unexpected(client::broker_error(ErrorCode::kUnknownTopicOrPartition,
                                                  table.name + " has new partitions"));
    }
    co_return Result<void>();
}

port::Task<Result<void>> stage_partition(PartitionCopy* copy, Range cut, Journal* journal,
                                         bool* is_exact) {
    DLOG_CO_TRY_ASSIGN(const bool is_complete, co_await copy->stage(cut, journal));
    *is_exact = *is_exact && is_complete;
    co_return Result<void>();
}

port::Task<void> keep_first_error(port::Task<Result<void>> task, Result<void>* outcome) {
    Result<void> done = co_await std::move(task);
    if (*outcome) *outcome = std::move(done);
}

/// Runs all tasks at once and to their end, so that their reads and appends share requests.
port::Task<Result<void>> run_at_once(port::Spawn* spawn,
                                     std::vector<port::Task<Result<void>>> tasks) {
    Result<void> outcome;
    std::vector<port::Task<void>> all;
    for (auto& task : tasks) all.push_back(keep_first_error(std::move(task), &outcome));
    co_await run_together(*spawn, std::move(all), tasks.size() + 1);
    co_return outcome;
}

bool is_suspended(const Rounds::Table& table) {
    return std::ranges::any_of(table.partitions, &PartitionCopy::is_suspended);
}

}  // namespace

std::set<std::string> tables_among(const std::vector<transfer::TopicDefinition>& definitions) {
    std::set<std::string> names;
    for (const transfer::TopicDefinition& topic : definitions) {
        // A pipeline's progress must agree with its input and its outputs.
        if (topic.is_table() || topic.is_pipeline()) names.insert(topic.name);
        if (!topic.runs_as_owner()) continue;
        for (std::string& name : transfer::needed_topics(topic)) names.insert(std::move(name));
    }
    return names;
}

port::Task<void> Rounds::run([[maybe_unused]] port::Gate::Hold hold,
                             std::function<Work()> list_work, Duration interval) {
    client::Cluster& target = link_.sites.target;
    port::Clock& clock = target.ports().clock;
    Backoff backoff;
    while (!stopping_.is_raised()) {
        Instant next = clock.now() + std::min(interval, kRoundInterval);
        const Result<bool> has_run = co_await attempt(list_work());
        if (stopping_.is_raised()) break;
        if (has_run) {
            error_.reset();
            if (link_.is_once) break;
            if (!*has_run) next = clock.now() + kReadyPause;
        } else {
            if (!error_) backoff.reset();
            if (!error_) failing_since_ = clock.now();
            error_ = has_run.error();
            const bool is_late = clock.now() - failing_since_ > target.config().request_timeout;
            if (link_.is_once && (is_late || needs_survey_ || !is_transient_copy_error(*error_)))
                break;
            next = clock.now() + target.next_pause(backoff);
        }
        static_cast<void>(co_await stopping_.pause_until(clock, next));
    }
}

std::optional<Error> Rounds::error() const {
    const Instant now = link_.sites.ports().clock.now();
    const bool is_brief = error_ && !link_.is_once && is_transient_copy_error(*error_) &&
                          now - failing_since_ <= kQuietFailure;
    return is_brief ? std::nullopt : error_;
}

port::Task<Result<bool>> Rounds::attempt(Work work) {
    const auto has_work = [&] {
        return !work.tables.empty() || (journal_ && !work.orphans.empty());
    };
    if (work.tables.empty() && work.orphans.empty()) co_return false;
    DLOG_CO_TRY(co_await prepare(&work));
    if (journal_) DLOG_CO_TRY(at_target(co_await add_served_tables(&work)));
    if (link_.is_once) {
        for (const Table& table : work.tables) static_cast<void>(make_ready(table));
        while (copies_.held() > 0) co_await copies_.left().wait();
    }
    std::erase_if(work.tables, [this](const Table& table) { return !make_ready(table); });
    while (work.is_complete && has_work() && !stopping_.is_raised()) {
        const Result<void> copied = co_await copy_round(&work);
        if (copied) co_return true;
        // A table with a permanent error reports it itself, and must not stop the others.
        if (std::erase_if(work.tables, is_suspended) > 0) continue;
        if (journal_->is_contended()) DLOG_CO_TRY(at_target(co_await yield_to_other_mirror()));
        if (journal_->is_contended() && !link_.is_once) break;
        co_return unexpected(copied.error());
    }
    co_return false;
}

/// Finds out whether the source has snapshots, and which tables need a first copy.
port::Task<Result<void>> Rounds::prepare(const Work* work) {
    client::Cluster& source = link_.sites.source;
    if (journal_ && journal_->name() == work->journal) co_return Result<void>();
    if (is_source_kafka_) co_return Result<void>();
    DLOG_CO_TRY_ASSIGN(const bool has_rounds, at_source(co_await takes_copies(source)));
    if (!has_rounds) {
        link_.sites.say(
            "the source has no snapshots, because it is Apache Kafka; a forced failover may divide "
            "transactions between partitions");
        is_source_kafka_ = true;
        journal_.reset();
        co_return Result<void>();
    }
    DLOG_CO_TRY_ASSIGN(
        const client::RoundCommit committed,
        at_target(co_await read_committed_cuts(link_.target, link_.writer, work->source_cluster)));
    for (const client::TopicCut& topic : committed.topics) loaded_.insert(topic.target_id);
    journal_.emplace(link_.target, link_.writer, work->journal);
    co_return Result<void>();
}

/// Starts or ends the table's direct copies. Returns true if it can take part in a round.
bool Rounds::make_ready(const Table& table) {
    const bool needs_first_copy = table.is_initial && !loaded_.contains(table.target_id);
    bool is_ready = journal_ && !is_suspended(table);
    for (const auto& copy : table.partitions) {
        if (journal_ && !needs_first_copy && !copy->is_running()) continue;
        PartitionCopy::start(copy, copies_, journal_ ? Until::kCaughtUp : Until::kStopped);
        is_ready = is_ready && !copy->is_running() && copy->has_caught_up();
    }
    if (is_ready) loaded_.insert(table.target_id);
    return is_ready;
}

/// For the journal and the served cuts. A failover deletes both, and they must not be created again
/// for tables that it has promoted, so this fails for those.
port::Task<Result<std::int16_t>> Rounds::choose_replication_factor(const Work* work) {
    client::Cluster& target = link_.sites.target;
    std::size_t replicas = 1;
    for (const Table& table : work->tables) {
        client::CopyAppend query{
            .source = client::MirrorOrigin::of(work->source_cluster, table.source_id).text()};
        const Place place{table.target_address, table.target_id, 0, table.name};
        DLOG_CO_TRY(co_await link_.writer.append(place, std::move(query)));
        DLOG_CO_TRY_ASSIGN(const auto info, co_await target.shape_of(table.target_address,
                                                                     target.default_deadline()));
        std::size_t least = SIZE_MAX;
        // A partition under reassignment lists both its old and its new replicas.
        for (const auto& one : info->partitions) least = std::min(least, one.replicas.size());
        if (!info->partitions.empty()) replicas = std::max(replicas, least);
    }
    co_return work->tables.empty() ? std::int16_t{-1} : static_cast<std::int16_t>(replicas);
}

/// Precedes every append to the tables, or SQL would read them up to their ends.
port::Task<Result<void>> Rounds::add_served_tables(const Work* work) {
    ServedCuts served(link_.target, link_.writer, work->source_cluster);
    ServedChange change;
    // A cut that somebody has removed would otherwise return only with the next write.
    if (journal_->is_open()) change.cuts = journal_->last_round().topics;
    for (const Table& table : work->tables) {
        if (!has_dropped(table.target_id)) change.added.push_back(table.target_id);
    }
    DLOG_CO_TRY_ASSIGN(bool exists, co_await served.update(change));
    if (exists || change.added.empty()) co_return Result<void>();
    DLOG_CO_TRY_ASSIGN(const std::int16_t factor, co_await choose_replication_factor(work));
    DLOG_CO_TRY(co_await served.create(factor));
    DLOG_CO_TRY_ASSIGN(exists, co_await served.update(std::move(change)));
    if (exists) co_return Result<void>();
    co_return unexpected(client::broker_error(ErrorCode::kUnknownTopicOrPartition,
                                              client::served_cuts_topic(work->source_cluster)));
}

port::Task<Result<void>> Rounds::open_journal(const Work* work) {
    const auto opened = co_await journal_->open(false);
    if (opened || opened.error().code != ErrorCode::kUnknownTopicOrPartition) co_return opened;
    DLOG_CO_TRY_ASSIGN(const std::int16_t factor, co_await choose_replication_factor(work));
    DLOG_CO_TRY(co_await journal_->create(factor));
    co_return co_await journal_->open(false);
}

/// Opening the journal would discard the other mirror's round, so wait while that round grows.
port::Task<Result<void>> Rounds::yield_to_other_mirror() {
    client::Cluster& target = link_.sites.target;
    // A failover runs one round while producers are fenced, so it has precedence.
    const std::int64_t pause_ms = link_.is_once ? 200 : 1000;
    DLOG_CO_TRY_ASSIGN(Range earlier, co_await journal_->load());
    while (co_await stopping_.pause_for(
        target.ports().clock, milliseconds(target.random().between(pause_ms, 2 * pause_ms)))) {
        DLOG_CO_TRY_ASSIGN(const Range later, co_await journal_->load());
        if (later.start != earlier.start || later.end == earlier.end) break;
        earlier = later;
    }
    co_return Result<void>();
}

bool Rounds::has_dropped(TopicId target_id) const {
    const auto found = applied_.find(target_id);
    return found != applied_.end() && found->second.empty();
}

/// Also updates `dropped_`.
port::Task<Result<transfer::Catalog>> Rounds::read_catalog(const Work* work,
                                                           std::optional<HybridTime> time) {
    client::Cluster& source = link_.sites.source;
    transfer::CatalogQuery query{.time = time};
    for (const Table& table : work->tables) query.probed_ids.push_back(table.source_id);
    for (const Orphan& orphan : work->orphans) query.probed_ids.push_back(orphan.source_id);
    DLOG_CO_TRY_ASSIGN(transfer::Catalog catalog,
                       co_await transfer::read_catalog(
                           source, query, source.ports().clock.now() + kSnapshotTimeout));
    dropped_ = catalog.dropped_ids;
    for (const TopicId id : query.probed_ids) {
        const transfer::TopicHistory* const topic = catalog.find(id);
        if (topic != nullptr && !work->selection->has_topic(topic->versions.back().name))
            dropped_.insert(id);
    }
    co_return catalog;
}

/// Fails with a retriable error unless the cuts cover all tables of the catalog.
Result<void> Rounds::add_changes(const Work& work, const transfer::Catalog& catalog,
                                 Snapshot& snapshot) {
    for (const transfer::TopicHistory& topic : catalog.topics) {
        const transfer::TopicDefinition& last = topic.versions.back();
        if (work.source_ids.contains(last.id) || !last.is_table() ||
            !work.selection->has_topic(last.name))
            continue;
        needs_survey_ = true;
        return changed_at_source(last.name + " is new");
    }
    const auto add = [&](TopicId source_id, TopicId target_id, std::string definition) {
        const auto known = applied_.find(target_id);
        if (known != applied_.end() && known->second == definition) return;
        snapshot.changes.push_back({source_id, target_id, std::move(definition)});
    };
    for (const Orphan& orphan : work.orphans) {
        if (dropped_.contains(orphan.source_id)) add(orphan.source_id, orphan.target_id, {});
    }
    for (const Table& table : work.tables) {
        if (dropped_.contains(table.source_id)) {
            if (table.is_table) add(table.source_id, table.target_id, {});
            continue;
        }
        const transfer::TopicHistory* const topic = catalog.find(table.source_id);
        if (topic == nullptr || !snapshot.starts.contains(table.target_id) ||
            topic->versions.back().partition_count > std::ssize(table.partitions)) {
            needs_survey_ = true;
            return changed_at_source(table.name + " has changed");
        }
        add(table.source_id, table.target_id, transfer::definition_json(topic->versions.back()));
    }
    return {};
}

port::Task<Result<Rounds::Snapshot>> Rounds::take_snapshot(const Work* work) {
    client::Cluster* const source = &link_.sites.source;
    Tables tables = work->tables;
    const auto is_dropped = [this](const Table& table) {
        return dropped_.contains(table.source_id);
    };
    std::erase_if(tables, is_dropped);
    const auto rows = co_await list_cuts_of(source, &tables);
    if (!rows) {
        // A dropped table may be deleted, or hidden from this user.
        if (work->selection != nullptr) DLOG_CO_TRY(co_await read_catalog(work, std::nullopt));
        if (std::ranges::any_of(tables, is_dropped))
            co_return changed_at_source("a table was dropped");
        co_return unexpected(rows.error());
    }
    Snapshot snapshot;
    for (const Table& table : tables) {
        const auto& ranges = rows->ranges.at(table.source_address);
        DLOG_ASSERT(ranges.size() == table.partitions.size(), table.name);
        snapshot.cuts.push_back(cut_of(table, ranges, rows->snapshot.time));
        for (const auto& range : ranges) snapshot.starts[table.target_id].emplace_back(range.first);
    }
    std::vector<port::Task<Result<void>>> tasks;
    for (std::size_t i = 0; i < tables.size(); ++i) {
        const Table& table = tables[i];
        if (!table.is_sequence) continue;
        tasks.push_back(add_reservations(&link_.source,
                                         {table.source_address, table.source_id, 0, table.name},
                                         &snapshot.cuts[i].partitions.front()));
    }
    DLOG_CO_TRY(co_await run_at_once(&source->ports().spawn, std::move(tasks)));
    if (work->selection == nullptr) {
        DLOG_CO_TRY(co_await check_partition_counts(source, &tables));
        co_return snapshot;
    }
    auto found = co_await read_catalog(work, rows->snapshot.time);
    if (!found && found.error().code == ErrorCode::kSnapshotNotFound)
        co_return changed_at_source("a table was dropped or renamed");
    DLOG_CO_TRY_ASSIGN(const transfer::Catalog catalog, std::move(found));
    // A purged table counts as dropped at any time, so only a later snapshot is sure to follow
    // that.
    if (std::ranges::any_of(tables, is_dropped)) co_return changed_at_source("a table was dropped");
    DLOG_CO_TRY(add_changes(*work, catalog, snapshot));
    co_return snapshot;
}

port::Task<Result<void>> Rounds::copy_round(const Work* work) {
    const port::Ports& ports = link_.sites.ports();
    if (!journal_->is_open()) {
        // A second mirror process may have changed the definitions on the target.
        applied_.clear();
        DLOG_CO_TRY(at_target(co_await open_journal(work)));
    }
    std::map<TopicId, const Table*> tables;
    for (const Table& table : work->tables) tables[table.target_id] = &table;
    Instant snapshot_at;
    Snapshot snapshot;
    std::vector<port::Task<Result<void>>> tasks;
    for (bool is_exact = false; !std::exchange(is_exact, true);) {
        snapshot_at = ports.clock.now();
        DLOG_CO_TRY_ASSIGN(snapshot, at_source(co_await take_snapshot(work)));
        for (const client::TopicCut& topic : snapshot.cuts) {
            const auto& copies = tables.at(topic.target_id)->partitions;
            for (std::size_t i = 0; i < copies.size(); ++i) {
                const Range cut{snapshot.starts.at(topic.target_id)[i],
                                Offset(topic.partitions[i].end)};
                tasks.push_back(stage_partition(copies[i].get(), cut, &*journal_, &is_exact));
            }
        }
        DLOG_CO_TRY(co_await run_at_once(&ports.spawn, std::exchange(tasks, {})));
    }
    client::RoundCommit round = journal_->last_round();
    round.changes = snapshot.changes;
    std::erase_if(round.topics,
                  [this](const client::TopicCut& cut) { return dropped_.contains(cut.source_id); });
    const bool has_late_table = have_different_times(round, snapshot.cuts);
    if (client::merge_cuts(round, snapshot.cuts) || has_late_table || !round.changes.empty() ||
        journal_->has_staged()) {
        DLOG_CO_TRY(at_target(co_await journal_->commit(std::move(round))));
    }
    for (client::DefinitionChange& change : snapshot.changes)
        applied_[change.target_id] = std::move(change.definition);
    std::erase_if(applied_, [&](const auto& one) {
        return !tables.contains(one.first) &&
               std::ranges::count(work->orphans, one.first, &Orphan::target_id) == 0;
    });
    for (const client::TopicCut& topic : snapshot.cuts) {
        for (const auto& copy : tables.at(topic.target_id)->partitions)
            tasks.push_back(copy->finish_round(snapshot_at));
    }
    co_return co_await run_at_once(&ports.spawn, std::move(tasks));
}

}  // namespace dlog::mirror
