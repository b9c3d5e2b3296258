#include "supervisor/view_refresher.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "access/caller_text.h"
#include "base/log.h"
#include "base/quotes.h"
#include "base/split.h"
#include "base/sqlstate.h"
#include "base/text.h"
#include "client/admin/admin.h"
#include "metadata/config_definition.h"
#include "node/cross_core.h"
#include "node/singleton_leader.h"
#include "port/clock.h"
#include "replicas/cluster.h"
#include "replicas/member.h"
#include "replicas/partition_owner.h"
#include "schema/live.h"
#include "supervisor/topic_settings.h"

namespace dlog::supervisor {

namespace {

/// How often a node in a cluster checks which views' partitions it leads.
constexpr Duration kLeadInterval = milliseconds(100);
/// A transient error is reported only after the view has stalled for this long.
constexpr Duration kTransientErrorGrace = seconds(5);
constexpr std::size_t kReasonBytesMax = 500;
/// `dlog view` reads this marker from the group's offset metadata until the next commit replaces
/// it.
constexpr std::string_view kWaitingNote = ";waiting=engine";
constexpr std::string_view kErrorsField = "errors=";

bool is_live(const node::TopicView* topic) {
    return topic != nullptr && !topic->is_hidden() && topic->descriptor().is_live();
}

/// Returns whether the error is transient: a lost connection, conflict, failover or engine exit.
bool may_pass(const wire::Error& error) {
    const std::string_view group = std::string_view(error.sqlstate).substr(0, 2);
    return group == "08" || group == "40" || group == "53" || group == "57" || group == "XX" ||
           error.sqlstate == sqlstate::kObjectInUse;
}

bool is_engine_unusable(const wire::Error& error) {
    return error.sqlstate == sqlstate::kCannotConnectNow &&
           error.message.starts_with("the SQL engine ");
}

/// Transfers the leadership of the view's first partition to the next voter that is in sync. Unlike
/// a fixed choice, that reaches every voter in turn.
port::Task<void> transfer_view(node::Core* core, TopicId view) {
    const CoreId owner = replicas::owner_of(view, PartitionId(0), core->ports.spawn.core_count());
    return node::on(core, &core->other(owner), [view](node::Core& there) {
        const auto replica =
            there.shared.cluster->at(there.id()).replicas().find({view, PartitionId(0)});
        if (replica == nullptr) return;
        std::vector<NodeId> voters = replica->holders_of(replica->group().commit().end);
        std::erase(voters, there.config.node_id);
        const auto next = std::ranges::upper_bound(voters, there.config.node_id);
        if (!voters.empty()) replica->hand_over(next == voters.end() ? voters.front() : *next);
    });
}

/// Returns how long a node whose engine cannot start keeps a view. The preferred leader gets it
/// back again and again, so only the others keep it until they have reported the error.
Duration transfer_delay(const node::Core& core, TopicId view) {
    const node::TopicView* const topic = core.view == nullptr ? nullptr : core.view->find(view);
    const bool is_preferred =
        topic != nullptr && topic->partition(0).preferred_leader() == core.config.node_id;
    return is_preferred ? seconds(1) : kTransientErrorGrace;
}

}  // namespace

std::string reason_for_readers(const wire::Error& error) {
    const std::string_view group = std::string_view(error.sqlstate).substr(0, 2);
    const bool names_no_value = group == "42" || group == "53" || group == "54" || group == "55" ||
                                group == "57" || group == "08" || group == "0A" || group == "23";
    const std::string text = names_no_value ? printable(error.message.substr(0, kReasonBytesMax))
                                            : "its query fails; REFRESH shows its owner the error";
    // An error propagated from an input view already includes its SQLSTATE.
    if (text.contains(" (SQLSTATE ")) return text;
    return text + " (SQLSTATE " + printable(error.sqlstate.substr(0, 5)) + ')';
}

void ViewRefresher::note_change(const node::TopicView* before, const node::TopicView* after) {
    if (is_live(before)) views_.erase(before->topic->id);
    // A mirrored or restored view gets its rows from the node that refreshes the original.
    if (is_live(after) && !after->config.is_copy) views_.insert(after->topic->id);
}

void ViewRefresher::wake() {
    changed_.notify_all();
}

bool ViewRefresher::leads(TopicId view) const {
    return views_.contains(view) && node::first_leader(core_, view) == core_.config.node_id;
}

bool ViewRefresher::has_its_name(const Kept& kept) const {
    const node::TopicView* const topic = core_.view->find(kept.id);
    return topic != nullptr && topic->topic->name == kept.name;
}

const node::TopicView* ViewRefresher::find(const Kept& kept) const {
    // A stopping node drops its metadata, and an engine's last response may arrive after that.
    return core_.view == nullptr ? nullptr : core_.view->find(kept.id);
}

schema::LiveQuery ViewRefresher::query_of(const Kept& kept) const {
    const node::TopicView* const topic = find(kept);
    return topic == nullptr ? schema::LiveQuery() : topic->descriptor().live;
}

std::string_view ViewRefresher::shown_error(const Kept& kept) const {
    const node::TopicView* const topic = find(kept);
    return topic == nullptr ? std::string_view() : setting_of(*topic, schema::kLiveErrorSetting);
}

void ViewRefresher::let_go(Kept& kept) {
    if (std::exchange(kept.is_wanted, false) && kept.session != nullptr) {
        kept.session->interrupt(wire::Interrupt::kUnwanted);
        // Only a cancel also stops a refresh that does not check for interrupts.
        kept.session->interrupt(wire::Interrupt::kRequested);
    }
}

client::Cluster& ViewRefresher::cluster() {
    if (client_ == nullptr) {
        client_ =
            std::make_unique<InternalClient>(core_, access_, access::Caller{.is_owner = true});
        if (is_stopping_) client_->end();
    }
    return client_->cluster();
}

port::Task<void> ViewRefresher::run() {
    port::Clock& clock = core_.ports.clock;
    while (!is_stopping_) {
        std::erase_if(kept_, [this](const auto& entry) {
            if (!leads(entry.first) || !has_its_name(*entry.second)) let_go(*entry.second);
            return !entry.second->is_wanted;
        });
        for (const TopicId id : views_) {
            const node::TopicView* const topic = core_.view->find(id);
            if (topic == nullptr || kept_.contains(id) || !leads(id)) continue;
            kept_[id] = std::make_shared<Kept>(id, topic->topic->name);
            core_.ports.spawn.spawn(keep(kept_[id]));
        }
        // Clear errors that another node or client has stored on a working view. An idle view would
        // not notice them for a minute.
        for (const auto& [id, kept] : kept_) {
            const bool runs = kept->session != nullptr && kept->has_refreshed;
            if (runs && !shown_error(*kept).empty()) core_.ports.spawn.spawn(show_error(kept, ""));
        }
        const bool may_move = core_.shared.cluster != nullptr && !views_.empty();
        (void)co_await changed_.wait_until(clock, may_move ? clock.now() + kLeadInterval : kNever);
    }
    while (work_.held() > 0) co_await work_.left().wait();
    if (client_ != nullptr) co_await client_->close();
    client_.reset();
}

void ViewRefresher::interrupt() {
    is_stopping_ = true;
    for (const auto& [id, kept] : kept_) let_go(*kept);
    if (client_ != nullptr) client_->end();
    changed_.notify_all();
}

port::Task<void> ViewRefresher::keep(KeptPtr kept) {
    const port::Gate::Hold hold = work_.enter();
    port::Clock& clock = core_.ports.clock;
    Duration pause = kJobRetry.first;
    for (bool is_shown = false; kept->is_wanted && service_.is_compiling();) {
        if (!is_shown) is_shown = co_await show_waiting(kept);
        if (kept->is_wanted) (void)co_await changed_.wait_until(clock, clock.now() + seconds(1));
    }
    Instant stands_since = clock.now();
    while (kept->is_wanted) {
        const wire::Error error = co_await attempt(kept);
        if (kept->has_refreshed) stands_since = clock.now();
        pause = kept->has_refreshed ? kJobRetry.first : kJobRetry.after(pause);
        if (!kept->is_wanted || !views_.contains(kept->id)) break;
        const Duration stalled_for = clock.now() - stands_since;
        if (!may_pass(error) || stalled_for >= kTransientErrorGrace) {
            co_await show_error(kept, reason_for_readers(error));
        } else {
            pause = std::min(pause, seconds(1));
        }
        if (core_.shared.cluster != nullptr && !is_stopping_ && is_engine_unusable(error) &&
            stalled_for >= transfer_delay(core_, kept->id)) {
            co_await transfer_view(&core_, kept->id);
        }
        if (!is_stopping_) co_await port::sleep_for(clock, kJobRetry.first);
        if (kept->is_wanted) (void)co_await changed_.wait_until(clock, clock.now() + pause);
    }
    if (is_stopping_ || (views_.contains(kept->id) && has_its_name(*kept))) co_return;
    while (kept->is_telling) co_await work_.left().wait();
    // If the deletion fails, the consumer group expires eventually.
    (void)co_await client::delete_group(cluster(), schema::lag_group_of(kept->name),
                                        cluster().default_deadline());
}

port::Task<bool> ViewRefresher::show_waiting(KeptPtr kept) {
    const std::string group = schema::lag_group_of(kept->name);
    const Instant deadline = cluster().default_deadline();
    auto offsets = co_await client::committed_offsets(cluster(), group, deadline);
    // A view without committed offsets is already listed as "filling", so it needs no waiting
    // marker.
    if (!offsets || offsets->empty() || !kept->is_wanted) co_return offsets.has_value();
    for (client::CommittedOffset& one : *offsets)
        if (!one.metadata.ends_with(kWaitingNote)) one.metadata += kWaitingNote;
    const auto committed =
        co_await client::commit_offsets(cluster(), group, {}, *std::move(offsets), deadline);
    co_return committed.has_value();
}

port::Task<wire::Error> ViewRefresher::attempt(KeptPtr kept) {
    kept->has_refreshed = false;
    auto owner = access::parse_caller(query_of(*kept).owner);
    if (!owner)
        co_return wire::Error{.sqlstate = sqlstate::kInsufficientPrivilege,
                              .message = "it has no owner"};
    wire::HttpStatement statement{.text = "REFRESH MATERIALIZED VIEW " +
                                          in_quotes(kept->name, '"') +
                                          std::string(schema::kKeepingEnding),
                                  .format = wire::RowFormat::kCsv,
                                  .names_topics = true};
    auto session =
        co_await service_.connect(core_.ports.spawn, *std::move(owner), std::move(statement));
    if (!session) co_return std::move(session).error();
    kept->session = session->get();
    wire::Response answer{.next = wire::Next::kOutput};
    while (kept->is_wanted && answer.next == wire::Next::kOutput) {
        answer = co_await (*session)->advance({});
        note_progress(kept, as_text(answer.bytes.view()));
        if (kept->has_refreshed && !answer.error) co_await show_error(kept, "");
    }
    kept->session = nullptr;
    co_await (*session)->close();
    co_return answer.error.value_or(
        wire::Error{.sqlstate = sqlstate::kQueryCanceled, .message = "it was stopped"});
}

/// The lines are CSV without quotes: topic, partition, offset, and a note.
void ViewRefresher::note_progress(const KeptPtr& kept, std::string_view lines) {
    const auto inputs = query_of(*kept).inputs;
    std::vector<client::CommittedOffset> offsets;
    for (const std::string_view line : split_at(lines, '\n')) {
        const std::vector<std::string_view> cells = split_at(line, ',');
        if (cells.size() != 4) continue;
        const auto partition = metadata::parse_integer(cells[1]);
        const auto offset = metadata::parse_integer(cells[2]);
        if (!partition || !offset) continue;
        kept->has_refreshed = true;
        for (const std::string_view field : split_at(cells[3], ';'))
            if (field.starts_with(kErrorsField))
                kept->errors = std::max<std::int64_t>(
                    metadata::parse_integer(field.substr(kErrorsField.size())).value_or(0), 0);
        // These offsets are committed as the node's owner, so ignore topics that are not inputs.
        if (std::ranges::count(inputs, cells[0], &schema::LiveInput::topic) == 0) continue;
        offsets.push_back({.topic = std::string(cells[0]),
                           .partition = static_cast<std::int32_t>(*partition),
                           .offset = Offset(*offset),
                           .metadata = std::string(cells[3])});
    }
    if (offsets.empty()) return;
    kept->untold = std::move(offsets);
    if (!std::exchange(kept->is_telling, true)) core_.ports.spawn.spawn(commit_progress(kept));
}

port::Task<void> ViewRefresher::commit_progress(KeptPtr kept) {
    const port::Gate::Hold hold = work_.enter();
    while (kept->is_wanted && !kept->untold.empty()) {
        // If this fails, the group overstates its lag until the next commit.
        (void)co_await client::commit_offsets(cluster(), schema::lag_group_of(kept->name), {},
                                              std::exchange(kept->untold, {}),
                                              cluster().default_deadline());
    }
    kept->is_telling = false;
}

port::Task<void> ViewRefresher::show_error(KeptPtr kept, std::string reason) {
    if (!kept->is_wanted || shown_error(*kept) == reason) co_return;
    if (reason.empty() && std::exchange(kept->is_clearing, true)) co_return;
    const port::Gate::Hold hold = work_.enter();
    std::vector<client::SettingChange> changes;
    changes.push_back({.name = std::string(schema::kLiveErrorSetting), .value = std::nullopt});
    if (reason.empty()) {
        core_.ports.log.info("a live view has resumed", {{"view", kept->name}});
    } else {
        core_.ports.log.warn("a live view has stopped refreshing",
                             {{"view", kept->name}, {"reason", reason}});
        changes.back().value = std::move(reason);
    }
    // If this fails, the next attempt or report sets it again.
    (void)co_await client::alter_settings(
        cluster(), {.kind = client::ConfigTarget::Kind::kTopic, .name = kept->name},
        std::move(changes), false, cluster().default_deadline());
    kept->is_clearing = false;
}

void ViewRefresher::measure(node::MetricSums& sums) const {
    const auto is_broken = [this](const auto& entry) {
        return !shown_error(*entry.second).empty();
    };
    sums.gauge("dlog_live_views", "Live views that this node keeps up to date.", kept_.size());
    sums.gauge("dlog_live_views_broken", "Live views on this node that have stopped with an error.",
               static_cast<std::uint64_t>(std::ranges::count_if(kept_, is_broken)));
    std::uint64_t errors = 0;
    for (const auto& [id, kept] : kept_) errors += static_cast<std::uint64_t>(kept->errors);
    sums.gauge("dlog_live_view_errors",
               "Records that have failed the queries of this node's live views, and were skipped.",
               errors);
}

}  // namespace dlog::supervisor
