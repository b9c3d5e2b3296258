#include "mirror/failover.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <utility>

#include "base/hybrid_conversions.h"
#include "base/joined.h"
#include "base/result.h"
#include "client/admin/admin.h"
#include "client/admin/groups.h"
#include "client/admin/transaction_admin.h"
#include "client/copies.h"
#include "mirror/comparison.h"
#include "mirror/fence.h"
#include "mirror/journal.h"
#include "mirror/roll_forward.h"
#include "mirror/user_sync.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "schema/pipeline.h"
#include "schema/pipeline_copy.h"
#include "transfer/copied_settings.h"
#include "transfer/pipeline_copies.h"
#include "transfer/requests.h"
#include "transfer/results.h"

namespace dlog::mirror {

using transfer::refused;

namespace {

constexpr std::size_t kProblemsShown = 10;

/// The end offsets of all partitions, by topic.
using Ends = std::map<std::string, std::vector<Offset>>;

port::Task<Result<void>> read_ends(client::Cluster* cluster, std::string topic,
                                   std::vector<Offset>* ends) {
    cluster->forget_topic(topic);
    DLOG_CO_TRY_ASSIGN(const auto info,
                       co_await cluster->shape_of(topic, cluster->default_deadline()));
    DLOG_CO_TRY_ASSIGN(
        *ends, co_await transfer::read_high_watermarks(*cluster, topic, info->partitions.size(),
                                                       cluster->default_deadline()));
    co_return Result<void>();
}

port::Task<Result<void>> promote(Sites* sites, std::string topic) {
    client::Cluster& target = sites->target;
    DLOG_CO_TRY_ASSIGN(
        const transfer::Promoted promoted,
        at_target(co_await transfer::promote(target, std::move(topic), target.default_deadline())));
    for (const std::string& note : promoted.notes) sites->say(note);
    co_return Result<void>();
}

/// Probes the view's leader with an empty append, since the leader checks privileges before
/// anything else.
port::Task<Result<void>> check_right_to_view(client::Cluster* target, std::string view) {
    std::vector<client::CopyAppend> questions;
    questions.push_back({.topic = view, .partition = 0});
    const auto answers =
        co_await client::append_copies(*target, std::move(questions), target->default_deadline());
    const auto& answer = answers.front();
    if (answer || answer.error().code != protocol::ErrorCode::kTopicAuthorizationFailed) {
        co_return Result<void>();
    }
    co_return refused(
        "nothing was failed over: " + view +
        " is a live view, and only a super user may fail it over\n  authenticate as one, or use "
        "--to unix:DATA_DIR/dlog.sock on a target node; --exclude skips it");
}

/// Returns the definitions in the order of promotion, if the caller may promote all of them.
port::Task<Result<std::vector<transfer::TopicDefinition>>> read_promoted_topics(
    client::Cluster* target, std::vector<std::string> topics) {
    DLOG_CO_TRY_ASSIGN(auto definitions, at_target(co_await transfer::read_definitions(
                                             *target, topics, target->default_deadline())));
    if (definitions.size() != topics.size()) {
        co_return refused(
            "a mirror topic was deleted or renamed during the failover; run this again");
    }
    transfer::sort_by_dependence(definitions);
    for (const transfer::TopicDefinition& definition : definitions) {
        if (definition.is_live())
            DLOG_CO_TRY(co_await check_right_to_view(target, definition.name));
    }
    co_return definitions;
}

std::vector<std::string> names_of(const std::vector<TopicPair>& pairs) {
    std::vector<std::string> names;
    for (const TopicPair& pair : pairs) names.push_back(pair.name);
    return names;
}

std::vector<std::string> topics_that_differ(const Ends& one, const Ends& other) {
    std::vector<std::string> names;
    for (const auto& [name, ends] : one) {
        const auto found = other.find(name);
        if (found == other.end() || found->second != ends) names.push_back(name);
    }
    return names;
}

std::unexpected<Error> reject_for(std::string reason, std::vector<std::string> problems) {
    const std::size_t more = problems.size() - std::min(problems.size(), kProblemsShown);
    problems.resize(problems.size() - more);
    if (more > 0) problems.push_back("and " + std::to_string(more) + " more");
    return refused(std::move(reason) + ":\n  " + joined(problems, "\n  "));
}

class Failover {
  public:
    Failover(Sites& sites, MirrorConfig config)
        : sites_(sites), config_(std::move(config)), source_(sites.source), target_(sites.target) {
        config_.is_once = true;
    }

