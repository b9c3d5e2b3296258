#include "kafka/connection.h"

#include <algorithm>
#include <utility>

#include "access/tenant.h"
#include "base/assert.h"
#include "base/log.h"
#include "kafka/api_table.h"
#include "kafka/audit_events.h"
#include "kafka/authorization.h"
#include "kafka/capabilities.h"
#include "kafka/forwarding.h"
#include "kafka/gateway.h"
#include "kafka/handlers/handlers.h"
#include "kafka/internal_net.h"
#include "kafka/loop_budget.h"
#include "kafka/tracer.h"
#include "node/core.h"
#include "node/health.h"
#include "node/node_config.h"
#include "node/peer_address.h"
#include "port/ports.h"
#include "port/proxied_connection.h"
#include "port/spawn.h"
#include "port/turn.h"
#include "protocol/range_client.h"
#include "protocol/reader.h"

namespace dlog::kafka {

namespace {

/// How often a muted connection checks whether its quotas were raised.
constexpr Duration kMuteCheckInterval = seconds(1);

/// The maximum size of one write, so that the watchdog sees a slow reader make progress.
constexpr std::size_t kWriteBytesMax = 1 << 20;

/// The minimum rate, in bytes per second, at which a large frame must arrive while other requests
/// wait for memory. The stall timeout is allowed in addition.
constexpr std::int64_t kLargeFrameRateMin = 1 << 20;

/// Removes and returns the first `size` bytes of `part`.
port::OutPart cut_front(port::OutPart& part, std::size_t size) {
    if (auto* buffer = std::get_if<Buffer>(&part)) {
        Buffer front = buffer->slice(0, size);
        *buffer = buffer->slice(size, buffer->size() - size);
        return front;
    }
    auto& range = std::get<port::FileRange>(part);
    port::FileRange front{range.file, range.position, size};
    range.position += size;
    range.length -= size;
    return front;
}

bool is_of_sign_in(std::int16_t api_key) {
    const auto key = static_cast<protocol::ApiKey>(api_key);
    return key == protocol::ApiKey::kSaslHandshake || key == protocol::ApiKey::kSaslAuthenticate ||
           key == protocol::ApiKey::kApiVersions;
}

/// Returns why the client's session does not admit the request, or an empty string.
std::string_view session_fault(const Request& request) {
    if (request.member == nullptr) return {};
    if (request.received >= request.member->session.ends && !is_of_sign_in(request.api->key))
        return "the SASL session expired and the client did not re-authenticate";
    return capability_of(request) != nullptr ? admit_holder(request) : std::string_view();
}

/// The handlers of these APIs copy byte fields, which the decoder's element limit does not count.
std::size_t request_bytes_max_of(std::int16_t api_key) {
    switch (static_cast<protocol::ApiKey>(api_key)) {
        case protocol::ApiKey::kSaslAuthenticate:
        case protocol::ApiKey::kAlterUserScramCredentials:
        case protocol::ApiKey::kUpdateLease:
        case protocol::ApiKey::kRenewDelegationToken:
        case protocol::ApiKey::kExpireDelegationToken:
            return 1 << 20;
        case protocol::ApiKey::kImportSecrets:
        case protocol::ApiKey::kAppendLeaves:
        case protocol::ApiKey::kForgetKeys:
            return 8 << 20;
        default:
            return SIZE_MAX;
    }
}

port::Task<Response> route_request(Request request) {
    const auto handler = request.api->is_for_controller || is_unclean_election(request)
                             ? handle_on_controller
                             : handle_audited;
    if (access::tenant_of(*request.caller).empty()) return handler(std::move(request));
    return handle_throttled(std::move(request), handler);
}

port::Task<void> answer_apart(Request request, ReplyTo reply) {
    reply.send(co_await route_request(std::move(request)));
}

}  // namespace

std::size_t Response::size_bytes() const {
    std::size_t total = 0;
    for (const port::OutPart& part : parts) total += size_of(part);
    return total;
}

Response broken_request(std::string why) {
    return {.parts = {}, .broken = std::move(why)};
}

void ReplyTo::charge_memory() {
    if (memory_) return;
    ++connection_->charged_in_flight_;
    memory_ =
        connection_->gateway_.guard().budget.charge(request_bytes_, connection_->reader_.user());
}

bool ReplyTo::is_disconnected() const {
    return connection_->is_closing_;
}

void ReplyTo::send(Response response) {
    DLOG_ASSERT(connection_ != nullptr);
    ClientConnection& connection = *std::exchange(connection_, nullptr);
    if (memory_) --connection.charged_in_flight_;
    memory_.reset();
    --connection.produce_in_flight_;
    connection.produce_bytes_in_flight_ -= request_bytes_;
    connection.fill_slot(sequence_, std::move(response));
    // One fsync completes many Produce requests, so the writer runs after all of them and writes
    // once.
    connection.wake_writer(false);
    connection.changed_.notify_all();
}

ClientConnection::ClientConnection(Gateway& gateway, Arrival arrival)
    : gateway_(gateway),
      core_(gateway.core()),
      admission_(std::move(arrival.admission)),
      listener_(arrival.listener),
      caller_(std::move(arrival.caller)),
      is_private_(arrival.is_private),
      connection_(std::move(arrival.connection)),
      reader_(*connection_, gateway.guard().budget, core_.config.request_bytes_max),
      affinity_(core_.id(), core_.ports.spawn.core_count()),
      tracer_(listener_ == &inner_listener() ? nullptr : gateway.tracer()),
      throttle_(gateway.guard(), node::address_of_peer(connection_->peer())),
      watchdog_(*this) {
    software_ = std::move(arrival.software);
    if (arrival.session) {
        member_.emplace(gateway.guard(), is_private_, *arrival.session, caller_);
    }
    if (tracer_ != nullptr) reader_.time_by(core_.ports.clock);
    // Internal clients are not charged to the user's share of the memory budget, because the SQL or
    // HTTP request that they serve may already hold all of it.
    if (listener_ != &inner_listener()) reader_.charge_to(guard::share_of(caller_));
    reader_.begin_with(std::move(arrival.unread));
    share_sessions_ = std::move(arrival.share_sessions);
    if (arrival.fetch_session != nullptr) {
        fetch_session_id_ = arrival.fetch_session->id();
        gateway_.sessions().insert(std::move(arrival.fetch_session), core_.ports.clock.now());
    }
    const Duration shortest =
        std::min(core_.config.connection_idle_max, core_.config.write_stall_max);
    watch_period_ = std::clamp(Duration{shortest.ns / 4}, milliseconds(10), seconds(15));
}

ClientConnection::~ClientConnection() = default;

port::Task<std::optional<CoreId>> ClientConnection::run() {
    watch_again();
    core_.ports.spawn.spawn(write_responses());
    port::OnProxyAbort on_abort(*connection_);
    on_abort.call([this] { close(); });
    co_await serve();
    on_abort.stop_listening();
    if (next_home_ || begins_sql_) {
        // Only the idle writer is still running.
        is_closing_ = true;
        wake_writer(false);
    } else {
        close();
    }
    while (gate_.held() > 0) co_await gate_.left().wait();
    core_.ports.clock.disarm(watchdog_);
    for (Slot& slot : slots_) {
        if (slot.trace != nullptr && slot.is_ready) leaving_.push_back(std::move(slot.trace));
    }
    finish_traces(false);
    co_return next_home_;
}

Arrival ClientConnection::depart() {
    DLOG_ASSERT((next_home_ || begins_sql_) && is_closing_ && slots_.empty());
    if (next_home_) connection_->leave();
    return {.connection = std::move(connection_),
            .unread = reader_.take_unread(),
            .fetch_session = gateway_.sessions().extract(fetch_session_id_),
            .admission = std::move(admission_),
            .listener = listener_,
            .caller = std::move(caller_),
            .session = member_ ? std::optional(member_->session) : std::nullopt,
            .is_private = is_private_,
            .software = std::move(software_)};
}

bool ClientConnection::has_deleted_user() const {
    return listener_ != &inner_listener() && core_.view != nullptr &&
           metadata::is_deleted(core_.view->state(), caller_);
}

void ClientConnection::close() {
    if (is_closing_) return;
    is_closing_ = true;
    // Hold the gate until this function returns. Otherwise `run` could finish and destroy this
    // connection first.
    const port::Gate::Hold hold = gate_.enter();
    connection_->close();
    wake_writer(false);
    changed_.notify_all();
}

port::Task<void> ClientConnection::serve() {
    if (has_deleted_user()) co_return;
    // As at Kafka's own connection limits, the client gets no error, and retries.
    if (listener_ != &inner_listener() && !admission_.count_tenant(core_, caller_)) co_return;
    while (!is_closing_) {
        const bool is_signing_in = member_ && member_->again.is_under_way();
        const bool may_move = !is_signing_in && listener_ != &inner_listener();
        if (may_move && affinity_.preferred_core() && co_await prepare_to_move()) co_return;
        if (muted_until_ != Instant{}) {
            co_await wait_while_muted();
            if (is_closing_) co_return;
        }
        Frame frame;
        if (!reader_.take(frame)) {
            auto next = co_await reader_.next();
            if (is_closing_) co_return;
            if (!next) {
                log_end(next.error());
                co_return;
            }
            frame = *std::move(next);
        }
        std::optional<Request> request = parse(std::move(frame));
        if (!request) co_return;
        ++moves_;
        frame_time_ = {};
        // One read can bring many requests that are small but expensive.
        if (request->received - core_.ports.clock.now() > port::kLoopTurnMax) {
            co_await port::yield(core_.ports.spawn);
        }
        if (request->api->pipelined == nullptr) {
            if (!co_await serve_one(*std::move(request))) co_return;
            continue;
        }
        while (!has_window() && !is_closing_) co_await changed_.wait();
        if (is_closing_) co_return;
        const RequestQuota quota = throttle_.begin(*request);
        begin_pipelined(*std::move(request), quota);
    }
}

/// Starts the request without waiting for its response.
void ClientConnection::begin_pipelined(Request request, RequestQuota begun) {
    const std::size_t bytes = request.frame.bytes.size();
    ++produce_in_flight_;
    produce_bytes_in_flight_ += bytes;
    ReplyTo reply(*this, reserve_slot(request), bytes, gate_);
    RequestQuota& quota = slots_.back().quota = begun;
    request.quota = &quota;
    if (const PipelinedHandler handler = request.api->pipelined) {
        muted_until_ = std::max(muted_until_, quota.muted_until);
        core_.ports.spawn.spawn(handler(std::move(request), std::move(reply)));
    } else {
        core_.ports.spawn.spawn(answer_apart(std::move(request), std::move(reply)));
    }
    // `quota` is still valid: its response slot is freed only by the writer, which does not run
    // during this call.
    if (quota.is_timed()) {
        quota.busy = core_.ports.clock.exact_now() - quota.begun;
        quota.has_waited = true;
    }
}

port::Task<void> ClientConnection::wait_while_muted() {
    port::Clock& clock = core_.ports.clock;
    while (clock.now() < muted_until_ && !is_closing_ && !throttle_.have_changed()) {
        const Instant look_at = clock.now() + kMuteCheckInterval;
        co_await changed_.wait_until(clock, std::min(muted_until_, look_at));
    }
    muted_until_ = {};
}

/// Waits until all responses are written. Returns true if the connection should then move to the
/// core that owns its partitions.
port::Task<bool> ClientConnection::prepare_to_move() {
    while ((!slots_.empty() || is_writing_) && !is_closing_) co_await changed_.wait();
    if (is_closing_ || muted_until_ != Instant{}) co_return false;
    next_home_ = affinity_.preferred_core();
    co_return next_home_.has_value();
}

port::Task<bool> ClientConnection::serve_one(Request request) {
    // Earlier Produce requests on this connection complete, and are visible, before this one
    // starts.
    while (!slots_.empty() && !is_closing_) co_await changed_.wait();
    if (!node::has_metadata_lease(core_) && needs_metadata_lease(request) &&
        !co_await node::await_metadata_lease(&core_)) {
        // Few APIs have an error that all clients retry, but all of them reconnect.
        close_because("this node cannot reach a controller", &request);
    }
    if (caller_.password_id != 0 && has_deleted_user())
        close_because("the password has been changed", &request);
    if (is_closing_) co_return false;
    const RequestQuota quota = throttle_.begin(request);
    if (quota.is_timed()) {
        begin_pipelined(std::move(request), quota);
        while (!slots_.empty() && !is_closing_) co_await changed_.wait();
        co_return co_await may_go_on();
    }
    const std::uint64_t sequence = reserve_slot(request);
    slots_.back().quota = quota;
    request.quota = &slots_.back().quota;
    Response response = co_await route_request(std::move(request));
    fill_slot(sequence, std::move(response));
    wake_writer(true);
    while (!slots_.empty() && !is_closing_) co_await changed_.wait();
    co_return co_await may_go_on();
}

/// Returns false if the connection must close or switch to SQL, once the last response is written.
port::Task<bool> ClientConnection::may_go_on() {
    const bool ends_here = is_ending_ || begins_sql_;
    while (ends_here && is_writing_ && !is_closing_) co_await changed_.wait();
    co_return !ends_here && !is_closing_;
}

bool ClientConnection::has_window() const {
    // Small frames are read without reserving memory, so stop reading here while the memory budget
    // is exhausted.
    if (charged_in_flight_ > 0 && !gateway_.guard().budget.has_room(1, reader_.user()))
        return false;
    return slots_.size() < core_.config.produce_in_flight_max &&
           (produce_in_flight_ == 0 ||
            produce_bytes_in_flight_ < core_.config.produce_in_flight_bytes_max);
}

std::optional<Request> ClientConnection::parse(Frame frame) {
    Request request;
    request.core = &core_;
    request.gateway = &gateway_;
    request.received = core_.ports.clock.exact_now();
    request.peer = connection_->peer();
    request.connection = connection_.get();
    request.listener = listener_;
    request.caller = &caller_;
    request.member = member_ ? &*member_ : nullptr;
    protocol::Reader reader(frame.bytes.view());
    std::int16_t key = -1;
    std::int16_t client_id_size = -1;
    reader.read(key);
    reader.read(request.version);
    reader.read(request.correlation_id);
    reader.read(client_id_size);
    if (!reader.ok() || client_id_size < -1 ||
        (client_id_size > 0 && static_cast<std::size_t>(client_id_size) > reader.remaining())) {
        close_because("malformed request header", nullptr);
        return std::nullopt;
    }
    const std::size_t id_bytes = client_id_size > 0 ? static_cast<std::size_t>(client_id_size) : 0;
    request.client_id = protocol::without_range_prefix(as_text(reader.rest().subspan(0, id_bytes)));
    request.api = find_api(key);
    if (request.api == nullptr) {
        close_because("the API with key " + std::to_string(key) + " is not supported", nullptr);
        return std::nullopt;
    }
    if (const std::string_view reason = session_fault(request); !reason.empty()) {
        close_because(reason, &request);
        return std::nullopt;
    }
    const bool is_served = request.api->serves(request.version);
    if (!is_served && key != kApiVersionsKey) {
        close_because("unsupported API version", &request);
        return std::nullopt;
    }
    if (const std::size_t most = request_bytes_max_of(key); frame.bytes.size() > most) {
        close_because("a request of this API is limited to " + std::to_string(most) + " bytes",
                      &request);
        return std::nullopt;
    }
    protocol::Reader rest(reader.rest().subspan(id_bytes));
    rest.limit_elements(kRequestElementsBase);
    if (request.api->is_flexible(request.version)) rest.skip_tags();
    if (!rest.ok()) {
        close_because("malformed request header", &request);
        return std::nullopt;
    }
    request.body = rest.rest();
    request.affinity = &affinity_;
    request.fetch_session_id = &fetch_session_id_;
    request.share_sessions = &share_sessions_;
    request.software = &software_;
    core_.metrics.request_bytes += frame.bytes.size();
    ++core_.metrics.requests[static_cast<std::size_t>(key)];
    request.frame = std::move(frame);
    return request;
}

void ClientConnection::log_end(FrameEnd end) {
    LogSink& log = core_.ports.log;
    switch (end) {
        case FrameEnd::kFinished:
            log.debug("the client closed the connection", {{"peer", peer()}});
            break;
        case FrameEnd::kBroken:
            log.debug("the connection was lost", {{"peer", peer()}});
            break;
        case FrameEnd::kBadLength:
            ++core_.metrics.broken_requests;
            if (reader_.rejected_bytes() > 0) ++core_.metrics.oversized_requests;
            log.warn("closed a connection: invalid request length",
                     {{"peer", peer()}, {"length", reader_.rejected_length()}});
            break;
    }
}

void ClientConnection::close_because(std::string_view why, const Request* request) {
    ++core_.metrics.broken_requests;
    if (request == nullptr) {
        core_.ports.log.warn("closed a connection", {{"peer", peer()}, {"reason", why}});
    } else {
        core_.ports.log.warn("closed a connection",
                             {{"peer", peer()},
                              {"reason", why},
                              {"api", request->api->name},
                              {"version", request->version},
                              {"client", request->client_id.substr(0, 100)}});
    }
    close();
}

std::uint64_t ClientConnection::reserve_slot(Request& request) {
    Slot& slot = slots_.emplace_back();
    slot.latencies = &core_.metrics.latencies[static_cast<std::size_t>(request.api->key)];
    slot.received = request.received;
    if (tracer_ != nullptr) {
        slot.trace = tracer_->begin(request);
        request.trace = &slot.trace;
    }
    return first_sequence_ + slots_.size() - 1;
}

void ClientConnection::fill_slot(std::uint64_t sequence, Response response) {
    DLOG_ASSERT(sequence >= first_sequence_ && sequence - first_sequence_ < slots_.size(), sequence,
                first_sequence_);
    Slot& slot = slots_[sequence - first_sequence_];
    DLOG_ASSERT(!slot.is_ready, sequence);
    const Instant now = core_.ports.clock.exact_now();
    if (slot.trace != nullptr) {
        slot.trace->answered = now;
        slot.trace->response_bytes = response.size_bytes();
        if (slot.trace->error.empty()) slot.trace->error = response.broken;
    }
    if (response.broken.empty()) {
        slot.latencies->record(now - slot.received);
    } else {
        close_because(response.broken, nullptr);
    }
    throttle_.end(slot.quota, response);
    muted_until_ = std::max(muted_until_, slot.quota.muted_until);
    is_ending_ = is_ending_ || response.is_last;
    begins_sql_ = begins_sql_ || response.begins_sql;
    slot.response = std::move(response);
    slot.is_ready = true;
}

void ClientConnection::wake_writer(bool at_once) {
    if (writer_ == nullptr) return;  // The writer is active and checks again before it suspends.
    const std::coroutine_handle<> writer = std::exchange(writer_, nullptr);
    if (at_once) {
        writer.resume();
    } else {
        core_.ports.spawn.post(core_.ports.spawn.core(), writer);
    }
}

port::Task<void> ClientConnection::write_responses() {
    const port::Gate::Hold hold = gate_.enter();
    while (true) {
        co_await WriterIdle{*this};
        if (is_closing_) break;
        while (has_ready_response() && !is_closing_) {
            std::vector<port::OutPart> output = take_output();
            if (output.empty()) {
                finish_traces(true);
                continue;
            }
            is_writing_ = true;
            auto written = co_await connection_->write(std::move(output));
            is_writing_ = false;
            writing_.reset();
            ++moves_;
            if (!leaving_.empty()) finish_traces(written.has_value());
            if (!written) close();
        }
        changed_.notify_all();
    }
}

std::vector<port::OutPart> ClientConnection::take_output() {
    std::vector<port::OutPart> output;
    std::size_t bytes = 0;
    while (has_ready_response() && bytes < kWriteBytesMax) {
        std::vector<port::OutPart>& parts = slots_.front().response.parts;
        std::size_t taken = 0;
        for (; taken < parts.size() && bytes < kWriteBytesMax; ++taken) {
            const std::size_t size = size_of(parts[taken]);
            if (bytes + size > kWriteBytesMax) {
                output.push_back(cut_front(parts[taken], kWriteBytesMax - bytes));
                bytes = kWriteBytesMax;
                break;
            }
            bytes += size;
            output.push_back(std::move(parts[taken]));
        }
        if (taken == parts.size()) {
            if (slots_.front().trace != nullptr)
                leaving_.push_back(std::move(slots_.front().trace));
            if (slots_.front().response.memory)
                writing_ = std::move(slots_.front().response.memory);
            slots_.pop_front();
            ++first_sequence_;
        } else {
            parts.erase(parts.begin(), parts.begin() + static_cast<std::ptrdiff_t>(taken));
        }
    }
    core_.metrics.response_bytes += bytes;
    return output;
}

void ClientConnection::finish_traces(bool is_sent) {
    for (RequestTracePtr& trace : leaving_) {
        if (trace->response_bytes > 0 && is_sent) {
            trace->sent = core_.ports.clock.exact_now();
        } else if (trace->response_bytes > 0 && trace->error.empty()) {
            // Consumers often disconnect during a waiting Fetch, which loses no data.
            if (trace->api_key == kProduceKey)
                trace->error = "the connection closed before the response was sent";
        }
        tracer_->finish(std::move(trace));
    }
    leaving_.clear();
}

void ClientConnection::watch_again() {
    // The deadline is rounded, so that thousands of watchdogs fire in few wakeups.
    const std::int64_t step_ns = watch_period_.ns / 16;
    const Instant wanted = core_.ports.clock.now() + watch_period_;
    core_.ports.clock.arm(watchdog_, Instant{(wanted.ns / step_ns + 1) * step_ns});
}

/// Returns the reason why the client has timed out, or an empty string if it has not.
std::string_view ClientConnection::timeout_reason() const {
    const Duration patience = core_.config.write_stall_max;
    if (unmoved_ >= patience) {
        if (is_writing_) return "the client does not read its responses";
        if (slots_.empty() && reader_.is_within_frame()) {
            return "the client stopped in the middle of a request";
        }
    }
    const auto size_bytes = static_cast<std::int64_t>(reader_.budgeted_bytes());
    const bool is_slow = frame_time_ >= patience + seconds(size_bytes / kLargeFrameRateMin);
    if (is_slow && gateway_.guard().budget.has_waiters()) {
        return "the client sends a large request too slowly while others wait for memory";
    }
    return {};
}

void ClientConnection::look_after() {
    const std::uint64_t moves = moves_ + reader_.reads();
    const bool is_held_up = muted_until_ != Instant{} || reader_.is_waiting_for_budget();
    const bool is_unmoved = moves == watched_moves_ && (is_writing_ || !is_held_up);
    unmoved_ = is_unmoved ? unmoved_ + watch_period_ : Duration{};
    frame_time_ = reader_.budgeted_bytes() > 0 ? frame_time_ + watch_period_ : Duration{};
    watched_moves_ = moves;
    if (const std::string_view reason = timeout_reason(); !reason.empty()) {
        core_.ports.log.warn("closed a connection", {{"peer", peer()}, {"reason", reason}});
        ++core_.metrics.stalled_connections;
        return close();
    }
    if (member_ && has_lapsed(core_, member_->session)) {
        core_.ports.log.info("closed a connection whose capability has ended", {{"peer", peer()}});
        return close();
    }
    if (slots_.empty() && unmoved_ >= core_.config.connection_idle_max) {
        core_.ports.log.debug("closed an idle connection", {{"peer", peer()}});
        return close();
    }
    watch_again();
}

}  // namespace dlog::kafka
