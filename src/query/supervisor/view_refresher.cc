#include "supervisor/view_refresher.h"

#include <algorithm>
#include <utility>

#include "access/caller_text.h"
#include "base/log.h"
#include "base/quotes.h"
#include "base/split.h"
#include "base/text.h"
#include "client/admin/admin.h"
#include "client/admin/transaction_admin.h"
#include "live/definition.h"
#include "live/progress.h"
#include "metadata/config_definition.h"
#include "node/first_leader.h"
#include "port/clock.h"
#include "schema/live.h"
#include "supervisor/topic_settings.h"
#include "supervisor/requests/writer.h"

namespace dlog::supervisor {

namespace {

/// In a cluster the keeper looks so often which views its node leads.
constexpr Duration kLeadInterval = milliseconds(100);
/// The pause between two attempts doubles while they fail.
constexpr Duration kRetryLeast = milliseconds(100);
constexpr Duration kRetryMost = seconds(30);
/// An error that may pass by itself is shown after the view has stood still for so long.
constexpr Duration kTransientErrorGrace = seconds(5);
constexpr std::size_t kReasonBytesMost = 500;
/// `dlog view` finds it in the metadata of the group's offsets, until the next report replaces
/// that.
constexpr std::string_view kWaitingNote = ";waiting=engine";

bool is_live(const node::TopicView* topic) {
    return topic != nullptr && !setting_of(*topic, schema::kLiveQuerySetting).empty();
}

/// Lost connections, conflicts, failovers and the end of an engine.
bool may_pass(const wire::Error& error) {
    const std::string_view group = std::string_view(error.sqlstate).substr(0, 2);
    return group == "08" || group == "40" || group == "53" || group == "57" || group == "XX" ||
           error.sqlstate == "55006";
}

/// The view's readers get this text, and they may have no right to its inputs. So it repeats no
/// message that could quote a value.
std::string reason_of(const wire::Error& error) {
    const std::string_view group = std::string_view(error.sqlstate).substr(0, 2);
    const bool names_no_value = group == "42" || group == "53" || group == "54" || group == "55" ||
                                group == "57" || group == "08" || group == "0A";
    const std::string text = names_no_value ? printable(error.message.substr(0, kReasonBytesMost))
                                            : "its query fails; REFRESH shows its owner the error";
    // The reason of a view that this one reads has its code already.
    if (text.contains(" (SQLSTATE ")) return text;
    return text + " (SQLSTATE " + printable(error.sqlstate.substr(0, 5)) + ')';
}

}  // namespace

void ViewKeeper::note_change(const node::TopicView* before, const node::TopicView* after) {
    if (is_live(before)) views_.erase(before->topic->id);
    // A copy gets its rows from the node that keeps the original.
    if (is_live(after) && !after->config.is_copy) views_.insert(after->topic->id);
}

void ViewKeeper::wake() {
    changed_.notify_all();
}

bool ViewKeeper::leads(TopicId view) const {
    return views_.contains(view) && node::first_leader(core_, view) == core_.config.node_id;
}

std::string_view ViewKeeper::setting(const Kept& kept, std::string_view name) const {
    // The node forgets its topics when it stops, and an engine's last answer may come later.
    const node::TopicView* const topic =
        core_.view == nullptr ? nullptr : core_.view->find(kept.id);
    return topic == nullptr ? std::string_view() : setting_of(*topic, name);
}

void ViewKeeper::let_go(Kept& kept) {
    if (std::exchange(kept.is_wanted, false) && kept.session != nullptr) {
        kept.session->interrupt(wire::Interrupt::kUnwanted);
    }
}

client::Cluster& ViewKeeper::cluster() {
    if (client_ == nullptr) {
        client_ = std::make_unique<InnerClient>(core_, access_, access::Caller{.is_owner = true});
        if (is_stopping_) client_->end();
    }
    return client_->cluster();
}

port::Task<void> ViewKeeper::run() {
    port::Clock& clock = core_.ports.clock;
    while (!is_stopping_) {
        std::erase_if(kept_, [this](const auto& entry) {
            if (!leads(entry.first)) let_go(*entry.second);
            return !entry.second->is_wanted;
        });
        for (const TopicId id : views_) {
            const node::TopicView* const topic = core_.view->find(id);
            if (topic == nullptr || kept_.contains(id) || !leads(id)) continue;
            kept_[id] = std::make_shared<Kept>(id, topic->topic->name);
            core_.ports.spawn.spawn(keep(kept_[id]));
        }
        // Somebody else may have set an error. A view that rests would not notice for a minute.
        for (const auto& [id, kept] : kept_) {
            const bool runs = kept->session != nullptr && kept->has_refreshed;
            if (runs && !setting(*kept, schema::kLiveErrorSetting).empty())
                core_.ports.spawn.spawn(show_error(kept, ""));
        }
        const bool may_move = core_.shared.cluster != nullptr && !views_.empty();
        (void)co_await changed_.wait_until(clock, may_move ? clock.now() + kLeadInterval : kNever);
    }
    while (work_.held() > 0) co_await work_.left().wait();
    if (client_ != nullptr) co_await client_->close();
    client_.reset();
}

void ViewKeeper::interrupt() {
    is_stopping_ = true;
    for (const auto& [id, kept] : kept_) let_go(*kept);
    if (client_ != nullptr) client_->end();
    changed_.notify_all();
}

port::Task<void> ViewKeeper::keep(KeptPtr kept) {
    const port::Gate::Hold hold = work_.enter();
    port::Clock& clock = core_.ports.clock;
    Duration pause = kRetryLeast;
    co_await retain_tombstones(kept);
    for (bool is_shown = false; kept->is_wanted && service_.is_compiling();) {
        if (!is_shown) is_shown = co_await show_waiting(kept);
        if (kept->is_wanted) (void)co_await changed_.wait_until(clock, clock.now() + seconds(1));
    }
    Instant stands_since = clock.now();
    while (kept->is_wanted) {
        const wire::Error error = co_await attempt(kept);
        if (kept->has_refreshed) stands_since = clock.now();
        pause = kept->has_refreshed ? kRetryLeast : std::min(pause + pause, kRetryMost);
        if (!kept->is_wanted || !views_.contains(kept->id)) break;
        if (error.sqlstate == "55006") co_await end_transactions(kept->name);
        if (!may_pass(error) || clock.now() - stands_since >= kTransientErrorGrace) {
            co_await show_error(kept, reason_of(error));
        } else {
            pause = std::min(pause, seconds(1));
        }
        if (!is_stopping_) co_await port::sleep_for(clock, kRetryLeast);
        if (kept->is_wanted) (void)co_await changed_.wait_until(clock, clock.now() + pause);
    }
    if (is_stopping_ || views_.contains(kept->id)) co_return;
    while (kept->is_telling) co_await work_.left().wait();
    // If this fails, the group expires.
    (void)co_await client::delete_group(cluster(), schema::lag_group_of(kept->name),
                                        cluster().default_deadline());
}

port::Task<void> ViewKeeper::retain_tombstones(KeptPtr kept) {
    const auto definition = live::read_definition(setting(*kept, schema::kLiveQuerySetting));
    if (!definition || !definition->closes_windows() ||
        !setting(*kept, live::kTombstoneRetentionSetting).empty())
        co_return;
    std::vector<client::SettingChange> changes;
    changes.push_back(
        {.name = live::kTombstoneRetentionSetting, .value = live::kTombstoneRetentionMs});
    const auto changed = co_await client::alter_settings(
        cluster(), {.kind = client::ConfigTarget::Kind::kTopic, .name = kept->name},
        std::move(changes), false, cluster().default_deadline());
    if (!changed && kept->is_wanted)
        core_.ports.log.warn("cannot set delete.retention.ms of a view; the next start retries",
                             {{"view", kept->name}});
}

port::Task<bool> ViewKeeper::show_waiting(KeptPtr kept) {
    const std::string group = schema::lag_group_of(kept->name);
    const Instant deadline = cluster().default_deadline();
    auto offsets = co_await client::committed_offsets(cluster(), group, deadline);
    // A view without offsets is listed as filling.
    if (!offsets || offsets->empty() || !kept->is_wanted) co_return offsets.has_value();
    for (client::CommittedOffset& one : *offsets)
        if (!one.metadata.ends_with(kWaitingNote)) one.metadata += kWaitingNote;
    const auto committed =
        co_await client::commit_offsets(cluster(), group, {}, *std::move(offsets), deadline);
    co_return committed.has_value();
}

port::Task<wire::Error> ViewKeeper::attempt(KeptPtr kept) {
    kept->has_refreshed = false;
    auto owner = access::parse_caller(setting(*kept, schema::kLiveOwnerSetting));
    if (!owner) co_return wire::Error{.sqlstate = "42501", .message = "it has no owner"};
    wire::HttpStatement statement{.text = "REFRESH MATERIALIZED VIEW " +
                                          in_quotes(kept->name, '"') +
                                          std::string(schema::kKeepingEnding),
                                  .format = wire::RowFormat::kCsv};
    auto session =
        co_await service_.connect(core_.ports.spawn, *std::move(owner), std::move(statement));
    if (!session) co_return std::move(session).error();
    kept->session = session->get();
    wire::Answer answer{.next = wire::Next::kOutput};
    while (kept->is_wanted && answer.next == wire::Next::kOutput) {
        answer = co_await (*session)->advance({});
        note_progress(kept, as_text(answer.bytes.view()));
        if (kept->has_refreshed && !answer.error) co_await show_error(kept, "");
    }
    kept->session = nullptr;
    co_await (*session)->close();
    co_return answer.error.value_or(wire::Error{.sqlstate = "57014", .message = "it was stopped"});
}

/// The lines are CSV without quotes: topic, partition, offset, and a note.
void ViewKeeper::note_progress(const KeptPtr& kept, std::string_view lines) {
    const auto inputs = schema::parse_inputs(setting(*kept, schema::kLiveInputsSetting));
    std::vector<client::CommittedOffset> offsets;
    for (const std::string_view line : split_at(lines, '\n')) {
        const std::vector<std::string_view> cells = split_at(line, ',');
        if (cells.size() != 4) continue;
        const auto partition = metadata::parse_integer(cells[1]);
        const auto offset = metadata::parse_integer(cells[2]);
        if (!partition || !offset) continue;
        kept->has_refreshed = true;
        // The node's owner commits these, so the engine must not name other topics.
        if (std::ranges::count(inputs, cells[0], &schema::LiveInput::topic) == 0) continue;
        offsets.push_back({.topic = std::string(cells[0]),
                           .partition = static_cast<std::int32_t>(*partition),
                           .offset = Offset(*offset),
                           .metadata = std::string(cells[3])});
    }
    if (offsets.empty()) return;
    kept->untold = std::move(offsets);
    if (!std::exchange(kept->is_telling, true)) core_.ports.spawn.spawn(tell_progress(kept));
}

port::Task<void> ViewKeeper::tell_progress(KeptPtr kept) {
    const port::Gate::Hold hold = work_.enter();
    while (kept->is_wanted && !kept->untold.empty()) {
        // If this fails, the group shows too much lag until the next one.
        (void)co_await client::commit_offsets(cluster(), schema::lag_group_of(kept->name), {},
                                              std::exchange(kept->untold, {}),
                                              cluster().default_deadline());
    }
    kept->is_telling = false;
}

port::Task<void> ViewKeeper::show_error(KeptPtr kept, std::string reason) {
    if (!kept->is_wanted || setting(*kept, schema::kLiveErrorSetting) == reason) co_return;
    if (reason.empty() && std::exchange(kept->is_clearing, true)) co_return;
    const port::Gate::Hold hold = work_.enter();
    std::vector<client::SettingChange> changes;
    changes.push_back({.name = std::string(schema::kLiveErrorSetting), .value = std::nullopt});
    if (reason.empty()) {
        core_.ports.log.info("a live view goes on", {{"view", kept->name}});
    } else {
        core_.ports.log.warn("a live view has stopped", {{"view", kept->name}, {"reason", reason}});
        changes.back().value = std::move(reason);
    }
    // If this fails, the next attempt or report sets it again.
    (void)co_await client::alter_settings(
        cluster(), {.kind = client::ConfigTarget::Kind::kTopic, .name = kept->name},
        std::move(changes), false, cluster().default_deadline());
    kept->is_clearing = false;
}

port::Task<void> ViewKeeper::end_transactions(std::string view) {
    const Instant deadline = cluster().default_deadline();
    const auto open = co_await client::open_transactions(cluster(), std::move(view), deadline);
    if (!open || open->empty()) co_return;
    client::TransactionFilter filter;
    for (const client::OpenTransaction& one : *open) filter.producer_ids.push_back(one.producer_id);
    const auto known = co_await client::list_transactions(cluster(), std::move(filter), deadline);
    if (!known) co_return;
    const std::string own = TransactionNames::prefix_of(core_.config.node_id);
    for (const client::TransactionSummary& one : *known) {
        if (!one.id.starts_with(TransactionNames::kPrefix) || one.id.starts_with(own)) continue;
        (void)co_await client::terminate_transaction(cluster(), one.id, deadline);
    }
}

void ViewKeeper::measure(node::MetricSums& sums) const {
    const auto is_broken = [this](const auto& entry) {
        return !setting(*entry.second, schema::kLiveErrorSetting).empty();
    };
    sums.gauge("dlog_live_views", "Live views that this node keeps up to date.", kept_.size());
    sums.gauge("dlog_live_views_broken", "Those of them that have stopped for an error.",
               static_cast<std::uint64_t>(std::ranges::count_if(kept_, is_broken)));
}

}  // namespace dlog::supervisor
