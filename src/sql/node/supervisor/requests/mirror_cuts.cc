#include "supervisor/requests/mirror_cuts.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "client/mirror_journal.h"
#include "client/mirror_origin.h"
#include "metadata/mirror_source.h"
#include "node/core.h"
#include "record/batch.h"

namespace dlog::supervisor {

namespace {

/// A running mirror applies DDL in far less time.
constexpr Duration kMirrorWaitMax = seconds(3);
constexpr std::size_t kMirrorReadsKept = 256;
/// A journal without a leader must not keep SQL from reading the last round.
constexpr Duration kJournalWaitMax = milliseconds(500);

std::unexpected<snapshots::Error> mirror_error(protocol::ErrorCode code, const std::string& table,
                                               std::string_view problem) {
    return std::unexpected(
        snapshots::Error{code, "the mirror table \"" + table + "\" " + std::string(problem)});
}

/// Returns the served cuts at the request's snapshot, or at a new one. `table` is for errors.
port::Task<snapshots::Result<client::RoundCommit>> read_served_cuts(node::Core* core,
                                                                    snapshots::CutsRequest request,
                                                                    std::string table) {
    const auto time = request.snapshot.transform([](const auto& one) { return one.time; });
    const auto found = co_await snapshots::find_cuts(core, std::move(request));
    if (!found && found.error().code == protocol::ErrorCode::kUnknownTopicOrPartition) {
        co_return mirror_error(kMirrorUnavailable, table, "is being failed over");
    }
    if (!found) co_return std::unexpected(found.error());
    if (found->cuts.empty() || (time && found->snapshot.time != *time)) {
        co_return mirror_error(snapshots::kNotCovered, table, "depends on a node that has failed");
    }
    const snapshots::Cut& cut = found->cuts.front();
    if (cut.range.end == Offset{0}) co_return client::RoundCommit();
    if (cut.last_batch.empty()) {
        co_return mirror_error(kMirrorTooOld, table, "no longer has its state of that time");
    }
    const auto batch = record::BatchSplitter(as_bytes(cut.last_batch)).next();
    if (batch && *batch) {
        if (auto round = client::decode_round((*batch)->bytes); round && *round) {
            co_return **std::move(round);
        }
    }
    co_return mirror_error(kMirrorUnavailable, table, "has cuts that this node cannot decode");
}

/// A partition that was added after the round is empty.
const client::PartitionCut& served_partition(const client::TopicCut& topic, PartitionId number) {
    static const client::PartitionCut empty;
    const auto index = static_cast<std::size_t>(number.value);
    return index < topic.partitions.size() ? topic.partitions[index] : empty;
}

/// Returns nothing unless the topic is a mirror topic.
std::optional<client::MirrorOrigin> followed_origin(const node::TopicView* topic) {
    if (topic == nullptr || !topic->config.is_copy) return std::nullopt;
    auto origin = client::MirrorOrigin::parse(metadata::mirror_source_of(topic->topic->configs));
    return origin && origin->stage == client::MirrorOrigin::Stage::kFollows ? origin : std::nullopt;
}

/// True if no journal of the source holds a round that is still being applied.
port::Task<bool> are_journals_idle(node::Core* core, std::string source_cluster) {
    snapshots::CutsRequest request{.partitions = {},
                                   .deadline = core->ports.clock.now() + kJournalWaitMax};
    for (const auto& [name, topic] : core->view->state().topics()) {
        if (!client::is_journal_of(name, source_cluster)) continue;
        request.partitions.push_back({topic->id, PartitionId(0)});
    }
    const auto found = co_await snapshots::find_cuts(core, std::move(request));
    co_return found&& std::ranges::all_of(found->cuts, [](const snapshots::Cut& cut) {
        return cut.range.end.since(cut.range.first) <= 1;
    });
}

/// A record beyond the served cut of its table.
struct UnservedRecord {
    snapshots::PartitionRef partition;
    Offset offset;
};

/// True if no round is going to serve the record, so that the table would stay at its last round
/// forever. A mirror without snapshots appends such records if it may not write the served cuts.
/// A round is served before its journal is trimmed, so the journals are read first.
port::Task<bool> is_outside_rounds(node::Core* core, snapshots::CutsRequest served_cuts,
                                   UnservedRecord record) {
    const TopicId id = record.partition.topic;
    const auto origin = followed_origin(core->view->find(id));
    // A failover appends markers.
    if (!origin || origin->is_being_promoted) co_return false;
    if (!co_await are_journals_idle(core, origin->cluster)) co_return false;
    served_cuts.snapshot.reset();
    const auto latest = co_await read_served_cuts(core, std::move(served_cuts), {});
    const client::TopicCut* const cut = latest ? client::find_cut(*latest, id) : nullptr;
    co_return cut != nullptr && !cut->partitions.empty() &&
        served_partition(*cut, record.partition.partition).end <= record.offset.value;
}

/// For a table that has records, but no served cut at the snapshot. The mirror adds a table before
/// its first append, but a slow clock may give that append the earlier timestamp. A new snapshot
/// includes the addition, because it was acknowledged before the append.
port::Task<snapshots::Result<void>> check_never_served(node::Core* core,
                                                       snapshots::CutsRequest served_cuts,
                                                       TopicId id, std::string table) {
    served_cuts.snapshot.reset();
    DLOG_CO_TRY_ASSIGN(const client::RoundCommit latest,
                       co_await read_served_cuts(core, std::move(served_cuts), table));
    if (client::find_cut(latest, id) == nullptr) co_return snapshots::Result<void>();
    co_return mirror_error(kMirrorUnavailable, table, "is not at a snapshot of its source");
}

void replace_with_served(snapshots::Cut& cut, const client::PartitionCut& served) {
    std::vector<storage::TransactionStart> excluded;
    const std::size_t count =
        std::min(served.excluded_offsets.size(), served.excluded_producers.size());
    for (std::size_t i = 0; i < count; ++i) {
        excluded.push_back(
            {Offset(served.excluded_offsets[i]), ProducerId(served.excluded_producers[i])});
    }
    std::ranges::sort(excluded);
    if (cut.range.end.value != served.end || !excluded.empty()) cut.range.record_count.reset();
    cut.range.end = Offset(served.end);
    cut.range.first = std::min(cut.range.first, cut.range.end);
    cut.excluded = std::move(excluded);
    cut.has_commit_times = true;
}

}  // namespace

std::optional<TopicId> find_served_cuts(const node::MetadataSnapshot& view, TopicId id) {
    const auto origin = followed_origin(view.find(id));
    if (!origin) return std::nullopt;
    const std::string name = client::served_cuts_topic(origin->cluster);
    const node::TopicView* const served = view.find(std::string_view(name));
    if (served == nullptr || !served->config.is_copy) return std::nullopt;
    return served->topic->id;
}

port::Task<snapshots::Result<snapshots::Cuts>> MirrorCuts::find(node::Core* core,
                                                                snapshots::CutsRequest request,
                                                                bool is_lasting) {
    port::Clock& clock = core->ports.clock;
    const Instant deadline = std::min(request.deadline, clock.now() + kMirrorWaitMax);
    for (port::Retry retry = core->retry(kQuickRetryPause);;) {
        node::MetadataPtr view = core->view;
        DLOG_CO_TRY_ASSIGN(snapshots::Cuts found, co_await snapshots::find_cuts(core, request));
        // A new snapshot is unrelated to earlier reads, even if an idle cluster gives it their
        // time.
        TableReads fresh;
        auto replaced =
            co_await replace_cuts(core, &request, &found, request.snapshot ? &reads_ : &fresh);
        if (replaced && is_lasting && !request.snapshot) {
            reads_ = std::move(fresh);
            lasting_time_ = found.snapshot.time;
            lasting_view_ = std::move(view);
        }
        if (replaced) co_return found;
        snapshots::Error& error = replaced.error();
        if (request.snapshot && error.code == kMirrorUnavailable) error.code = kMirrorTooOld;
        const bool is_final = request.snapshot || error.code == kMirrorsDiffer ||
                              (request.is_cancelled && request.is_cancelled());
        if (is_final || !co_await retry.pause_unless_past(deadline)) {
            co_return std::unexpected(std::move(error));
        }
    }
}

port::Task<snapshots::Result<void>> MirrorCuts::replace_cuts(node::Core* core,
                                                             const snapshots::CutsRequest* request,
                                                             snapshots::Cuts* found,
                                                             TableReads* reads) {
    const node::MetadataPtr view = core->view;
    const HybridTime time = found->snapshot.time;
    const node::MetadataPtr earlier =
        request->snapshot && time == lasting_time_ ? lasting_view_ : nullptr;
    std::map<TopicId, client::RoundCommit> rounds;
    for (std::size_t i = 0, next = 0; i < found->cuts.size(); i = next) {
        const TopicId id = request->partitions[i].topic;
        while (next < found->cuts.size() && request->partitions[next].topic == id) ++next;
        const node::TopicView* const topic = view->find(id);
        if (topic == nullptr) continue;
        const std::string& name = topic->topic->catalog.current.name;
        const std::optional<TopicId> served = find_served_cuts(*view, id);
        if (earlier != nullptr && !served && find_served_cuts(*earlier, id)) {
            co_return mirror_error(snapshots::kNotCovered, name, "has been failed over");
        }
        if (!served) continue;
        const snapshots::CutsRequest wanted{.partitions = {{*served, PartitionId(0), -1, true}},
                                            .snapshot = found->snapshot,
                                            .deadline = request->deadline,
                                            .is_cancelled = request->is_cancelled};
        if (!rounds.contains(*served)) {
            DLOG_CO_TRY_ASSIGN(auto round, co_await read_served_cuts(core, wanted, name));
            rounds.emplace(*served, std::move(round));
        }
        const client::TopicCut* const cut = client::find_cut(rounds.at(*served), id);
        if (cut == nullptr) {
            const auto has_records = [](const auto& one) { return one.range.end > Offset{0}; };
            if (std::ranges::any_of(std::span(found->cuts).subspan(i, next - i), has_records))
                DLOG_CO_TRY(co_await check_never_served(core, wanted, id, name));
            continue;
        }
        if (cut->partitions.empty()) {
            co_return mirror_error(kMirrorUnavailable, name, "is not at a snapshot of its source");
        }
        std::optional<UnservedRecord> unserved;
        for (; i < next; ++i) {
            const snapshots::PartitionRef& place = request->partitions[i];
            const client::PartitionCut& part = served_partition(*cut, place.partition);
            const Offset end = found->cuts[i].range.end;
            if (end.value > part.end) unserved = UnservedRecord{place, end - 1};
            replace_with_served(found->cuts[i], part);
        }
        if (unserved && co_await is_outside_rounds(core, wanted, *unserved)) {
            co_return mirror_error(kMirrorUnavailable, name,
                                   "has records that were copied outside its rounds");
        }
        DLOG_CO_TRY(check_same_state(*reads, {time, *served, cut->time, name}));
    }
    co_return snapshots::Result<void>();
}

snapshots::Result<void> MirrorCuts::check_same_state(TableReads& reads, TableRead read) {
    const auto first = std::ranges::find_if(reads, [&](const TableRead& one) {
        return one.snapshot == read.snapshot && one.served_cuts == read.served_cuts;
    });
    if (first == reads.end()) {
        if (reads.size() == kMirrorReadsKept) reads.pop_front();
        reads.push_back(std::move(read));
    } else if (first->source_time != read.source_time) {
        return mirror_error(kMirrorsDiffer, read.name,
                            "is at another snapshot of its source than \"" + first->name + '"');
    }
    return {};
}

}  // namespace dlog::supervisor
