#include "mirror/user_sync.h"

#include <utility>
#include <variant>
#include <vector>

#include "access/control_topics.h"
#include "base/result.h"
#include "base/text.h"
#include "client/admin/access.h"
#include "mirror/journal_topic.h"
#include "transfer/cluster_state.h"
#include "transfer/inventory.h"

namespace dlog::mirror {

using transfer::ClusterState;

namespace {

constexpr Duration kInventorySegmentAge = seconds(3600);

JournalTopic inventory_topic(Reader& reader, Writer& writer, const std::string& source_cluster) {
    return {reader, writer, std::string(access::kMirrorInventoryPrefix) + source_cluster,
            source_cluster};
}

port::Task<Result<UserInventory>> load_inventory(JournalTopic* topic) {
    DLOG_CO_TRY(co_await topic->locate());
    const Range range = topic->range();
    if (range.start == range.end) co_return UserInventory();
    DLOG_CO_TRY_ASSIGN(const Page page, co_await topic->read(range.end - 1, ReadKind::kProbe));
    auto entries = decode_entries(page.batches.front().bytes);
    if (entries && (entries->empty() || !std::holds_alternative<UserInventory>(entries->back())))
        entries = transfer::refused("the last record is not an inventory");
    if (!entries) co_return unexpected(topic->error_of(entries.error()));
    co_return std::get<UserInventory>(std::move(entries->back()));
}

/// Adds the confirmed items of the source's inventory, unless it is unchanged since the last merge.
port::Task<Result<void>> merge_reverse(Link* link, std::string target_cluster, UserInventory* own) {
    JournalTopic topic = inventory_topic(link->source, link->source_writer, target_cluster);
    DLOG_CO_TRY_ASSIGN(const bool exists, co_await topic.is_listed());
    if (!exists) co_return Result<void>();
    DLOG_CO_TRY_ASSIGN(const UserInventory reverse, co_await load_inventory(&topic));
    if (own->reverse_end == topic.range().end.value) co_return Result<void>();
    own->reverse_end = topic.range().end.value;
    for (const UserInventory::Item& item : reverse.items)
        if (item.is_confirmed) own->items.push_back(item);
    co_return Result<void>();
}

/// The credentials have only names and mechanisms, which are not secret.
port::Task<Result<ClusterState>> read_target_state(client::Cluster* target) {
    const Instant deadline = target->default_deadline();
    DLOG_CO_TRY_ASSIGN(ClusterState state, co_await transfer::read_cluster_state(
                                               *target, deadline, /*wants_secrets=*/false));
    DLOG_CO_TRY_ASSIGN(const auto users, co_await client::describe_users(*target, deadline));
    state.credentials.emplace();
    for (const client::User& user : users)
        for (const auto& [mechanism, iterations] : user.mechanisms)
            state.credentials->push_back({user.name, mechanism, {}});
    co_return state;
}

/// Steps 1 and 3. Returns the part of the target's state that was copied from the source.
port::Task<Result<ClusterState>> update_inventory(Link* link, const ClusterState* source) {
    JournalTopic topic = inventory_topic(link->target, link->writer, source->cluster_id);
    DLOG_CO_TRY_ASSIGN(const bool exists, at_target(co_await topic.is_listed()));
    if (!exists) DLOG_CO_TRY(at_target(co_await topic.create_replicated(1, kInventorySegmentAge)));
    DLOG_CO_TRY_ASSIGN(const UserInventory stored, at_target(co_await load_inventory(&topic)));
    DLOG_CO_TRY_ASSIGN(ClusterState target,
                       at_target(co_await read_target_state(&link->sites.target)));

    UserInventory next = stored;
    DLOG_CO_TRY(at_source(co_await merge_reverse(link, target.cluster_id, &next)));
    transfer::Inventory inventory;
    for (const auto& item : std::exchange(next.items, {})) inventory[item.id] = item.is_confirmed;
    inventory = transfer::reconcile(std::move(inventory), *source, target);
    for (const auto& [id, is_confirmed] : inventory) next.items.push_back({id, is_confirmed});
    if (next != stored) {
        DLOG_CO_TRY(
            at_target(co_await topic.write(std::vector(1, encode_entry(next)), topic.range().end)));
    }
    co_return transfer::copied_part(std::move(target), inventory);
}

}  // namespace

port::Task<Result<transfer::Notes>> UserSync::update() {
    Sites& sites = link_.sites;
    DLOG_CO_TRY_ASSIGN(ClusterState source, at_source(co_await transfer::read_cluster_state(
                                                sites.source, sites.source.default_deadline())));
    // Node settings are specific to each cluster's hardware, so they are not copied.
    source.node_settings.reset();
    // After a failover, a late response of the source must not change the target.
    if (stopping_.is_raised()) co_return transfer::Notes();
    DLOG_CO_TRY_ASSIGN(ClusterState copied, co_await update_inventory(&link_, &source));
    std::string json = transfer::cluster_state_json(source) + transfer::cluster_state_json(copied);
    if (stopping_.is_raised() || json == applied_json_) co_return source.notes;
    applied_json_.clear();
    DLOG_CO_TRY_ASSIGN(
        transfer::AppliedState applied,
        at_target(co_await transfer::apply_cluster_state(
            sites.target, source, sites.target.default_deadline(), std::move(copied))));
    if (applied.changes > 0)
        sites.say("copied " + plural(applied.changes, "change") + " of users and ACLs");
    DLOG_CO_TRY(co_await update_inventory(&link_, &source));
    if (!applied.is_incomplete && applied.changes == 0) applied_json_ = std::move(json);
    source.notes.insert(source.notes.end(), applied.notes.begin(), applied.notes.end());
    co_return source.notes;
}

}  // namespace dlog::mirror
