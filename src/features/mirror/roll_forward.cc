#include "mirror/roll_forward.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "base/hybrid_conversions.h"
#include "base/joined.h"
#include "base/result.h"
#include "base/system_topics.h"
#include "base/time_text.h"
#include "client/admin/admin.h"
#include "client/admin/transaction_admin.h"
#include "client/copies.h"
#include "mirror/fence.h"
#include "mirror/journal.h"
#include "mirror/rounds.h"
#include "mirror/served_cuts.h"
#include "mirror/topic_pairs.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "record/batch.h"
#include "record/end_marker.h"
#include "transfer/catalog.h"
#include "transfer/requests.h"
#include "transfer/results.h"

namespace dlog::mirror {

namespace {

bool excludes(const client::PartitionCut& cut, std::int64_t producer) {
    return std::ranges::count(cut.excluded_producers, producer) > 0;
}

/// Appends a commit marker at `*end` and advances it. Fails with a retriable error if the partition
/// has grown.
port::Task<Result<void>> append_commit_marker(client::Cluster* target, client::OpenTransaction open,
                                              std::string source, Offset* end) {
    Buffer marker =
        record::build_end_marker({.producer_id = ProducerId(open.producer_id),
                                  .producer_epoch = ProducerEpoch(open.producer_epoch),
                                  .coordinator_epoch = std::max(open.coordinator_epoch, 0),
                                  .is_commit = true},
                                 target->ports().clock.wall_now());
    record::set_base_offset(marker.mutable_view(), *end);
    client::CopyAppend append{open.topic, open.partition, std::move(source), *end, *end + 1};
    append.batches = std::move(marker);
    DLOG_CO_TRY_ASSIGN(const client::CopyRange range,
                       co_await client::append_copy(*target, append, target->default_deadline()));
    *end = range.end;
    if (range.is_appended) co_return Result<void>();
    co_return unexpected(
        client::broker_error(protocol::ErrorCode::kOffsetNotAvailable, open.topic));
}

/// Returns nothing if the completed rounds have left the set of `topics` and their names unchanged.
NewNames names_after_ddl(const std::vector<transfer::TopicDefinition>& topics,
                         const SiteTopics& earlier, const SiteTopics& later,
                         const std::set<std::string>& source_clusters) {
    std::map<TopicId, std::string> before;
    for (const transfer::TopicDefinition& topic : topics) before[topic.id] = topic.name;
    std::map<TopicId, std::string> after;
    std::vector<std::string> names;
    for (const auto& [name, side] : later.topics) {
        const std::optional<client::MirrorOrigin> origin = side.origin();
        const bool is_created = origin && source_clusters.contains(origin->cluster) &&
                                earlier.hidden.contains(transfer::address_of(side.info->id));
        if (!is_created && !before.contains(side.info->id)) continue;
        after[side.info->id] = name;
        names.push_back(name);
    }
    return after == before ? NewNames() : NewNames(std::move(names));
}

class RollForward {
  public:
    RollForward(Sites& sites, bool uses_journals)
        : sites_(sites),
          target_(sites.target),
          reader_(sites.target),
          writer_(sites.target),
          uses_journals_(uses_journals) {}

    port::Task<Result<NewNames>> run(const std::vector<transfer::TopicDefinition>* topics);
    port::Task<void> close() {
        co_await reader_.close();
        co_await writer_.close();
    }

  private:
    port::Task<Result<void>> complete_rounds(std::string source_cluster);
    port::Task<Result<void>> add_served_cuts(std::string source_cluster);
    port::Task<Result<void>> check_no_open_transaction(std::string topic, bool is_table);
    port::Task<Result<void>> resolve(const Fence* fence, const Side* side);
    port::Task<Result<bool>> try_resolve(const Fence* fence, const client::TopicCut* topic);
    port::Task<Result<bool>> is_at_cut(Place place, const client::PartitionCut* cut, Offset end);
    void report(const std::vector<std::string>& tables) const;

