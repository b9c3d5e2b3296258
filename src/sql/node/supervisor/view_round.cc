#include "supervisor/view_round.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "access/caller_text.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "lockmanager/transaction.h"
#include "metadata/topic_config.h"
#include "port/clock.h"
#include "schema/live.h"
#include "snapshots/cuts.h"
#include "supervisor/requests/topic_identity.h"
#include "supervisor/view_refresher.h"

namespace dlog::supervisor {

namespace {

/// The limit on all waits for locks together, during which the round holds other owners' locks.
constexpr Duration kRoundLockWait = milliseconds(500);
constexpr Duration kRoundSnapshotWait = seconds(5);
/// How often the round checks whether its statement was interrupted.
constexpr Duration kRoundCheckInterval = milliseconds(100);

bool is_refreshed_here(const node::TopicView* topic) {
    return topic != nullptr && topic->descriptor().is_live() &&
           topic->descriptor().model() == schema::Model::kTable && !topic->config.is_copy;
}

class ViewRound {
  public:
    ViewRound(Service& service, NodeLog& log, std::int32_t process)
        : service_(service), log_(log), core_(log.core()), process_(process) {}

    port::Task<contract::Result<live::Round>> run(std::vector<std::string> views) {
        for (const std::string& name : views) {
            DLOG_CO_TRY(log_.check_read(name));
            if (!is_refreshed_here(core_.view->find(std::string_view(name))))
                co_return contract::fail(sqlstate::kSerializationFailure,
                                         in_quotes(name, '"') + " is no materialized view");
        }
        DLOG_CO_TRY_ASSIGN(const auto order, live::refresh_order(views, [this](const auto& name) {
                               return add_member(name);
                           }));
        if (const auto prepared = co_await prepare(&order); !prepared) error_ = prepared.error();
        for (auto& [name, member] : members_) core_.ports.spawn.spawn(take_part(&member));
        port::Clock& clock = core_.ports.clock;
        while (std::ranges::any_of(members_, [](const auto& one) { return !one.second.is_done; })) {
            (void)co_await changed_.wait_until(clock, clock.now() + kRoundCheckInterval);
            if (*log_.interruption()) cancel();
        }
        while (tasks_.held() > 0) co_await tasks_.left().wait();
        // The last task is still on the stack.
        co_await port::yield(core_.ports.spawn);
        if (error_) co_return std::unexpected(*error_);
        live::Round result{.snapshot = round_.snapshot};
        for (const std::string& name : views)
            result.view_ends.insert(*round_.view_ends.find(id_text(members_.at(name).id)));
        co_return result;
    }

  private:
    struct Member {
        TopicId id;
        std::string name;
        std::optional<access::Caller> owner;
        std::vector<std::string> inputs = {};
        std::unique_ptr<lockmanager::Transaction> lock = nullptr;
        Session* session = nullptr;
        bool is_done = false;
    };

    /// Returns the view's input views.
    std::vector<std::string> add_member(const std::string& name) {
        const node::TopicView& topic = *core_.view->find(std::string_view(name));
        Member& member =
            members_[name] = {.id = topic.topic->id,
                              .name = name,
                              .owner = access::parse_caller(topic.descriptor().live.owner)};
        for (const schema::LiveInput& input : topic.descriptor().live.inputs)
            if (is_refreshed_here(core_.view->find(std::string_view(input.topic))) &&
                owner_may_read(member, input.topic))
                member.inputs.push_back(input.topic);
        return member.inputs;
    }

    /// A view's list of inputs is untrusted, because its creator can name any topic.
    bool owner_may_read(const Member& member, std::string_view topic) const {
        return member.owner && core_.view->state().rules().may(core_.config.access, *member.owner,
                                                               access::Operation::kRead,
                                                               access::ResourceType::kTopic, topic);
    }

