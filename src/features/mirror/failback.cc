#include "mirror/failback.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <utility>

#include "base/result.h"
#include "client/admin/descriptions.h"
#include "client/consumer/read_committed.h"
#include "client/copies.h"
#include "client/outcome.h"
#include "client/partition_text.h"
#include "mirror/comparison.h"
#include "mirror/fence.h"
#include "mirror/user_sync.h"
#include "protocol/messages/delete_topics.h"
#include "transfer/keyrings.h"
#include "transfer/topics.h"

namespace dlog::mirror {

using protocol::ErrorCode;

namespace {

constexpr std::size_t kTopicNameBytesMax = 249;
constexpr std::size_t kIdCharacters = 6;

/// The divergent suffix of a target log: the part that the source lacks.
struct Branch {
    LogView log;
    OwnRecords own;
    /// Transactions that began before `own.agreed` and that the source aborted after it. The target
    /// may have committed them.
    std::map<ProducerId, Offset> torn = {};

    [[nodiscard]] Offset first() const {
        Offset first = own.agreed;
        for (const auto& [producer, begin] : torn) first = std::min(first, begin);
        return std::max(first, log.range.start);
    }
    [[nodiscard]] bool has(const record::BatchHeader& batch) const {
        const auto found = torn.find(batch.producer_id);
        return batch.next_offset() > own.agreed ||
               (found != torn.end() && batch.base_offset >= found->second);
    }
};

port::Task<Result<void>> count_records(Branch* branch) {
    const Place& place = branch->log.place;
    for (Offset next = branch->first(); next < branch->log.range.end;) {
        DLOG_CO_TRY_ASSIGN(const Page page, at_target(co_await read_on(&branch->log, next)));
        client::AbortedTransactions aborted;
        for (const auto& [producer, first] : page.aborted) aborted.add(producer, first);
        for (const auto& batch : page.batches) {
            const auto skips = aborted.must_skip(batch.header, batch.bytes);
            if (!skips) {
                co_return unexpected(
                    client::unreadable(place.topic, place.partition, skips.error()));
            }
            if (!*skips && branch->has(batch.header))
                branch->own.count += batch.header.record_count;
        }
        next = page.next;
    }
    co_return Result<void>();
}

/// Including the topic id keeps the name stable across runs, but distinct for a recreated topic.
std::string saved_name_of(const Side& side) {
    const std::string ending =
        ".saved-" + client::topic_id_text(side.info->id).substr(0, kIdCharacters);
    return side.info->name.substr(0, kTopicNameBytesMax - ending.size()) + ending;
}

/// Retries briefly, because a node may not have the new topic's metadata yet.
port::Task<Result<client::CopyRange>> append_to_new(client::Cluster* cluster,
                                                    client::CopyAppend append) {
    const Instant deadline = cluster->default_deadline();
    for (;;) {
        auto range = co_await client::append_copy(*cluster, append, deadline);
        if (range || range.error().code != ErrorCode::kPolicyViolation) co_return range;
        if (!co_await cluster->wait(milliseconds(50), deadline)) co_return range;
    }
}

/// The saved records keep their offsets, so an interrupted run resumes where it stopped.
port::Task<Result<void>> save_branch(const Branch* branch, client::CopyAppend append) {
    client::Cluster* const cluster = &branch->log.reader->cluster();
    DLOG_CO_TRY_ASSIGN(client::CopyRange saved, co_await append_to_new(cluster, append));
    while (saved.end < branch->log.range.end) {
        DLOG_CO_TRY_ASSIGN(
            const Page page,
            at_target(co_await read_on(&branch->log, std::max(saved.end, branch->first()))));
        std::vector<std::uint8_t> bytes;
        for (const auto& batch : page.batches) {
            if (branch->has(batch.header))
                bytes.insert(bytes.end(), batch.bytes.begin(), batch.bytes.end());
        }
        append.from = saved.end;
        append.to = page.next;
        append.start = saved.end == Offset{0} ? branch->first() : kNoOffset;
        append.batches = bytes.empty() ? Buffer() : Buffer::copy_of(bytes);
        DLOG_CO_TRY_ASSIGN(saved, co_await append_to_new(cluster, append));
    }
    co_return Result<void>();
}

/// Deletes by topic id, so that a retry never deletes the new mirror topic.
port::Task<Result<void>> delete_topic(client::Cluster* cluster, client::TopicInfoPtr topic) {
    const Instant deadline = cluster->default_deadline();
    protocol::DeleteTopicsRequest request;
    request.timeout_ms = client::wire_ms(cluster->config().request_timeout);
    request.topics.push_back({.name = std::nullopt, .topic_id = topic->id});
    DLOG_CO_TRY_ASSIGN(const auto answer, co_await cluster->call_any(std::move(request), deadline));
    cluster->forget_topic(topic->name);
    for (const auto& one : answer->responses) {
        if (one.error_code == ErrorCode::kUnknownTopicId) continue;
        DLOG_CO_TRY(client::outcome(one.error_code, one.error_message, "topic " + topic->name));
    }
    co_return Result<void>();
}

port::Task<Result<transfer::TopicDefinition>> definition_of(client::Cluster* cluster,
                                                            const Side* side) {
    DLOG_CO_TRY_ASSIGN(
        auto all, co_await transfer::read_definitions(*cluster, std::vector(1, side->info->name),
                                                      cluster->default_deadline()));
    if (all.size() == 1 && all.front().id == side->info->id) co_return std::move(all.front());
    co_return unexpected(client::broker_error(ErrorCode::kUnknownTopicId, side->info->name));
}

class Rejoin {
  public:
    explicit Rejoin(Sites& sites) : sites_(sites), source_(sites.source), target_(sites.target) {}

