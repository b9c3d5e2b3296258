#include "mirror/user_sync.h"

#include <cstddef>
#include <utility>
#include <variant>
#include <vector>

#include "base/result.h"
#include "base/system_topics.h"
#include "base/text.h"
#include "client/admin/access.h"
#include "mirror/journal_topic.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "transfer/cluster_state.h"
#include "transfer/inventory.h"
#include "transfer/requests.h"

namespace dlog::mirror {

using transfer::ClusterState;

namespace {

constexpr Duration kInventorySegmentAge = seconds(3600);
/// Short, because an inventory without a leader delays a failover.
constexpr Duration kPauseRetryTime = seconds(5);

JournalTopic inventory_topic(Reader& reader, Writer& writer, const std::string& source_cluster) {
    return {reader, writer, std::string(kMirrorInventoryPrefix) + source_cluster, source_cluster};
}

port::Task<Result<client::UserInventory>> load_inventory(JournalTopic* topic) {
    DLOG_CO_TRY(co_await topic->locate());
    const Range range = topic->range();
    if (range.start == range.end) co_return client::UserInventory();
    DLOG_CO_TRY_ASSIGN(const Page page, co_await topic->read(range.end - 1, ReadKind::kProbe));
    auto entries = client::decode_entries(page.batches.front().bytes);
    if (entries &&
        (entries->empty() || !std::holds_alternative<client::UserInventory>(entries->back())))
        entries = transfer::refused("the last record is not an inventory");
    if (!entries) co_return unexpected(topic->error_of(entries.error()));
    co_return std::get<client::UserInventory>(std::move(entries->back()));
}

/// Step 2.
port::Task<Result<void>> merge_reverse(Link* link, std::string target_cluster,
                                       client::UserInventory* own) {
    JournalTopic topic = inventory_topic(link->source, link->source_writer, target_cluster);
    DLOG_CO_TRY_ASSIGN(const bool exists, co_await topic.is_listed());
    if (!exists) co_return Result<void>();
    DLOG_CO_TRY(co_await topic.locate());
    if (own->reverse_id == topic.id() && own->reverse_end == topic.range().end.value)
        co_return Result<void>();
    DLOG_CO_TRY_ASSIGN(const client::UserInventory reverse, co_await load_inventory(&topic));
    own->reverse_id = topic.id();
    own->reverse_end = topic.range().end.value;
    for (const client::UserInventory::Item& item : reverse.items)
        if (item.is_confirmed) own->items.push_back(item);
    co_return Result<void>();
}

port::Task<Result<void>> write_inventory(JournalTopic& topic,
                                         const client::UserInventory& inventory) {
    return topic.write(std::vector(1, client::encode_entry(inventory)), topic.range().end);
}

port::Task<Result<void>> try_set_paused(client::Cluster* target, JournalTopic* topic,
                                        bool is_paused) {
    // Without the privilege, an inventory would look absent.
    DLOG_CO_TRY_ASSIGN(const bool is_allowed,
                       co_await client::is_allowed(
                           *target, access::Operation::kAlter, access::ResourceType::kCluster,
                           std::string(access::kClusterName), target->default_deadline()));
    if (!is_allowed)
        co_return transfer::refused(
            "pausing or resuming --users needs the alter privilege on the cluster");
    DLOG_CO_TRY_ASSIGN(const bool exists, co_await topic->is_listed());
    if (!exists) co_return Result<void>();
    DLOG_CO_TRY_ASSIGN(client::UserInventory inventory, co_await load_inventory(topic));
    if (std::exchange(inventory.is_paused, is_paused) == is_paused) co_return Result<void>();
    co_return co_await write_inventory(*topic, inventory);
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

std::size_t access_item_count(const ClusterState& state) {
    std::size_t count = state.credentials->size() + (state.rules ? state.rules->size() : 0);
    if (state.roles)
        for (const client::Role& role : *state.roles) count += 1 + role.members.size();
    return count;
}

/// The state of one `sync_users` call.
class UserSync {
  public:
    UserSync(Link& link, std::string source_cluster)
        : link_(link),
          sites_(link.sites),
          source_cluster_(std::move(source_cluster)),
          topic_(inventory_topic(link.target, link.writer, source_cluster_)) {}

    port::Task<Result<transfer::Notes>> run(const port::StopSignal* stopping) {
        DLOG_CO_TRY_ASSIGN(const std::string target_cluster,
                           at_target(co_await transfer::read_cluster_id(
                               sites_.target, sites_.target.default_deadline())));
        DLOG_CO_TRY(at_target(co_await load()));
        if (stored_.is_paused) {
            co_return transfer::refused(
                "topics have failed over to the target, so its users may be newer; omit --users, "
                "or overwrite them with `dlog mirror failback --users` and --exclude for those "
                "topics");
        }
        DLOG_CO_TRY(at_source(co_await read_source()));
        client::UserInventory next = stored_;
        // Its error is returned last, so that it delays no other revocation.
        Result<void> merged = at_source(co_await merge_reverse(&link_, target_cluster, &next));
        DLOG_CO_TRY(at_target(co_await check_unchanged()));
        DLOG_CO_TRY_ASSIGN(ClusterState copied,
                           at_target(co_await reconcile_and_store(std::move(next))));
        if (!stopping->is_raised()) DLOG_CO_TRY(at_target(co_await apply(std::move(copied))));
        DLOG_CO_TRY(std::move(merged));
        // A restore, or a mirror of another source, may have brought what has since been revoked.
        if (uncopied_count_ > 0) {
            notes_.push_back(
                "the target keeps credentials, ACLs or roles that were not copied from this source "
                "(" +
                std::to_string(uncopied_count_) +
                "); compare `dlog user list`, `dlog acl list` and `dlog role list` at both sites");
        }
        co_return std::move(notes_);
    }

  private:
    port::Task<Result<void>> load() {
        DLOG_CO_TRY_ASSIGN(const bool exists, co_await topic_.is_listed());
        if (!exists) DLOG_CO_TRY(co_await topic_.create_replicated(1, kInventorySegmentAge));
        DLOG_CO_TRY_ASSIGN(stored_, co_await load_inventory(&topic_));
        co_return Result<void>();
    }

    port::Task<Result<void>> read_source() {
        DLOG_CO_TRY_ASSIGN(source_, co_await transfer::read_cluster_state(
                                        sites_.source, sites_.source.default_deadline()));
        if (source_.cluster_id != source_cluster_)
            co_return transfer::refused("the cluster id has changed from " + source_cluster_);
        // Node settings are specific to each cluster's hardware, so they are not copied.
        source_.node_settings.reset();
        notes_ = source_.notes;
        co_return Result<void>();
    }

    /// Step 3.
    port::Task<Result<void>> check_unchanged() {
        const Offset end = topic_.range().end;
        DLOG_CO_TRY(co_await topic_.locate());
        if (topic_.range().end == end) co_return Result<void>();
        co_return unexpected(topic_.error_of(changed_by_other()));
    }

    /// Steps 4 and 6. Returns the part of the target's state that was copied from the source.
    port::Task<Result<ClusterState>> reconcile_and_store(client::UserInventory next) {
        DLOG_CO_TRY_ASSIGN(const ClusterState target, co_await read_target_state(&sites_.target));
        transfer::Inventory inventory;
        for (const auto& item : std::exchange(next.items, {}))
            inventory[item.id] = item.is_confirmed;
        inventory = transfer::reconcile(std::move(inventory), source_, target);
        for (const auto& [id, is_confirmed] : inventory) next.items.push_back({id, is_confirmed});
        if (next != stored_) DLOG_CO_TRY(co_await write_inventory(topic_, next));
        ClusterState copied = transfer::copied_part(target, inventory);
        uncopied_count_ = access_item_count(target) - access_item_count(copied);
        co_return copied;
    }

    /// Steps 5 and 6.
    port::Task<Result<void>> apply(ClusterState copied) {
        DLOG_CO_TRY_ASSIGN(
            const transfer::AppliedState applied,
            co_await transfer::apply_cluster_state(
                sites_.target, source_, sites_.target.default_deadline(), std::move(copied)));
        notes_.insert(notes_.end(), applied.notes.begin(), applied.notes.end());
        if (applied.changes == 0) co_return Result<void>();
        sites_.say("copied " + plural(applied.changes, "change") + " of users and ACLs");
        DLOG_CO_TRY(co_await load());
        DLOG_CO_TRY(co_await reconcile_and_store(stored_));
        co_return Result<void>();
    }

    Link& link_;
    Sites& sites_;
    const std::string source_cluster_;
    JournalTopic topic_;
    client::UserInventory stored_;  ///< As of the last `load`.
    ClusterState source_;
    transfer::Notes notes_;
    std::size_t uncopied_count_ = 0;  ///< Of the target's credentials, ACLs, roles and members.
};

}  // namespace

port::Task<Result<transfer::Notes>> sync_users(Link* link, std::string source_cluster,
                                               const port::StopSignal* stopping) {
    UserSync sync(*link, std::move(source_cluster));
    co_return co_await sync.run(stopping);
}

port::Task<Result<void>> set_user_sync_paused(client::Cluster& target, std::string source_cluster,
                                              bool is_paused) {
    Reader reader(target);
    Writer writer(target);
    JournalTopic topic = inventory_topic(reader, writer, source_cluster);
    const auto attempt = [&] { return try_set_paused(&target, &topic, is_paused); };
    const Result<void> done =
        co_await client::retry(target, target.ports().clock.now() + kPauseRetryTime, attempt);
    co_await reader.close();
    co_await writer.close();
    // Either may have resumed this coroutine, and has to return before it is destroyed.
    co_await port::yield(target.ports().spawn);
    co_return done;
}

}  // namespace dlog::mirror