    /// Steps 1 and 2.
    port::Task<contract::Result<void>> prepare(const std::vector<std::string>* order) {
        port::Clock& clock = core_.ports.clock;
        const Instant deadline = clock.now() + kRoundLockWait;
        for (auto name = order->rbegin(); name != order->rend(); ++name) {
            Member& member = members_.at(*name);
            member.lock = std::make_unique<lockmanager::Transaction>(
                core_.part<lockmanager::LockManager>(),
                lockmanager::Requester{
                    .process = process_,
                    .user = access::charged_principal(log_.privileges().caller()),
                    .is_interrupted = log_.interruption()});
            // The timeout 0 would mean no limit.
            const std::int64_t wait_ms =
                std::max<std::int64_t>((deadline - clock.now()).ns / milliseconds(1).ns, 1);
            const auto locked = co_await member.lock->lock_table(
                {.topic = member.id, .options = {.timeout_ms = wait_ms}}, true);
            if (!locked) co_return std::unexpected(error_of(member, locked.error()));
        }
        auto found = co_await snapshots::find_cuts(
            &core_, {.partitions = {}, .deadline = clock.now() + kRoundSnapshotWait});
        if (!found) co_return contract::fail(sqlstate::kCannotConnectNow, found.error().message);
        round_.snapshot = {.time_ns = found->snapshot.time.value,
                           .unpolled_nodes = std::move(found->snapshot.unpolled_nodes)};
        co_return {};
    }

    /// Step 3. After an error of the round, it only unlocks the view.
    port::Task<void> take_part(Member* member) {
        const port::Gate::Hold hold = tasks_.enter();
        const auto is_done = [this](const std::string& name) { return members_.at(name).is_done; };
        while (!error_ && !std::ranges::all_of(member->inputs, is_done)) co_await changed_.wait();
        if (!error_) {
            const contract::Result<void> refreshed = co_await refresh(member);
            if (!refreshed && !error_) error_ = error_of(*member, refreshed.error());
        }
        if (member->lock != nullptr) co_await member->lock->release();
        member->is_done = true;
        changed_.notify_all();
    }

    port::Task<contract::Result<void>> refresh(Member* member) {
        if (!member->owner)
            co_return contract::fail(sqlstate::kInsufficientPrivilege, "it has no owner");
        live::Round known{.snapshot = round_.snapshot};
        for (const std::string& name : member->inputs)
            known.view_ends.insert(*round_.view_ends.find(id_text(members_.at(name).id)));
        wire::HttpStatement statement{.text = "REFRESH MATERIALIZED VIEW " +
                                              in_quotes(member->name, '"') + " IN ROUND '" +
                                              live::round_text(known) + "'",
                                      .format = wire::NoRows(),
                                      .names_topics = true};
        DLOG_CO_TRY_ASSIGN(
            const std::unique_ptr<Session> session,
            co_await service_.connect(core_.ports.spawn, *member->owner, std::move(statement)));
        member->session = session.get();
        const wire::Response response = co_await session->advance({});
        member->session = nullptr;
        co_await session->close();
        if (response.error) co_return std::unexpected(*response.error);
        if (!response.changed_rows)
            co_return contract::fail(sqlstate::kInternalError, "its refresh has no result");
        round_.view_ends[id_text(member->id)] = static_cast<std::int64_t>(*response.changed_rows);
        co_return {};
    }

    void cancel() {
        error_ = {.sqlstate = sqlstate::kQueryCanceled,
                  .message = "canceling statement due to user request"};
        for (const auto& [name, member] : members_)
            if (member.session != nullptr) member.session->interrupt(wire::Interrupt::kUnwanted);
    }

    /// The user may lack access to the view and its inputs.
    contract::Error error_of(const Member& member, const contract::Error& error) const {
        if (!log_.may_know(member.name))
            return {.sqlstate = error.sqlstate,
                    .message = "cannot refresh a view that an input view reads"};
        return {.sqlstate = error.sqlstate,
                .message = "cannot refresh the input view " + in_quotes(member.name, '"') + ": " +
                           reason_for_readers(error)};
    }

    Service& service_;
    NodeLog& log_;
    node::Core& core_;
    const std::int32_t process_;
    std::map<std::string, Member> members_;
    live::Round round_;
    std::optional<contract::Error> error_;  ///< the first one
    port::Notifier changed_;
    port::Gate tasks_;
};

}  // namespace

port::Task<contract::Result<live::Round>> run_view_round(Service* service, NodeLog* log,
                                                         std::int32_t process,
                                                         std::vector<std::string> views) {
    ViewRound round(*service, *log, process);
    co_return co_await round.run(std::move(views));
}

}  // namespace dlog::supervisor