    port::Task<Result<FailedOver>> run(Duration quiet);
    port::Task<void> close() {
        co_await source_.close();
        co_await target_.close();
    }

  private:
    port::Task<Result<void>> choose_topics();
    port::Task<Result<bool>> has_all_records(const TopicPair* pair);
    port::Task<Result<Ends>> catch_up();
    port::Task<Result<Ends>> source_ends();
    port::Task<Result<void>> hand_over(Duration quiet);
    port::Task<void> tell_of_members();
    [[nodiscard]] std::vector<Fence> fences(client::MirrorOrigin::Stage stage) const;
    [[nodiscard]] bool is_fenced(const TopicPair& pair) const;

    Sites& sites_;
    MirrorConfig config_;
    /// Stays set when a retry skips the users that the earlier run has copied.
    const bool includes_users_ = config_.copies_users;
    Reader source_;
    Reader target_;
    bool can_fence_ = false;
    bool has_fenced_ = false;
    ClusterIds clusters_;
    std::vector<TopicPair> pairs_;
    /// Topics that an earlier run has already drained, or that are skipped.
    std::set<std::string> not_copied_;
};

bool Failover::is_fenced(const TopicPair& pair) const {
    const auto origin = pair.source.origin();
    return origin && origin->cluster == clusters_.target;
}

std::vector<Fence> Failover::fences(client::MirrorOrigin::Stage stage) const {
    std::vector<Fence> all;
    for (const TopicPair& pair : pairs_) {
        all.push_back(
            {pair.name, client::MirrorOrigin::of(clusters_.target, pair.target.info->id, stage)});
    }
    return all;
}

port::Task<Result<bool>> Failover::has_all_records(const TopicPair* pair) {
    if (pair->source.partition_count() > pair->target.partition_count()) co_return false;
    const Evidence evidence = is_fenced(*pair) ? Evidence::kNoDifference : Evidence::kProof;
    for (std::int32_t i = 0; i < pair->source.partition_count(); ++i) {
        DLOG_CO_TRY_ASSIGN(LogView from,
                           at_source(co_await view_of(source_, pair->source.place(i))));
        DLOG_CO_TRY_ASSIGN(LogView to, at_target(co_await view_of(target_, pair->target.place(i))));
        DLOG_CO_TRY_ASSIGN(const Comparison comparison, co_await compare(from, to, evidence));
        if (!comparison.is_prefix) co_return false;
    }
    co_return true;
}

/// Fills `pairs_`. Fails if a topic cannot fail over without data loss.
port::Task<Result<void>> Failover::choose_topics() {
    DLOG_CO_TRY_ASSIGN(Survey found,
                       co_await survey(sites_, config_.topics, config_.uses_snapshots));
    clusters_ = found.clusters;
    pairs_.clear();
    std::vector<std::string> problems = std::move(found.problems);
    for (TopicPair& pair : found.topics) {
        const Relation relation = pair.relation;
        if (relation == Relation::kDeleted || relation == Relation::kReversed) {
            if (not_copied_.insert(pair.name).second && relation == Relation::kDeleted) {
                sites_.say(pair.name + " stays a mirror topic: the source no longer has it");
            }
            continue;
        }
        // An Apache Kafka source is never marked read-only, so it cannot show whether an earlier
        // run already promoted the mirror topic.
        const bool may_be_promoted =
            can_fence_ ? relation == Relation::kTakingOver && is_fenced(pair)
                       : relation == Relation::kTakingOver || relation == Relation::kBothLead;
        if (may_be_promoted) {
            DLOG_CO_TRY_ASSIGN(const bool has_all, co_await has_all_records(&pair));
            if (!has_all)
                problems.push_back(pair.name + ": the topic has diverged between the clusters");
            not_copied_.insert(pair.name);
            // That run has paused the copying of users.
            if (std::exchange(config_.copies_users, false)) {
                config_.trusts_view_owners = true;
                sites_.say("users are not copied, because " + pair.name + " is already promoted");
            }
        } else if (relation != Relation::kCopied && relation != Relation::kNew) {
            problems.push_back(pair.name + ": " + std::string(problem_of(relation)));
        } else if (!pair.source.mirror_source.empty() && !is_fenced(pair) &&
                   !transfer::is_federated(pair.source.mirror_source)) {
            problems.push_back(pair.name + ": the source topic is itself a copy of " +
                               pair.source.mirror_source);
        }
        has_fenced_ = has_fenced_ || is_fenced(pair);
        pairs_.push_back(std::move(pair));
    }
    if (!problems.empty()) co_return reject_for("some topics cannot fail over", problems);
    co_return Result<void>();
}

/// Runs a mirror until it has caught up, and returns the end offsets of the mirror topics.
port::Task<Result<Ends>> Failover::catch_up() {
    Mirror mirror(sites_, config_);
    co_await mirror.run();
    Status status = mirror.status();
    std::erase_if(status.topics,
                  [&](const TopicStatus& topic) { return not_copied_.contains(topic.name); });
    if (auto problems = status.all_problems(); !problems.empty()) {
        co_return reject_for("the mirror topics cannot catch up", std::move(problems));
    }
    Ends ends;
    for (const TopicStatus& topic : status.topics) {
        for (const PartitionStatus& one : topic.partitions)
            ends[topic.name].push_back(one.copy_end);
    }
    co_return ends;
}

port::Task<Result<Ends>> Failover::source_ends() {
    Ends ends;
    std::vector<port::Task<Result<void>>> tasks;
    for (const TopicPair& pair : pairs_) {
        if (not_copied_.contains(pair.name)) continue;
        tasks.push_back(read_ends(&sites_.source, pair.name, &ends[pair.name]));
    }
    DLOG_CO_TRY(at_source(co_await try_together(sites_.ports().spawn, std::move(tasks))));
    co_return ends;
}

/// Warns about consumers that remain on the source cluster, because their offset commits are no
/// longer copied.
port::Task<void> Failover::tell_of_members() {
    client::Cluster& source = sites_.source;
    const auto groups = co_await client::list_groups(source, {}, source.default_deadline());
    if (!groups) co_return;
    for (const client::GroupSummary& group : *groups) {
        if (group.state == "Empty" || !config_.groups.has(group.id)) continue;
        const auto described =
            co_await client::describe_group(source, group.id, source.default_deadline());
        const auto reads_one = [&](const client::MemberDescription& member) {
            return std::ranges::any_of(
                pairs_, [&](const TopicPair& pair) { return member.assigned.contains(pair.name); });
        };
        if (!described || std::ranges::none_of(described->members, reads_one)) continue;
        sites_.say("the group " + group.id +
                   " still has members at the source; their further commits are not copied, so the "
                   "target will redeliver those records");
    }
}

port::Task<Result<void>> Failover::hand_over(Duration quiet) {
    if (can_fence_) {
        has_fenced_ = true;
        DLOG_CO_TRY(at_source(
            co_await fence_topics(sites_.source, fences(client::MirrorOrigin::Stage::kFailover))));
    }
    DLOG_CO_TRY_ASSIGN(const Ends ends, co_await source_ends());
    if (!can_fence_) co_await port::sleep_for(sites_.ports().clock, quiet);
    DLOG_CO_TRY_ASSIGN(const Ends copied, co_await catch_up());
    DLOG_CO_TRY_ASSIGN(const Ends later, co_await source_ends());
    if (auto grown = topics_that_differ(ends, later); !grown.empty()) {
        co_return reject_for(
            "stop the producers at the source, and run this again; these topics still grow",
            std::move(grown));
    }
    if (auto short_ones = topics_that_differ(ends, copied); !short_ones.empty()) {
        co_return reject_for(
            "transactions are open at the source; wait for them or see `dlog txn find-hanging`, "
            "and run this again; affected topics",
            std::move(short_ones));
    }
    // The fenced topics are copied in full, so they are aligned even without snapshots.
    const Timestamp now = sites_.ports().clock.wall_now();
    std::vector<CopyAtRisk> drained;
    for (const TopicPair& pair : pairs_) drained.push_back({.topic = pair.name, .snapshot = now});
    DLOG_CO_TRY(co_await mark_unaligned_pipelines(sites_, std::move(drained)));
    DLOG_CO_TRY(co_await promote_all(sites_, names_of(pairs_), false));
    DLOG_CO_TRY_ASSIGN(const Ends last, co_await source_ends());
    if (auto grown = topics_that_differ(ends, last); !grown.empty()) {
        co_return reject_for(
            "the target is now primary, but lacks records that the source accepted at the last "
            "moment; affected topics",
            std::move(grown));
    }
    if (!can_fence_) co_return Result<void>();
    // After an error, a mirror with --users reports that it is paused.
    if (includes_users_)
        (void)co_await set_user_sync_paused(sites_.source, clusters_.target, false);
    co_return at_source(
        co_await set_origins(sites_.source, fences(client::MirrorOrigin::Stage::kFollows)));
}

port::Task<Result<FailedOver>> Failover::run(Duration quiet) {
    DLOG_CO_TRY_ASSIGN(can_fence_, at_source(co_await takes_copies(sites_.source)));
    // Do most of the copying, and every check that can fail, before fencing the producers.
    Result<void> done = co_await choose_topics();
    if (done) {
        if (const auto ends = co_await catch_up(); !ends) done = unexpected(ends.error());
    }
    if (done) done = co_await choose_topics();
    if (done) {
        // Skip topics that were just created at the source and have no mirror topic yet.
        std::erase_if(pairs_, [&](const TopicPair& pair) {
            if (pair.relation == Relation::kNew)
                sites_.say(pair.name + " is new, and is not failed over");
            return pair.relation == Relation::kNew;
        });
        if (!pairs_.empty()) done = co_await hand_over(quiet);
    }
    if (!done && has_fenced_) {
        sites_.say(
            "the source's topics may be fenced; run this again, or see "
            "docs/guides/cluster/disaster-recovery.md");
    }
    DLOG_CO_TRY(std::move(done));
    co_await tell_of_members();
    co_return FailedOver{.topics = names_of(pairs_), .is_source_fenced = can_fence_};
}

port::Task<Result<CopyAtRisk>> inspect_copy(Reader* reader, const Side* side) {
    client::Cluster& cluster = reader->cluster();
    CopyAtRisk copy{.topic = side->info->name};
    DLOG_CO_TRY(co_await read_ends(&cluster, copy.topic, &copy.ends));
    DLOG_CO_TRY_ASSIGN(const auto open, co_await client::open_transactions(
                                            cluster, copy.topic, cluster.default_deadline()));
    copy.open_transactions = std::ssize(open);
    std::vector<Reader::ReadPtr> reads;
    std::int32_t partition = 0;
    for (const Offset end : copy.ends) {
        const Place place = side->place(partition++);
        if (end > Offset{0}) reads.push_back(reader->begin(place, end - 1, ReadKind::kProbe));
    }
    for (const Reader::ReadPtr& read : reads) {
        // Retention may have deleted the last record.
        const auto page = co_await read->page.get();
        if (!page || page->batches.empty()) continue;
        copy.newest = std::max(copy.newest, page->batches.back().header.max_timestamp);
    }
    co_return copy;
}

/// Adds the committed round, which the failover will complete.
void add_snapshot(CopyAtRisk& copy, const Side& side, const client::RoundCommit& cuts) {
    const client::TopicCut* const topic = client::find_cut(cuts, side.info->id);
    if (topic == nullptr || topic->partitions.size() > copy.ends.size()) return;
    bool is_beyond = false;
    for (std::size_t i = 0; i < topic->partitions.size(); ++i) {
        const Offset end(topic->partitions[i].end);
        is_beyond = is_beyond || copy.ends[i] > end;
        copy.ends[i] = std::max(copy.ends[i], end);
    }
    // An interrupted failover has appended markers.
    if (is_beyond && !side.origin()->is_being_promoted) return;
    copy.snapshot = timestamp_of(HybridTime(topic->time));
}

port::Task<Result<std::vector<CopyAtRisk>>> inspect_copies(Reader* reader, Writer* writer,
                                                           const SiteTopics* site,
                                                           bool uses_snapshots) {
    client::Cluster& target = reader->cluster();
    std::vector<CopyAtRisk> copies;
    for (const auto& [name, side] : site->topics) {
        DLOG_CO_TRY_ASSIGN(CopyAtRisk copy, co_await inspect_copy(reader, &side));
        copies.push_back(std::move(copy));
    }
    if (copies.empty() || !uses_snapshots) co_return copies;
    const std::string source = site->topics.begin()->second.origin()->cluster;
    const auto read = [&] { return read_committed_cuts(*reader, *writer, source); };
    auto cuts = co_await client::retry(target, target.default_deadline(), read);
    if (!cuts) cuts.error().detail += "; --no-snapshots fails over the tables as they are";
    if (!cuts) co_return unexpected(std::move(cuts).error());
    for (CopyAtRisk& copy : copies) add_snapshot(copy, site->topics.at(copy.topic), *cuts);
    co_return copies;
}

}  // namespace

port::Task<Result<FailedOver>> take_over(Sites& sites, MirrorConfig config, Duration quiet) {
    Failover failover(sites, std::move(config));
    auto taken = co_await failover.run(quiet);
    co_await failover.close();
    co_return taken;
}

port::Task<Result<std::vector<CopyAtRisk>>> copies_at_risk(client::Cluster& target,
                                                           Selection selection, bool uses_snapshots,
                                                           std::string source) {
    DLOG_CO_TRY_ASSIGN(SiteTopics site, co_await list_site(target, selection));
    std::erase_if(site.topics, [&](const auto& named) {
        const std::optional<client::MirrorOrigin> origin = named.second.origin();
        return !origin ||
               (!source.empty() && (origin->cluster != source ||
                                    origin->stage != client::MirrorOrigin::Stage::kFollows));
    });
    std::map<std::string, std::string> examples;
    for (const auto& [name, side] : site.topics) {
        examples.try_emplace(side.origin()->cluster, name + " of " + side.origin()->cluster);
    }
    if (examples.size() > 1) {
        co_return refused(
            "the mirror topics come from several clusters; use --topics to select those of one: " +
            joined(examples, ", ", [](const auto& one) { return one.second; }));
    }
    Reader reader(target);
    Writer writer(target);
    auto copies = co_await inspect_copies(&reader, &writer, &site, uses_snapshots);
    co_await reader.close();
    co_await writer.close();
    // The reader or the writer may have resumed this coroutine, and has to return first.
    co_await port::yield(target.ports().spawn);
    co_return copies;
}

port::Task<Result<void>> mark_unaligned_pipelines(Sites& sites, std::vector<CopyAtRisk> copies) {
    client::Cluster& target = sites.target;
    std::vector<std::string> names;
    transfer::CopySnapshots snapshots;
    for (const CopyAtRisk& copy : copies) {
        if (schema::is_pipeline_name(copy.topic)) names.push_back(copy.topic);
        if (copy.snapshot != kNoTimestamp) snapshots[copy.topic] = copy.snapshot;
    }
    if (names.empty()) co_return Result<void>();
    DLOG_CO_TRY_ASSIGN(const auto pipelines, at_target(co_await transfer::read_definitions(
                                                 target, names, target.default_deadline())));
    const std::vector<client::SettingChange> mark(
        1, {std::string(schema::kPipelineEnabledSetting), std::string(schema::kUnalignedPipeline)});
    for (const std::string& name : transfer::unaligned_pipelines(pipelines, snapshots)) {
        const client::ConfigTarget topic{.name = name};
        DLOG_CO_TRY(at_target(co_await client::alter_settings(target, topic, mark, false,
                                                              target.default_deadline())));
        sites.say(transfer::unaligned_note(name));
    }
    co_return Result<void>();
}

port::Task<Result<std::vector<std::string>>> promote_all(Sites& sites,
                                                         std::vector<std::string> topics,
                                                         bool rolls_forward) {
    client::Cluster& target = sites.target;
    std::vector<transfer::TopicDefinition> definitions;
    for (;;) {
        DLOG_CO_TRY_ASSIGN(definitions, co_await read_promoted_topics(&target, topics));
        DLOG_CO_TRY_ASSIGN(auto new_names,
                           co_await roll_forward(sites, definitions, rolls_forward));
        if (!new_names) break;
        topics = *std::move(new_names);
    }
    DLOG_CO_TRY_ASSIGN(SiteTopics site, at_target(co_await list_site(target, Selection())));
    std::set<std::string> sources;
    for (const std::string& name : topics) {
        if (const auto origin = site.topics[name].origin()) sources.insert(origin->cluster);
    }
    for (const std::string& source : sources) {
        const auto paused = co_await set_user_sync_paused(target, source, true);
        if (!paused)
            sites.say("stop any mirror with --users, which may overwrite the target's users: " +
                      paused.error().text());
    }
    std::vector<port::Task<Result<void>>> tasks;
    for (const transfer::TopicDefinition& definition : definitions) {
        if (!definition.is_live()) tasks.push_back(promote(&sites, definition.name));
    }
    DLOG_CO_TRY(co_await try_together(sites.ports().spawn, std::move(tasks)));
    for (const transfer::TopicDefinition& definition : definitions) {
        if (definition.is_live()) DLOG_CO_TRY(co_await promote(&sites, definition.name));
    }
    for (const std::string& source : sources) {
        const auto deleted = co_await delete_unused_journals(target, source);
        if (!deleted) sites.say("an unused journal was not deleted: " + deleted.error().text());
    }
    co_return topics;
}

}  // namespace dlog::mirror
