#include "kafka/gateway.h"

#include <cstring>
#include <optional>
#include <utility>
#include <variant>

#include "control/batch_calls.h"
#include "control/caller_fields.h"
#include "control/controller_calls.h"
#include "kafka/api_table.h"
#include "kafka/audit_events.h"
#include "kafka/client_throttle.h"
#include "kafka/core_affinity.h"
#include "kafka/handshake.h"
#include "kafka/internal_net.h"
#include "kafka/internal_produce.h"
#include "kafka/share/share_service.h"
#include "metadata/scram_users.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "node/metric_sums.h"
#include "port/spawn.h"
#include "replicas/call_body.h"
#include "replicas/call_kinds.h"

namespace dlog::kafka {

using port::Task;

Gateway::Gateway(node::Core& core)
    : guard_(core.part<guard::CoreGuard>()),
      sessions_(core.config.fetch_session_slots_max),
      connections_(core.metrics.connections_open) {
    acceptor_.emplace(guard_, [this](guard::AcceptedClient accepted_client) {
        receive(std::move(accepted_client));
    });
}

void Gateway::measure(node::MetricSums& sums) const {
    sums.gauge("dlog_fetch_sessions", "Incremental fetch sessions.", sessions_.size());
    sums.counter("dlog_fetch_session_evictions_total", "Fetch sessions evicted from the cache.",
                 sessions_.evictions());
}

void Gateway::receive(guard::AcceptedClient accepted_client) {
    const node::Listener& listener = *accepted_client.listener;
    const bool is_private = accepted_client.is_private();
    Arrival arrival{.connection = std::move(accepted_client.connection),
                    .admission = std::move(accepted_client.admission),
                    .listener = &listener,
                    .caller = std::move(accepted_client.caller)};
    arrival.is_private = is_private;
    core().ports.spawn.spawn(requires_sasl(listener.protocol) ? meet(this, std::move(arrival))
                                                              : serve(this, std::move(arrival)));
}

Task<void> Gateway::meet(Gateway* self, Arrival arrival) {
    const port::Gate::Hold hold = self->core().work.enter();
    auto client = co_await authenticate_client(self, arrival.connection.get(), arrival.is_private);
    if (!client || self->core().stopping.is_raised()) co_return;
    arrival.caller = std::move(client->caller);
    arrival.session = client->session;
    arrival.unread = std::move(client->unread);
    arrival.software = std::move(client->software);
    co_await serve(self, std::move(arrival));
}

void Gateway::view_changed(const std::vector<coordination::DeletedTopic>& /*deleted_topics*/) {
    connections_.close_if([](const ClientConnection& one) { return one.has_deleted_user(); });
}

void Gateway::close() {
    acceptor_->close();
    connections_.close_all();
}

Task<void> Gateway::serve(Gateway* self, Arrival arrival) {
    node::Core& core = self->core();
    const port::Gate::Hold hold = core.work.enter();
    std::optional<CoreId> next_home;
    std::optional<Arrival> departure;
    std::vector<ShareSessionKey> share_sessions;
    {
        ClientConnection connection(*self, std::move(arrival));
        {
            const guard::OpenConnections<ClientConnection>::Entry entry(self->connections_,
                                                                        connection);
            next_home = co_await connection.run();
        }
        const bool leaves = next_home || connection.begins_sql();
        if (leaves && !core.stopping.is_raised()) departure = connection.depart();
        share_sessions = connection.take_share_sessions();
    }
    if (departure && next_home) {
        departure->share_sessions = std::move(share_sessions);
    } else if (!share_sessions.empty() && !core.stopping.is_raised()) {
        co_await close_share_sessions(&core, std::move(share_sessions));
    }
    if (departure && !next_home) {
        const Instant ends = departure->session ? departure->session->ends : kNever;
        self->sql_acceptor_({.connection = std::move(departure->connection),
                             .admission = std::move(departure->admission),
                             .listener = departure->listener,
                             .caller = std::move(departure->caller),
                             .ends = ends});
        co_return;
    }
    if (departure) {
        ++core.metrics.connections_moved;
        co_await hand_on(self, *next_home, *std::move(departure));
    }
}

/// Moves the connection to core `next` and returns on the original core. The original core's
/// shutdown waits for the move, so that the connection is then closed on its new core.
Task<void> Gateway::hand_on(Gateway* self, CoreId next, Arrival departure) {
    node::Core& home = self->core();
    co_await node::on(&home, &home.other(next), [&departure](node::Core& there) {
        auto& gateway = there.part<Gateway>();
        const bool is_there =
            !there.stopping.is_raised() &&
            gateway.guard().net_of(*departure.listener).adopt(*departure.connection);
        Arrival arrival = std::move(departure);
        if (is_there) there.ports.spawn.spawn(serve(&gateway, std::move(arrival)));
    });
}

namespace {

Buffer concatenate_parts(const std::vector<port::OutPart>& parts) {
    std::size_t size = 0;
    for (const port::OutPart& part : parts) size += std::get<Buffer>(part).size();
    Buffer all = Buffer::allocate(size);
    std::size_t at = 0;
    for (const port::OutPart& part : parts) {
        const Buffer& bytes = std::get<Buffer>(part);
        std::memcpy(all.mutable_data() + at, bytes.data(), bytes.size());
        at += bytes.size();
    }
    return all;
}

}  // namespace

std::vector<node::Call> Gateway::calls() {
    return {{replicas::kClientCall,
             [](node::Core& core, Buffer question) {
                 return answer_client_call(&core, std::move(question));
             }},
            {replicas::kInnerCall, answer_inner_call},
            {replicas::kBatchesCall, [](node::Core& core, Buffer request) {
                 return control::serve_batches_call(&core, std::move(request), produce_inner);
             }}};
}

Task<std::optional<Buffer>> Gateway::answer_client_call(node::Core* core, Buffer question) {
    if (!co_await control::is_controller(*core) || core->stopping.is_raised()) {
        co_return std::nullopt;
    }
    auto call = replicas::decode_body<control::ClientCall>(question.view());
    if (!call) co_return std::nullopt;
    co_return co_await core->part<Gateway>().answer(*std::move(call));
}

Task<std::optional<Buffer>> Gateway::answer(control::ClientCall call) {
    node::Core& here = core();
    const ApiEntry* const api = find_api(call.api_key);
    // Only controller APIs are accepted, plus proofs of metadata records and unclean elections.
    constexpr auto kProve = static_cast<std::int16_t>(protocol::ApiKey::kProveRecord);
    constexpr auto kElect = static_cast<std::int16_t>(protocol::ApiKey::kElectLeaders);
    const bool is_answered =
        api != nullptr && (api->is_for_controller || api->key == kProve || api->key == kElect);
    const bool is_known = is_answered && api->serves(call.api_version);
    // Handlers need a metadata snapshot, which a core has only while its node is serving.
    if (!is_known || here.view == nullptr) co_return std::nullopt;
    const auto principal = access::parse_principal(call.principal);
    if (!principal && !call.is_for_node) co_return std::nullopt;
    access::Caller caller = control::take_caller(call, principal.value_or(access::Principal()));
    caller.is_owner |= call.is_for_node;
    caller.has_token = call.has_token;
    caller.user_id = call.user_id;
    caller.password_id = call.password_id;
    // The sender may not know yet that the user was deleted, or created again.
    if (metadata::is_deleted(here.view->state(), caller)) co_return std::nullopt;
    ClientThrottle throttle(guard_, {});
    RequestQuota quota = throttle.begin(caller.principal.name, call.client_id);
    Affinity affinity(here.id(), here.ports.spawn.core_count());
    Request request{.core = &here,
                    .gateway = this,
                    .api = api,
                    .version = call.api_version,
                    .correlation_id = call.correlation_id,
                    .client_id = call.client_id,
                    .peer = call.peer,
                    .caller = &caller,
                    .body = call.body,
                    .received = here.ports.clock.now(),
                    .affinity = &affinity,
                    .quota = &quota};
    const Response response = call.is_for_node ? co_await api->handler(std::move(request))
                                               : co_await handle_audited(std::move(request));
    if (!response.broken.empty()) co_return std::nullopt;
    const Buffer frame = concatenate_parts(response.parts);
    control::ClientCallReply answer;
    answer.frame = frame.view();
    answer.offset = (co_await control::replayed_offset(here)).value;
    co_return replicas::encode_body(std::move(answer));
}

}  // namespace dlog::kafka