    Sites& sites_;
    client::Cluster& target_;
    Reader reader_;
    Writer writer_;
    const bool uses_journals_;
    client::RoundCommit cuts_;
    /// The snapshot of each topic whose partitions all end at their cuts.
    std::map<std::string, std::int64_t> times_;
};

port::Task<Result<void>> RollForward::complete_rounds(std::string source_cluster) {
    DLOG_CO_TRY_ASSIGN(const auto names, co_await list_journals(target_, source_cluster));
    for (const std::string& name : names) {
        Journal journal(reader_, writer_, name);
        const Instant deadline = target_.default_deadline();
        Backoff backoff;
        Result<void> opened = co_await journal.open(true);
        while (!opened && is_transient_copy_error(opened.error()) &&
               co_await target_.pause(backoff, deadline)) {
            opened = co_await journal.open(true);
        }
        if (!opened) {
            sites_.say(
                "the last round cannot be completed; run this again, or use --no-snapshots to fail "
                "over the tables as they are");
            co_return opened;
        }
        client::merge_cuts(cuts_, journal.last_round().topics);
        if (journal.lost_tables().empty()) continue;
        sites_.say("warning: the snapshot includes these tables, which the target has deleted: " +
                   joined(journal.lost_tables(), ", "));
    }
    co_return Result<void>();
}

/// Fails only for a missing privilege. Any other error must not stop the failover, which is the
/// remedy for a lost journal.
port::Task<Result<void>> RollForward::add_served_cuts(std::string source_cluster) {
    ServedCuts served(reader_, writer_, source_cluster);
    // The journals have the same cuts or later ones, but are hidden from a user without privileges.
    if (uses_journals_ && (co_await served.is_listed()).value_or(true)) co_return Result<void>();
    auto round = co_await served.load();
    if (round && *round && !uses_journals_) client::merge_cuts(cuts_, std::move((*round)->topics));
    if (round) co_return Result<void>();
    if (round.error().code == protocol::ErrorCode::kTopicAuthorizationFailed)
        co_return unexpected(round.error());
    sites_.say("warning: a transaction that SQL has shown at the target may be aborted: " +
               round.error().text());
    co_return Result<void>();
}

/// Without the served cuts, the promotion would abort a transaction that SQL may have shown. A
/// plain topic has cuts only with --snapshot-topics, which this user cannot find out either.
port::Task<Result<void>> RollForward::check_no_open_transaction(std::string topic, bool is_table) {
    if (!is_table && !uses_journals_) co_return Result<void>();
    DLOG_CO_TRY_ASSIGN(const auto open, co_await client::open_transactions(
                                            target_, topic, target_.default_deadline()));
    if (open.empty()) co_return Result<void>();
    co_return transfer::refused(
        "the failover has stopped: " + topic +
        " has an open transaction, and this user cannot read whether SQL has shown it as "
        "committed\n  run this again as a super user, or after `dlog acl add --allow USER "
        "--operation all --topic '" +
        std::string(kMirrorJournalPrefix) + "*'`" +
        (is_table ? "" : "\n  if the mirror ran without --snapshot-topics, add --no-snapshots"));
}

/// An interrupted failover may have appended markers after the cut. So may a mirror without
/// snapshots, whose markers can also commit a transaction that the cut excludes.
port::Task<Result<bool>> RollForward::is_at_cut(Place place, const client::PartitionCut* cut,
                                                Offset end) {
    const auto keeps_cut = [cut](const auto& batch) {
        const auto marker = record::read_end_marker(batch.bytes);
        return marker && marker->is_commit != excludes(*cut, marker->producer_id.value);
    };
    for (Offset next(cut->end); next < end;) {
        const auto page = co_await reader_.read(place, next, ReadKind::kProbe);
        if (!page && page.error().code == protocol::ErrorCode::kOffsetOutOfRange) co_return false;
        if (!page) co_return unexpected(page.error());
        if (page->batches.empty() || !std::ranges::all_of(page->batches, keeps_cut)) {
            co_return false;
        }
        next = page->next;
    }
    co_return end.value >= cut->end;
}

/// Commits the topic's visible transactions. Returns true if all partitions end at their cuts.
port::Task<Result<bool>> RollForward::try_resolve(const Fence* fence,
                                                  const client::TopicCut* topic) {
    const std::size_t count = topic->partitions.size();
    const Instant deadline = target_.default_deadline();
    DLOG_CO_TRY_ASSIGN(std::vector<Offset> ends, co_await transfer::read_high_watermarks(
                                                     target_, topic->name, count, deadline));
    DLOG_CO_TRY_ASSIGN(const auto all_open,
                       co_await client::open_transactions(target_, topic->name, deadline));
    for (const client::OpenTransaction& open : all_open) {
        const auto index = static_cast<std::size_t>(open.partition);
        if (index >= count) continue;
        const client::PartitionCut& cut = topic->partitions[index];
        const bool is_visible = open.start.value < cut.end && !excludes(cut, open.producer_id);
        if (!is_visible || ends[index].value < cut.end) continue;
        DLOG_CO_TRY(
            co_await append_commit_marker(&target_, open, fence->origin.text(), &ends[index]));
    }
    for (std::size_t i = 0; i < count; ++i) {
        const Place place{topic->name, topic->target_id, static_cast<std::int32_t>(i)};
        DLOG_CO_TRY_ASSIGN(const bool is_exact,
                           co_await is_at_cut(place, &topic->partitions[i], ends[i]));
        if (!is_exact) co_return false;
    }
    co_return true;
}

port::Task<Result<void>> RollForward::resolve(const Fence* fence, const Side* side) {
    const client::TopicCut* const found = client::find_cut(cuts_, side->info->id);
    if (found == nullptr || found->partitions.size() > side->info->partitions.size())
        co_return Result<void>();
    client::TopicCut topic = *found;
    topic.name = fence->topic;
    const auto attempt = [&] { return try_resolve(fence, &topic); };
    DLOG_CO_TRY_ASSIGN(const bool is_at_cuts,
                       co_await client::retry(target_, target_.default_deadline(), attempt));
    if (is_at_cuts) times_[topic.name] = topic.time;
    co_return Result<void>();
}

void RollForward::report(const std::vector<std::string>& tables) const {
    std::map<std::int64_t, std::vector<std::string>, std::greater<>> by_time;
    for (const auto& [name, time] : times_) by_time[time].push_back(name);
    for (const auto& [time, names] : by_time) {
        const std::string when = utc_text(timestamp_of(HybridTime(time)));
        sites_.say(time == by_time.begin()->first
                       ? "the tables are at the source's snapshot of " + when
                       : "warning: these tables are at the earlier snapshot of " + when +
                             ", and may disagree with the others: " + joined(names, ", "));
    }
    std::vector<std::string> others = tables;
    std::erase_if(others, [this](const std::string& name) { return times_.contains(name); });
    if (others.empty()) return;
    sites_.say(
        "warning: these tables are not at a snapshot of the source: " + joined(others, ", ") +
        "\n  they may hold part of a transaction; advance their sequences with setval");
}

port::Task<Result<NewNames>> RollForward::run(
    const std::vector<transfer::TopicDefinition>* topics) {
    DLOG_CO_TRY_ASSIGN(SiteTopics site, co_await list_target(target_, Selection()));
    const std::set<std::string> all_tables = tables_among(*topics);
    std::vector<std::string> tables;
    std::vector<Fence> fences;
    std::set<std::string> source_clusters;
    for (const transfer::TopicDefinition& topic : *topics) {
        std::optional<client::MirrorOrigin> origin = site.topics[topic.name].origin();
        // In the other stages, the topic holds this cluster's own records.
        if (!origin || origin->stage != client::MirrorOrigin::Stage::kFollows) continue;
        origin->is_being_promoted = true;
        source_clusters.insert(origin->cluster);
        fences.push_back({topic.name, *std::move(origin)});
        if (all_tables.contains(topic.name)) tables.push_back(topic.name);
    }
    DLOG_CO_TRY(co_await fence_mirrors(target_, fences));
    for (const std::string& cluster : source_clusters) {
        if (uses_journals_) DLOG_CO_TRY(co_await complete_rounds(cluster));
        if (!site.has_catalog || co_await add_served_cuts(cluster)) continue;
        for (const Fence& fence : fences) {
            if (fence.origin.cluster != cluster) continue;
            DLOG_CO_TRY(
                co_await check_no_open_transaction(fence.topic, all_tables.contains(fence.topic)));
        }
    }
    if (site.has_catalog && uses_journals_) {
        DLOG_CO_TRY_ASSIGN(const SiteTopics later, co_await list_site(target_, Selection()));
        if (NewNames names = names_after_ddl(*topics, site, later, source_clusters))
            co_return names;
    }
    std::vector<port::Task<Result<void>>> tasks;
    for (const Fence& fence : fences) {
        tasks.push_back(resolve(&fence, &site.topics[fence.topic]));
    }
    DLOG_CO_TRY(co_await try_together(target_.ports().spawn, std::move(tasks)));
    if (uses_journals_) report(tables);
    co_return NewNames();
}

/// A table in its first copy is in no journal yet, but needs the served cuts.
port::Task<Result<bool>> are_served_cuts_unused(Reader* reader, Writer* writer,
                                                std::string source_cluster) {
    ServedCuts served(*reader, *writer, source_cluster);
    DLOG_CO_TRY_ASSIGN(const bool is_listed, co_await served.is_listed());
    if (!is_listed) co_return false;
    const auto round = co_await served.load();
    if (!round) co_return unexpected(round.error());
    if (!*round) co_return false;
    DLOG_CO_TRY_ASSIGN(const SiteTopics site, co_await list_site(reader->cluster(), Selection()));
    co_return std::ranges::none_of(site.topics, [&](const auto& named) {
        const std::optional<client::MirrorOrigin> origin = named.second.origin();
        return origin && origin->stage == client::MirrorOrigin::Stage::kFollows &&
               client::find_cut(**round, named.second.info->id) != nullptr;
    });
}

port::Task<Result<void>> delete_if_unused(Reader* reader, Writer* writer,
                                          std::string source_cluster) {
    client::Cluster& target = reader->cluster();
    DLOG_CO_TRY_ASSIGN(const auto names, co_await list_journals(target, source_cluster));
    std::vector<std::string> unused;
    for (const std::string& name : names) {
        Journal journal(*reader, *writer, name);
        DLOG_CO_TRY(co_await journal.load());
        if (journal.last_round().topics.empty()) unused.push_back(name);
    }
    if (unused.size() == names.size()) {
        DLOG_CO_TRY_ASSIGN(const bool is_unused,
                           co_await are_served_cuts_unused(reader, writer, source_cluster));
        if (is_unused) unused.push_back(client::served_cuts_topic(source_cluster));
    }
    if (unused.empty()) co_return Result<void>();
    DLOG_CO_TRY_ASSIGN(
        const auto outcomes,
        co_await client::delete_topics(target, std::move(unused), target.default_deadline()));
    for (const client::TopicOutcome& one : outcomes) DLOG_CO_TRY(Result<void>(one.result));
    co_return Result<void>();
}

}  // namespace

port::Task<Result<NewNames>> roll_forward(Sites& sites,
                                          std::vector<transfer::TopicDefinition> topics,
                                          bool uses_journals) {
    RollForward work(sites, uses_journals);
    auto outcome = at_target(co_await work.run(&topics));
    co_await work.close();
    // The reader or the writer may have resumed this coroutine, and has to return first.
    co_await port::yield(sites.ports().spawn);
    co_return outcome;
}

port::Task<Result<void>> delete_unused_journals(client::Cluster& target,
                                                std::string source_cluster) {
    Reader reader(target);
    Writer writer(target);
    auto outcome = co_await delete_if_unused(&reader, &writer, std::move(source_cluster));
    co_await reader.close();
    co_await writer.close();
    co_await port::yield(target.ports().spawn);
    co_return outcome;
}

}  // namespace dlog::mirror
