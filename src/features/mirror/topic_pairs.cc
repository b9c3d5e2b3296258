#include "mirror/topic_pairs.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <memory>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "base/system_topics.h"
#include "client/admin/admin.h"
#include "client/copies.h"
#include "protocol/messages/append_copy.h"
#include "protocol/messages/describe_configs.h"
#include "schema/columns.h"
#include "schema/constraints.h"
#include "schema/live.h"
#include "schema/sequence.h"
#include "transfer/catalog.h"
#include "transfer/requests.h"
#include "transfer/topics.h"

namespace dlog::mirror {

using protocol::ErrorCode;

namespace {

struct RelationText {
    std::string_view name;
    std::string_view problem;
};
/// Indexed by `Relation`.
constexpr RelationText kRelations[] = {
    {"new", ""},
    {"copied", ""},
    {"reversed", ""},
    {"taking-over", "a failover has started but not finished; if it has stopped, run it again"},
    {"fenced",
     "the target topic is fenced, but not yet mirroring; run `dlog mirror failback` again"},
    {"both-lead",
     "the target has a writable topic of the same name; run `dlog mirror failback` with the "
     "intended primary as --from, or skip the topic with --exclude"},
    {"made-anew",
     "the source topic was deleted and recreated, and the mirror has the old records; `dlog mirror "
     "failback --save` keeps them and copies the new ones"},
    {"foreign",
     "the target topic is a copy of another source; `dlog mirror failback` makes it mirror this "
     "one, and --exclude skips it"},
    {"deleted",
     "the source no longer has the topic, or no longer shows it to this user; the mirror topic "
     "stays until you delete it"},
};
static_assert(std::size(kRelations) == std::to_underlying(Relation::kDeleted) + 1);

std::expected<std::vector<pattern::Search>, std::string> compile(
    const std::vector<std::string>& patterns) {
    std::vector<pattern::Search> searches;
    for (const std::string& text : patterns) {
        auto search = pattern::Search::make(text, true);
        if (!search)
            return unexpected('"' + text + "\" is not a regular expression: " + search.error());
        searches.push_back(*std::move(search));
    }
    return searches;
}

/// The searches prefer the longest match, so they find the whole name if it matches.
bool matches(const std::vector<pattern::Search>& searches, std::string_view name) {
    return std::ranges::any_of(searches, [name](const pattern::Search& search) {
        std::string_view found[1];
        return search.find(name, 0, found) && found[0].size() == name.size();
    });
}

port::Task<Result<std::string>> cluster_id_of(client::Cluster* cluster) {
    DLOG_CO_TRY_ASSIGN(std::string id,
                       co_await transfer::read_cluster_id(*cluster, cluster->default_deadline()));
    if (id.empty()) co_return transfer::refused("the cluster does not report its id");
    co_return id;
}

/// Fills in `mirror_source` and `is_table`, and removes the topics whose settings cannot be
/// described.
port::Task<Result<void>> read_mirror_sources(client::Cluster* cluster, SiteTopics* site) {
    const std::vector<std::string> keys = {std::string(client::kMirrorSourceSetting),
                                           std::string(schema::kSetting),
                                           std::string(schema::kSequenceSetting),
                                           std::string(schema::kLiveQuerySetting),
                                           "model",
                                           "sql.object",
                                           "view"};
    protocol::DescribeConfigsRequest request;
    for (const auto& [name, side] : site->topics) {
        auto& resource = request.resources.emplace_back();
        resource.resource_type = std::to_underlying(client::ConfigTarget::Kind::kTopic);
        resource.resource_name = name;
        resource.configuration_keys = keys;
    }
    if (request.resources.empty()) co_return Result<void>();
    DLOG_CO_TRY_ASSIGN(const auto answer,
                       co_await cluster->call_any(std::move(request), cluster->default_deadline()));
    if (answer->results.size() != site->topics.size()) {
        co_return unexpected(
            Error{.kind = client::ErrorKind::kBadResponse, .detail = "DescribeConfigs"});
    }
    for (const auto& result : answer->results) {
        const auto found = site->topics.find(result.resource_name);
        if (found == site->topics.end()) continue;
        transfer::TopicDefinition topic{.name = result.resource_name, .id = found->second.info->id};
        for (const auto& config : result.configs)
            topic.settings[config.name] = config.value.value_or("");
        found->second.mirror_source = transfer::setting_of(topic, client::kMirrorSourceSetting);
        found->second.is_table = topic.is_table();
        if (result.error_code == ErrorCode::kNone) continue;
        site->topics.erase(found);
        if (result.error_code == ErrorCode::kUnknownTopicOrPartition) continue;
        site->refused_names[topic.id] = topic.name;
        site->refused[result.resource_name] =
            client::broker_error(result.error_code, "its settings");
    }
    co_return Result<void>();
}

/// Returns the id of the topic of `cluster` that `side` mirrors, unless a failover has begun.
std::optional<TopicId> followed_id(const Side& side, const std::string& cluster) {
    const std::optional<client::MirrorOrigin> origin = side.origin();
    if (!origin || origin->cluster != cluster ||
        origin->stage != client::MirrorOrigin::Stage::kFollows || origin->is_being_promoted) {
        return std::nullopt;
    }
    return transfer::parse_topic_id_text(origin->topic);
}

/// Gives each source topic its own mirror topic, whatever that is called, and finds the orphans. A
/// name stays taken unless a round is going to free it.
void pair_by_id(const SiteTopics& source, const SiteTopics& target, std::vector<TopicPair>& pairs,
                Survey& found) {
    for (const auto& [id, name] : source.refused_names) found.source_ids.insert(id);
    for (const auto& [name, side] : source.topics) {
        if (side.info != nullptr) found.source_ids.insert(side.info->id);
    }
    std::map<TopicId, std::int32_t> partition_counts;
    for (const auto& [name, side] : source.topics) {
        if (side.info != nullptr) partition_counts[side.info->id] = side.partition_count();
    }
    std::map<TopicId, Side> copies;
    for (const auto* const sides : {&target.topics, &target.hidden}) {
        for (const auto& [name, side] : *sides) {
            const std::optional<TopicId> id = followed_id(side, source.cluster);
            // A hidden topic cannot get more partitions, so it is copied again.
            if (!id || (side.is_hidden && side.partition_count() != partition_counts[*id]))
                continue;
            copies.try_emplace(*id, side);
            if (side.is_table && !side.is_hidden && !found.source_ids.contains(*id)) {
                found.orphans.push_back({*id, side.info->id});
            }
        }
    }
    std::set<TopicId> moved;
    for (TopicPair& pair : pairs) {
        const std::optional<client::MirrorOrigin> origin = pair.source.origin();
        // The topics of another mirror's target take part in no round.
        if (pair.source.info == nullptr ||
            (origin && origin->stage == client::MirrorOrigin::Stage::kFollows))
            continue;
        const std::optional<TopicId> occupant = followed_id(pair.target, source.cluster);
        if (occupant == pair.source.info->id) continue;
        const bool is_leaving =
            occupant && (pair.target.is_table || found.source_ids.contains(*occupant));
        if (pair.target.info != nullptr && !is_leaving) continue;
        Side own = copies[pair.source.info->id];
        if (own.info != nullptr) moved.insert(own.info->id);
        pair.needs_ddl = is_leaving || own.info != nullptr;
        pair.target = std::move(own);
    }
    std::erase_if(pairs, [&](const TopicPair& pair) {
        return pair.source.info == nullptr && pair.target.info != nullptr &&
               moved.contains(pair.target.info->id);
    });
}

}  // namespace

std::expected<Selection, std::string> Selection::make(const std::vector<std::string>& wanted,
                                                      const std::vector<std::string>& unwanted) {
    Selection selection;
    DLOG_TRY_ASSIGN(selection.wanted_, compile(wanted));
    DLOG_TRY_ASSIGN(selection.unwanted_, compile(unwanted));
    for (const std::string& text : wanted) selection.patterns_ += '+' + text + '\n';
    for (const std::string& text : unwanted) selection.patterns_ += '-' + text + '\n';
    return selection;
}

std::expected<Selection, std::string> Selection::parse(std::string_view patterns) {
    std::vector<std::string> wanted;
    std::vector<std::string> unwanted;
    while (!patterns.empty()) {
        const std::size_t end = patterns.find('\n');
        if (end == std::string_view::npos || (patterns[0] != '+' && patterns[0] != '-'))
            return unexpected<std::string>("a topic pattern must not contain a line break");
        (patterns[0] == '+' ? wanted : unwanted).emplace_back(patterns.substr(1, end - 1));
        patterns.remove_prefix(end + 1);
    }
    return make(wanted, unwanted);
}

bool Selection::has(std::string_view name) const {
    return (wanted_.empty() || matches(wanted_, name)) && !matches(unwanted_, name);
}

bool Selection::has_topic(std::string_view name) const {
    // Each site has its own WireGuard gateways, which must be able to write their topic.
    if (!topic_properties(name).is_copied || name == kTunnelTopicName) return false;
    if (name.ends_with(schema::kConflictTableEnding)) {
        name.remove_suffix(schema::kConflictTableEnding.size());
    }
    return has(name);
}

std::int32_t Side::partition_count() const {
    return info == nullptr ? 0 : static_cast<std::int32_t>(info->partitions.size());
}

Place Side::place(std::int32_t partition) const {
    DLOG_ASSERT(info != nullptr);
    return {.topic = info->name, .id = info->id, .partition = partition};
}

std::string_view name_of(Relation relation) {
    return kRelations[std::to_underlying(relation)].name;
}

std::string_view problem_of(Relation relation) {
    return kRelations[std::to_underlying(relation)].problem;
}

std::optional<Relation> relate(const Side& source, const Side& target, const ClusterIds& clusters) {
    const std::optional<client::MirrorOrigin> back = source.origin();
    const std::optional<client::MirrorOrigin> forth = target.origin();
    const bool points_back = back && back->cluster == clusters.target;
    const bool points_forth = forth && forth->cluster == clusters.source;
    if (source.info == nullptr) {
        return points_forth ? std::optional(Relation::kDeleted) : std::nullopt;
    }
    if (source.mirror_source.starts_with(client::kSavedPrefix)) return std::nullopt;
    if (points_back && back->stage != client::MirrorOrigin::Stage::kFailover)
        return Relation::kReversed;
    if (target.info == nullptr) return Relation::kNew;
    if (target.mirror_source.empty()) {
        return points_back ? Relation::kTakingOver : Relation::kBothLead;
    }
    if (!points_forth) return Relation::kForeign;
    if (forth->is_being_promoted) return Relation::kTakingOver;
    if (forth->stage != client::MirrorOrigin::Stage::kFollows) return Relation::kFenced;
    return *forth == client::MirrorOrigin::of(clusters.source, source.info->id)
               ? Relation::kCopied
               : Relation::kRecreated;
}

port::Task<Result<bool>> takes_copies(client::Cluster& cluster) {
    DLOG_CO_TRY_ASSIGN(const client::ConnectionPtr connection, co_await cluster.any_connection());
    co_return connection->version_of<protocol::AppendCopyRequest>().has_value();
}

port::Task<Result<SiteTopics>> list_site(client::Cluster& cluster, Selection selection) {
    SiteTopics site;
    DLOG_CO_TRY_ASSIGN(site.cluster, co_await cluster_id_of(&cluster));
    DLOG_CO_TRY_ASSIGN(const auto all, co_await cluster.all_topics(cluster.default_deadline()));
    for (const client::TopicInfoPtr& info : all) {
        if (!info->is_internal && selection.has_topic(info->name)) site.topics[info->name] = {info};
    }
    DLOG_CO_TRY(co_await read_mirror_sources(&cluster, &site));
    co_return site;
}

port::Task<Result<SiteTopics>> list_target(client::Cluster& cluster, Selection selection) {
    const Instant deadline = cluster.default_deadline();
    DLOG_CO_TRY_ASSIGN(const bool has_catalog, co_await transfer::has_catalog(cluster, deadline));
    // In this order, a topic that becomes visible meanwhile is listed twice, and not never.
    std::vector<transfer::HiddenCopy> hidden;
    if (has_catalog) {
        DLOG_CO_TRY_ASSIGN(hidden, co_await transfer::list_hidden_copies(cluster, deadline));
    }
    DLOG_CO_TRY_ASSIGN(SiteTopics site, co_await list_site(cluster, std::move(selection)));
    site.has_catalog = has_catalog;
    for (transfer::HiddenCopy& copy : hidden) {
        auto info = std::make_shared<client::TopicInfo>();
        info->name = transfer::address_of(copy.id);
        info->id = copy.id;
        info->partitions.resize(static_cast<std::size_t>(copy.partition_count));
        site.hidden[info->name] = {
            .info = info, .mirror_source = std::move(copy.source), .is_hidden = true};
    }
    co_return site;
}

port::Task<Result<Survey>> survey(Sites& sites, Selection selection, bool follows_ddl) {
    DLOG_CO_TRY_ASSIGN(const bool is_fit, at_target(co_await takes_copies(sites.target)));
    if (!is_fit) {
        co_return transfer::refused(
            "the target does not support mirror topics: it is not DLog, or is too old");
    }
    DLOG_CO_TRY_ASSIGN(SiteTopics source, at_source(co_await list_site(sites.source, selection)));
    DLOG_CO_TRY_ASSIGN(SiteTopics target, at_target(co_await list_target(sites.target, selection)));
    if (source.cluster == target.cluster) {
        co_return transfer::refused("source and target are the same cluster, " + source.cluster);
    }
    Survey found{.clusters = {source.cluster, target.cluster}};
    std::set<std::string> names;
    for (const SiteTopics* const site : {&source, &target}) {
        for (const auto& [name, side] : site->topics) names.insert(name);
    }
    for (const auto& [name, error] : source.refused) {
        names.erase(name);
        found.problems.push_back(name + ": at the source, " + error.text());
    }
    for (const auto& [name, error] : target.refused) {
        if (names.erase(name) > 0)
            found.problems.push_back(name + ": at the target, " + error.text());
    }
    std::vector<TopicPair> pairs;
    for (const std::string& name : names) {
        pairs.push_back(
            {.name = name, .source = source.topics[name], .target = target.topics[name]});
    }
    if (follows_ddl && target.has_catalog) {
        DLOG_CO_TRY_ASSIGN(found.is_by_id, at_source(co_await transfer::has_catalog(
                                               sites.source, sites.source.default_deadline())));
    }
    if (found.is_by_id) pair_by_id(source, target, pairs, found);
    for (TopicPair& pair : pairs) {
        const std::optional<Relation> relation = relate(pair.source, pair.target, found.clusters);
        if (!relation) continue;
        pair.relation = *relation;
        found.topics.push_back(std::move(pair));
    }
    co_return found;
}

}  // namespace dlog::mirror
