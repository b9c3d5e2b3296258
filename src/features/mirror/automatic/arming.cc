#include "mirror/automatic/arming.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "base/joined.h"
#include "base/json.h"
#include "base/result.h"
#include "base/text.h"
#include "base/time_text.h"
#include "client/admin/admin.h"
#include "metadata/mirror_source.h"
#include "mirror/automatic/requests.h"
#include "mirror/fence.h"
#include "transfer/copied_settings.h"
#include "transfer/requests.h"
#include "transfer/results.h"

namespace dlog::mirror {

namespace {

using Stage = FailoverStage;

/// Indexed by `FailoverStage`.
constexpr std::string_view kStageNames[] = {"arming",    "armed",       "disarmed", "revoked",
                                            "promoting", "failed-over", "fenced"};
static_assert(std::size(kStageNames) == std::to_underlying(Stage::kFenced) + 1);

port::Task<Result<std::string>> id_of_cluster(client::Cluster* cluster) {
    return transfer::read_cluster_id(*cluster, cluster->default_deadline());
}

port::Task<Result<void>> set_site_lease(client::Cluster* source, std::optional<std::string> id,
                                        bool validate_only = false) {
    std::vector<client::SettingChange> changes;
    changes.push_back({std::string(metadata::kSiteLeaseSetting), std::move(id)});
    const client::ConfigTarget every_node{.kind = client::ConfigTarget::Kind::kBroker};
    const Instant deadline = source->default_deadline();
    const auto alter = [&] {
        return client::alter_settings(*source, every_node, changes, validate_only, deadline);
    };
    co_return at_source(co_await client::retry(*source, deadline, alter));
}

/// Returns the leases that the source's nodes require. A node that is down could be running with
/// old metadata behind a network partition, so all must respond.
port::Task<Result<std::set<std::string>>> required_leases(client::Cluster* source) {
    DLOG_CO_TRY_ASSIGN(const SourceNodes nodes, at_source(co_await list_source_nodes(source)));
    std::set<std::string> ids;
    for (const NodeId node : nodes.ids) {
        auto lease = co_await call_source_node(source, node);
        if (!lease) {
            lease.error().detail += " (node " + std::to_string(node.value) +
                                    " of the source; arming needs all of its nodes)";
            co_return unexpected(std::move(lease).error());
        }
        ids.insert(lease->id);
    }
    co_return ids;
}

/// Writes both records, unless an earlier attempt has armed the source. Returns the lease's id.
port::Task<Result<std::string>> begin_arming(client::Cluster* source, RecordPlace target,
                                             RecordPlace witness, FailoverRecord wanted) {
    DLOG_CO_TRY(co_await set_site_lease(source, wanted.id, /*validate_only=*/true));
    DLOG_CO_TRY_ASSIGN(std::set<std::string> required, co_await required_leases(source));
    required.erase("");
    DLOG_CO_TRY_ASSIGN(const StoredRecord stored, at_target(co_await load_record(target)));
    const FailoverRecord& known = stored.record;
    if (required.contains(known.id) && stage_of(known) <= Stage::kArmed &&
        known.patterns == wanted.patterns && known.lease_ms == wanted.lease_ms &&
        known.max_lag_ms == wanted.max_lag_ms)
        co_return known.id;
    if (!required.empty()) {
        co_return transfer::refused(
            "the source is already armed with other settings, or was failed over; see `dlog "
            "mirror status`, and run `dlog mirror disarm` or `dlog mirror failback` first");
    }
    const auto check = [&](const FailoverRecord& record) -> Result<void> {
        const Stage stage = stage_of(record);
        if (record.id.empty() || (stage != Stage::kArmed && stage != Stage::kPromoting)) return {};
        return transfer::refused(
            "the target is the standby of the cluster " + record.source_cluster +
            "; disarm that, or if it is gone, delete the topic " + target.topic());
    };
    DLOG_CO_TRY(check(known));
    DLOG_CO_TRY(at_target(co_await create_record_topic(target)));
    DLOG_CO_TRY(at_site("witness", co_await create_record_topic(witness)));
    const auto replace = [&](FailoverRecord& record) -> Result<void> {
        if (!wanted.is_witness) DLOG_TRY(check(record));
        if (record.id != wanted.id) record = wanted;
        return {};
    };
    DLOG_CO_TRY(co_await update_record(target, replace));
    wanted.is_witness = true;
    DLOG_CO_TRY(at_site("witness", co_await update_record(witness, replace)));
    co_return wanted.id;
}

/// Returns why the source must not depend on the lease yet, or an empty string. Without a mirror
/// that has every topic it could not fail over, and without a guard it would stop accepting writes
/// when the target's site is lost.
std::string_view obstacle_to_arming(const FailoverRecord& witness) {
    if (witness.mirror_renewals == 0) {
        return "no mirror renews the lease; start `dlog mirror --witness` with the same --topics "
               "and --exclude";
    }
    if (witness.guard_renewals == 0)
        return "no guard renews the lease; start `dlog mirror guard` at the witness's site";
    if (witness.lag_ms >= 0) return {};
    return "the mirror has not caught up with every topic, so a failover would halt; see its "
           "errors, or run this again later";
}

port::Task<Result<void>> await_renewals(RecordPlace witness) {
    const Instant deadline = witness.cluster->default_deadline();
    for (;;) {
        const auto stored = at_site("witness", co_await load_record(witness));
        if (stored && obstacle_to_arming(stored->record).empty()) co_return Result<void>();
        if (co_await witness.cluster->wait(kRemoteRetryPause, deadline)) continue;
        if (!stored) co_return unexpected(stored.error());
        co_return transfer::refused(std::string(obstacle_to_arming(stored->record)));
    }
}

port::Task<Result<void>> await_armed_nodes(client::Cluster* source, std::string id) {
    for (const Instant deadline = source->default_deadline();;) {
        const auto required = co_await required_leases(source);
        if (required && required->size() == 1 && required->contains(id)) co_return Result<void>();
        if (co_await source->wait(kRemoteRetryPause, deadline)) continue;
        if (!required) co_return unexpected(required.error());
        co_return transfer::refused("a node of the source is not armed yet; run this again");
    }
}

std::string offsets_text(const FailoverRecord::FailedOverTopic& topic, std::string_view separator) {
    return joined(topic.ends, separator, [](std::int64_t end) { return std::to_string(end); });
}

}  // namespace

port::Task<Result<void>> arm_failover(Sites& sites, client::Cluster& witness, ArmingConfig config) {
    if (const auto parsed = Selection::parse(config.topics.patterns()); !parsed)
        co_return transfer::refused(parsed.error());
    if (config.max_lag < config.lease * 2) {
        co_return transfer::refused(
            "--max-lag-ms must be at least twice --lease-ms, because a source that is cut off "
            "acknowledges writes until its lease ends");
    }
    DLOG_CO_TRY_ASSIGN(const bool is_dlog, at_source(co_await takes_copies(sites.source)));
    if (!is_dlog) co_return transfer::refused("the source is not DLog, so it cannot be fenced");
    DLOG_CO_TRY_ASSIGN(const auto source_id, at_source(co_await id_of_cluster(&sites.source)));
    DLOG_CO_TRY_ASSIGN(const auto target_id, at_target(co_await id_of_cluster(&sites.target)));
    DLOG_CO_TRY_ASSIGN(const auto witness_id, at_site("witness", co_await id_of_cluster(&witness)));
    if (source_id == target_id || witness_id == source_id || witness_id == target_id)
        co_return transfer::refused(
            "the source, the target and the witness must be three clusters");
    const RecordPlace in_target{&sites.target, target_id};
    const RecordPlace in_witness{&witness, target_id};
    const FailoverRecord wanted{
        .id = target_id + '/' + std::to_string(sites.target.random().next()),
        .source_cluster = source_id,
        .patterns = config.topics.patterns(),
        .lease_ms = client::wire_ms(config.lease),
        .max_lag_ms = config.max_lag.ms()};
    DLOG_CO_TRY_ASSIGN(const std::string id,
                       co_await begin_arming(&sites.source, in_target, in_witness, wanted));
    DLOG_CO_TRY(co_await await_renewals(in_witness));
    DLOG_CO_TRY(co_await set_site_lease(&sites.source, id));
    DLOG_CO_TRY(co_await await_armed_nodes(&sites.source, id));
    const auto finish = [&](FailoverRecord& record) -> Result<void> {
        if (record.id != id || stage_of(record) > Stage::kArmed)
            return transfer::refused("the state has changed meanwhile; see `dlog mirror status`");
        // Until now, a node may have acknowledged writes that no renewal covers.
        if (stage_of(record) == Stage::kArming) record.lag_ms = -1;
        record = with_stage(record, Stage::kArmed);
        return {};
    };
    DLOG_CO_TRY(co_await update_record(in_witness, finish));
    co_return co_await update_record(in_target, finish);
}

port::Task<Result<void>> disarm_failover(Sites& sites, bool is_forced) {
    if (!is_forced) {
        DLOG_CO_TRY_ASSIGN(const auto source_id, at_source(co_await id_of_cluster(&sites.source)));
        DLOG_CO_TRY_ASSIGN(const auto target_id, at_target(co_await id_of_cluster(&sites.target)));
        DLOG_CO_TRY_ASSIGN(const NodeLease lease,
                           at_source(co_await call_source_node(&sites.source, NodeId(-1))));
        const auto disarm = [&](FailoverRecord& record) -> Result<void> {
            if (record.source_cluster != source_id ||
                (!lease.id.empty() && lease.id != record.id)) {
                return transfer::refused(
                    "the target is not this source's standby; if that is lost for good, use "
                    "--force");
            }
            if (stage_of(record) == Stage::kFenced && lease.id.empty()) return {};
            if (stage_of(record) >= Stage::kPromoting)
                return transfer::refused("the target is active; run `dlog mirror failback`");
            record = with_stage(record, Stage::kDisarmed);
            return {};
        };
        DLOG_CO_TRY(co_await update_record({&sites.target, target_id}, disarm));
    }
    co_return co_await set_site_lease(&sites.source, std::nullopt);
}

port::Task<Result<FailoverRecord>> read_failover_record(client::Cluster& target) {
    DLOG_CO_TRY_ASSIGN(const auto target_id, at_target(co_await id_of_cluster(&target)));
    const RecordPlace place{&target, target_id};
    // A listing omits the topic for an unprivileged user, and does not audit a denial.
    const Instant deadline = target.default_deadline();
    DLOG_CO_TRY_ASSIGN(const auto all, at_target(co_await target.all_topics(deadline)));
    const std::string topic = place.topic();
    if (std::ranges::none_of(all, [&](const auto& one) { return one->name == topic; }))
        co_return FailoverRecord();
    const auto load = [&] { return load_record(place); };
    DLOG_CO_TRY_ASSIGN(StoredRecord stored,
                       at_target(co_await client::retry(target, deadline, load)));
    co_return std::move(stored.record);
}

port::Task<Result<bool>> note_forced_failover(client::Cluster& target, Selection topics) {
    DLOG_CO_TRY_ASSIGN(const FailoverRecord known, co_await read_failover_record(target));
    const auto applies = [&](const FailoverRecord& record) {
        return !record.id.empty() && record.patterns == topics.patterns() &&
               (stage_of(record) == Stage::kArmed || stage_of(record) == Stage::kPromoting);
    };
    if (!applies(known)) co_return false;
    const auto mark = [&](FailoverRecord& record) -> Result<void> {
        if (applies(record)) record = with_stage(record, Stage::kFailedOver);
        return {};
    };
    DLOG_CO_TRY_ASSIGN(const auto target_id, at_target(co_await id_of_cluster(&target)));
    DLOG_CO_TRY(at_target(co_await update_record({&target, target_id}, mark)));
    co_return true;
}

port::Task<Result<void>> fence_old_source(Sites& sites) {
    DLOG_CO_TRY_ASSIGN(const FailoverRecord known, co_await read_failover_record(sites.target));
    const Stage stage = stage_of(known);
    if (stage != Stage::kPromoting && stage != Stage::kFailedOver) co_return Result<void>();
    const auto selection = Selection::parse(known.patterns);
    if (!selection) co_return transfer::refused(selection.error());
    DLOG_CO_TRY_ASSIGN(const SiteTopics old, co_await list_site(sites.source, *selection));
    if (old.cluster != known.source_cluster) co_return Result<void>();
    if (stage == Stage::kPromoting) {
        co_return transfer::refused(
            "an automatic failover has not finished; start its mirror, or run `dlog mirror "
            "failover --force`");
    }
    if (!old.refused.empty()) co_return unexpected(old.refused.begin()->second);
    DLOG_CO_TRY_ASSIGN(SiteTopics active, co_await list_site(sites.target, *selection));
    DLOG_CO_TRY_ASSIGN(const NodeLease lease, co_await call_source_node(&sites.source, NodeId(-1)));
    // A source without this lease has been fenced before, and may be active again by now.
    if (lease.id == known.id) {
        std::vector<Fence> fences;
        for (const auto& [name, side] : old.topics) {
            if (!side.mirror_source.empty() && !transfer::is_federated(side.mirror_source))
                continue;
            // A topic from the source's last moments has no counterpart.
            const client::TopicInfoPtr& copy = active.topics[name].info;
            const TopicId id = copy != nullptr ? copy->id : TopicId();
            fences.push_back({name, client::MirrorOrigin::of(
                                        active.cluster, id, client::MirrorOrigin::Stage::kReturn)});
        }
        DLOG_CO_TRY(co_await fence_topics(sites.source, std::move(fences)));
        DLOG_CO_TRY(co_await set_site_lease(&sites.source, std::nullopt));
    }
    const auto mark = [&](FailoverRecord& record) -> Result<void> {
        if (record.id == known.id) record = with_stage(record, Stage::kFenced);
        return {};
    };
    co_return co_await update_record({&sites.target, active.cluster}, mark);
}

std::string failover_text(const FailoverRecord& record) {
    std::string text = "automatic failover from cluster " + printable(record.source_cluster) +
                       ": " + std::string(kStageNames[record.stage]);
    if (stage_of(record) < Stage::kPromoting) {
        return text + ", with a lease of " + std::to_string(record.lease_ms) +
               " ms and a lag limit of " + std::to_string(record.max_lag_ms) + " ms\n";
    }
    if (record.loss_window_ms < 0) return text + ", by force; the loss is unknown\n";
    text += "\n  writes may be lost that the source acknowledged from " +
            utc_text(Timestamp{record.loss_until - record.loss_window_ms}) + " to " +
            utc_text(Timestamp{record.loss_until}) + " (" + std::to_string(record.loss_window_ms) +
            " ms)\n";
    for (const auto& topic : record.topics)
        text +=
            "  " + printable(topic.name) + ": from the offsets " + offsets_text(topic, " ") + '\n';
    return text;
}

std::string failover_json(const FailoverRecord& record) {
    const auto number = [](std::int64_t value, bool is_known) {
        return is_known ? std::to_string(value) : "null";
    };
    const auto topic_json = [](const FailoverRecord::FailedOverTopic& topic) {
        return json_object(
            {{"name", json_string(topic.name)}, {"ends", '[' + offsets_text(topic, ",") + ']'}});
    };
    const bool has_window = record.loss_window_ms >= 0;
    return json_object({{"state", json_string(kStageNames[record.stage])},
                        {"source_cluster", json_string(record.source_cluster)},
                        {"lease_ms", std::to_string(record.lease_ms)},
                        {"max_lag_ms", std::to_string(record.max_lag_ms)},
                        {"lag_ms", number(record.lag_ms, record.lag_ms >= 0)},
                        {"loss_window_ms", number(record.loss_window_ms, has_window)},
                        {"loss_until_ms", number(record.loss_until, has_window)},
                        {"topics", json_array(record.topics, topic_json)}});
}

}  // namespace dlog::mirror