    port::Task<Result<Rejoined>> run(const Selection* selection, bool saves, bool copies_users);
    port::Task<void> close() {
        co_await source_.close();
        co_await target_.close();
    }

  private:
    port::Task<Result<std::optional<Branch>>> branch_of(const TopicPair* pair,
                                                        std::int32_t partition);
    port::Task<Result<std::vector<Branch>>> branches_of(const TopicPair* pair);
    port::Task<Result<void>> convert(const TopicPair* pair);
    port::Task<Result<std::string>> save(const TopicPair* pair,
                                         const std::vector<Branch>* branches);

    Sites& sites_;
    Reader source_;
    Reader target_;
    std::string source_cluster_;
};

DivergedTopic summary_of(const TopicPair& pair, const std::vector<Branch>& branches) {
    DivergedTopic topic{.name = pair.name};
    for (const Branch& branch : branches) topic.partitions.push_back(branch.own);
    return topic;
}

/// Returns the divergent suffix, or nothing if the partition can be mirrored as it is.
port::Task<Result<std::optional<Branch>>> Rejoin::branch_of(const TopicPair* pair,
                                                            std::int32_t partition) {
    DLOG_CO_TRY_ASSIGN(const LogView old,
                       at_target(co_await view_of(target_, pair->target.place(partition))));
    Branch branch{.log = old, .own = {.partition = partition, .agreed = old.range.start}};
    if (partition < pair->source.partition_count()) {
        DLOG_CO_TRY_ASSIGN(const LogView now,
                           at_source(co_await view_of(source_, pair->source.place(partition))));
        const bool is_copy = pair->relation == Relation::kCopied;
        DLOG_CO_TRY_ASSIGN(
            Comparison comparison,
            co_await compare(old, now, is_copy ? Evidence::kNoDifference : Evidence::kProof));
        // An empty target log proves no match, and mirroring from its end offset would skip the
        // source's first records.
        const bool would_skip =
            !is_copy && old.range.start == old.range.end && now.range.start < old.range.end;
        if (comparison.is_prefix && !would_skip) co_return std::nullopt;
        if (is_copy) {
            DLOG_CO_TRY_ASSIGN(comparison, co_await compare(old, now, Evidence::kProof));
        }
        const Offset agreed = comparison.agreed;
        branch.own.agreed = agreed;
        branch.own.is_certain = comparison.difference == agreed || agreed == now.range.end;
        if (agreed >= now.range.start && agreed < now.range.end) {
            DLOG_CO_TRY_ASSIGN(const Page page, at_source(co_await source_.read(now.place, agreed,
                                                                                ReadKind::kBulk)));
            for (const auto& [producer, first] : page.aborted) {
                if (first < agreed) branch.torn.emplace(producer, first);
            }
        }
    }
    DLOG_CO_TRY(co_await count_records(&branch));
    co_return branch;
}

port::Task<Result<std::vector<Branch>>> Rejoin::branches_of(const TopicPair* pair) {
    std::vector<Branch> branches;
    for (std::int32_t partition = 0; partition < pair->target.partition_count(); ++partition) {
        DLOG_CO_TRY_ASSIGN(auto branch, co_await branch_of(pair, partition));
        if (branch) branches.push_back(*std::move(branch));
    }
    co_return branches;
}

port::Task<Result<void>> Rejoin::convert(const TopicPair* pair) {
    DLOG_CO_TRY_ASSIGN(auto definition,
                       at_source(co_await definition_of(&sites_.source, &pair->source)));
    const std::string mirror_source =
        client::MirrorOrigin::of(source_cluster_, definition.id).text();
    DLOG_CO_TRY_ASSIGN(const transfer::CreatedCopy created,
                       at_target(co_await transfer::create_copy(
                           sites_.target, std::move(definition), mirror_source,
                           sites_.target.default_deadline(), {.converts_existing = true})));
    for (const std::string& note : created.notes) sites_.say(note);
    co_return Result<void>();
}

/// Returns the name of the topic with the saved records, or an empty one if there are none.
port::Task<Result<std::string>> Rejoin::save(const TopicPair* pair,
                                             const std::vector<Branch>* branches) {
    const auto has_records = [](const Branch& branch) { return branch.own.count > 0; };
    if (std::ranges::none_of(*branches, has_records)) co_return std::string();
    client::Cluster& site = sites_.target;
    DLOG_CO_TRY_ASSIGN(auto definition, co_await definition_of(&site, &pair->target));
    const std::string name = saved_name_of(pair->target);
    const std::string mirror_source = std::string(client::kSavedPrefix) + pair->name;
    definition.name = name;
    definition.inherited.clear();
    std::erase_if(definition.settings, [](const auto& setting) {
        return setting.first != "encryption" && setting.first != "mirror.origin";
    });
    definition.settings.insert(
        {{"cleanup.policy", "delete"}, {"retention.bytes", "-1"}, {"retention.ms", "-1"}});
    DLOG_CO_TRY(
        co_await transfer::create_copy(site, definition, mirror_source, site.default_deadline()));
    if (definition.is_encrypted()) {
        DLOG_CO_TRY_ASSIGN(const auto keyring, co_await transfer::export_keyring(
                                                   site, pair->name, "", site.default_deadline()));
        DLOG_CO_TRY(co_await transfer::import_keyring(site, name, mirror_source, keyring.bytes,
                                                      site.default_deadline()));
    }
    for (const Branch& branch : *branches) {
        if (!has_records(branch)) continue;
        DLOG_CO_TRY(co_await save_branch(
            &branch, {.topic = name, .partition = branch.own.partition, .source = mirror_source}));
    }
    co_return name;
}

port::Task<Result<Rejoined>> Rejoin::run(const Selection* selection, bool saves,
                                         bool copies_users) {
    DLOG_CO_TRY_ASSIGN(Survey found, co_await survey(sites_, *selection, /*follows_ddl=*/false));
    source_cluster_ = found.clusters.source;
    // This first pass is read-only, so running the command with the clusters swapped fences no
    // producer.
    Rejoined outcome;
    std::vector<TopicPair> pairs;
    std::vector<Fence> fences;
    bool is_target_primary = false;
    for (TopicPair& pair : found.topics) {
        // Skip a source topic that is not the primary: it mirrors the target, or was made read-only
        // to do so.
        const auto back = pair.source.origin();
        if (back && back->cluster == found.clusters.target) {
            is_target_primary = true;
            continue;
        }
        if (pair.source.info == nullptr || pair.target.info == nullptr) continue;
        if (pair.relation == Relation::kTakingOver) continue;
        DLOG_CO_TRY_ASSIGN(const auto branches, co_await branches_of(&pair));
        if (branches.empty() && pair.relation == Relation::kCopied) continue;
        if (!branches.empty() && !saves) outcome.diverged.push_back(summary_of(pair, branches));
        fences.push_back(
            {pair.name, client::MirrorOrigin::of(source_cluster_, pair.source.info->id,
                                                 client::MirrorOrigin::Stage::kReturn)});
        pair.relation = Relation::kFenced;
        pairs.push_back(std::move(pair));
    }
    if (!outcome.diverged.empty()) co_return outcome;
    DLOG_CO_TRY(at_target(co_await fence_topics(sites_.target, std::move(fences))));
    for (TopicPair& pair : pairs) {
        // Partitions may have been added before the topic was fenced.
        DLOG_CO_TRY_ASSIGN(const auto info, at_target(co_await sites_.target.shape_of(
                                                pair.name, sites_.target.default_deadline())));
        if (info->id == pair.target.info->id) pair.target.info = info;
        DLOG_CO_TRY_ASSIGN(const auto branches, co_await branches_of(&pair));
        if (branches.empty()) {
            DLOG_CO_TRY(co_await convert(&pair));
            outcome.converted.push_back(pair.name);
            continue;
        }
        DivergedTopic& topic = outcome.diverged.emplace_back(summary_of(pair, branches));
        if (!saves) {
            sites_.say(pair.name + " changed during the comparison, and is now fenced");
            continue;
        }
        DLOG_CO_TRY_ASSIGN(topic.saved_in, at_target(co_await save(&pair, &branches)));
        if (!topic.saved_in.empty())
            sites_.say("saved records of " + pair.name + " in " + topic.saved_in);
        DLOG_CO_TRY(at_target(co_await delete_topic(&sites_.target, pair.target.info)));
    }
    const bool follows_source =
        (!pairs.empty() || !is_target_primary) && (saves || outcome.diverged.empty());
    if (copies_users && follows_source)
        DLOG_CO_TRY(
            at_target(co_await set_user_sync_paused(sites_.target, source_cluster_, false)));
    co_return outcome;
}

}  // namespace

port::Task<Result<Rejoined>> rejoin(Sites& sites, Selection selection, bool saves,
                                    bool copies_users) {
    Rejoin work(sites);
    auto outcome = co_await work.run(&selection, saves, copies_users);
    co_await work.close();
    co_return outcome;
}

}  // namespace dlog::mirror
