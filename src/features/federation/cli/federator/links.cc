#include "federation/cli/federator/links.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/hex.h"
#include "base/log.h"
#include "base/result.h"
#include "federation/cli/federator/driver.h"
#include "port/close_after.h"
#include "port/spawn.h"

namespace dlog::federator {

namespace {

constexpr Duration kHandshakeTimeout = seconds(5);
constexpr std::size_t kHandshakesMax = 256;
constexpr std::size_t kHandshakesPerHostMax = 32;
/// A peer that reads more slowly loses its link, and catches up from stored blocks.
constexpr std::size_t kQueuedBytesMax = 64 << 20;
constexpr Duration kGoodbyeTimeout = seconds(1);
/// An observer that has connected gets at most one part in this many of the event loop's time.
constexpr std::int64_t kObserverTimeShare = 100;

tls::SecureNet make_net(const port::Ports& ports, const chain::PrivateKey& key) {
    return {ports,
            std::make_shared<tls::Credentials>(tls::Identity::of_key(key.seed())),
            {.complaint = "rejected a connection that is not from a federation's peer"}};
}

/// Returns the key that the peer has proved.
Task<std::optional<chain::PublicKey>> authenticate(port::Connection& connection) {
    const auto agreed =
        co_await dynamic_cast<port::Secured&>(connection).introduce(kHandshakeTimeout);
    if (!agreed || !agreed->subject.starts_with("CN=")) co_return std::nullopt;
    co_return cometbft::from_hex<chain::PublicKey>(agreed->subject.substr(3));
}

void add_frame(std::vector<port::OutPart>& parts, Buffer message) {
    parts.emplace_back(chain::encode(static_cast<std::uint32_t>(message.size())));
    parts.emplace_back(std::move(message));
}

}  // namespace

Task<Buffer> read_frame(port::Connection& connection, std::size_t bytes_max) {
    std::array<std::uint8_t, 4> length{};
    if (!(co_await port::read_exactly(connection, length)).value_or(false)) co_return Buffer();
    const auto size = load_big_endian<std::uint32_t>(length.data());
    if (size == 0 || size > bytes_max) co_return Buffer();
    Buffer message = Buffer::allocate(size);
    const auto read = co_await port::read_exactly(connection, message.mutable_view());
    co_return read.value_or(false) ? message : Buffer();
}

Links::Links(const port::Ports& ports, const chain::PrivateKey& key, Driver& driver,
             Archive& archive)
    : ports_(ports), net_(make_net(ports, key)), driver_(driver), archive_(archive) {}

void Links::accept_from(port::Listener& listener) {
    ports_.spawn.spawn(accept_all(gate_.enter(), &listener));
}

Task<void> Links::accept_all([[maybe_unused]] port::Gate::Hold hold, port::Listener* listener) {
    while (!driver_.stopping.is_raised()) {
        auto accepted = co_await listener->accept();
        if (!accepted) {
            static_cast<void>(co_await driver_.pause(milliseconds(100)));
        } else {
            ports_.spawn.spawn(run(gate_.enter(), net_.encrypt(*std::move(accepted)), {}));
        }
    }
}

Task<void> Links::dial([[maybe_unused]] port::Gate::Hold hold, member::Dial wanted) {
    const std::string& address = wanted.address;
    port::Endpoint endpoint;
    // A Unix socket's address would let a peer reach this machine's files.
    if (address.starts_with("unix:") || !port::parse_endpoint(address, endpoint)) co_return;
    if (!dialing_.insert(wanted).second) co_return;
    auto connection = co_await net_.connect(endpoint);
    if (connection) co_await run(gate_.enter(), *std::move(connection), wanted);
    dialing_.erase(wanted);
}

/// The oldest one goes, because a real peer finishes its handshake at once.
void Links::evict_handshake(const std::string& host) {
    const auto is_same_host = [&](const auto& entry) { return entry.second == host; };
    const bool is_host_full = std::cmp_greater_equal(
        std::ranges::count_if(handshakes_, is_same_host), kHandshakesPerHostMax);
    if (!is_host_full && handshakes_.size() < kHandshakesMax) return;
    const auto oldest =
        is_host_full ? std::ranges::find_if(handshakes_, is_same_host) : handshakes_.begin();
    const LinkPtr link = links_.at(oldest->first);
    handshakes_.erase(oldest);
    link->connection->close();
}

Task<void> Links::run([[maybe_unused]] port::Gate::Hold hold, port::ConnectionPtr connection,
                      member::Dial dialed) {
    const std::string host = connection->peer().substr(0, connection->peer().rfind(':'));
    if (driver_.stopping.is_raised()) co_return;
    const bool is_inbound = dialed.address.empty();
    if (is_inbound) evict_handshake(host);
    const LinkPtr link(new Link{++last_id_, std::move(connection)});
    links_[link->id] = link;
    if (is_inbound) handshakes_[link->id] = host;
    const auto key = co_await authenticate(*link->connection);
    handshakes_.erase(link->id);
    if (key) {
        port::Gate writing;
        ports_.spawn.spawn(write_all(writing.enter(), link));
        driver_.step(member::Connected{link->id, *key, dialed});
        co_await read_all(link, *key, is_inbound);
        driver_.step(member::Disconnected{link->id});
        link->is_closing = true;
        unflushed_.push_back(link);
        flush();
        while (writing.held() > 0) co_await writing.left().wait();
    }
    links_.erase(link->id);
}

Task<void> Links::read_all(LinkPtr link, chain::PublicKey key, bool is_inbound) {
    const member::Member& member = driver_.member();
    port::Clock& clock = ports_.clock;
    for (Instant repaid_at; !link->is_closing && !driver_.stopping.is_raised();) {
        Buffer message = co_await read_frame(*link->connection, member.message_bytes_max(link->id));
        if (message.empty()) co_return;
        while (member.is_congested() && !driver_.stopping.is_raised())
            co_await driver_.changed.wait();
        const Instant began = clock.exact_now();
        const auto blocks = driver_.step(member::Received{link->id, std::move(message)}).serve;
        const bool is_member = member.state()->charter->role_of(key) == chain::Role::kMember;
        if (is_inbound && !is_member) {
            const Duration taken = std::max(clock.exact_now() - began, microseconds(5));
            repaid_at = std::max(repaid_at, began) + taken * kObserverTimeShare;
            const Instant resume_at = repaid_at - milliseconds(100);
            static_cast<void>(co_await driver_.stopping.pause_until(clock, resume_at));
        }
        if (blocks) co_await serve(link, *blocks, is_member);
        co_await port::yield(ports_.spawn);
    }
}

/// The link is not read meanwhile, so a peer has one request at a time.
Task<void> Links::serve(LinkPtr link, member::Effects::Serve blocks, bool is_member) {
    while (link->queued_bytes > kQueuedBytesMax / 16 && !link->is_closing)
        co_await link->changed.wait();
    port::Clock& clock = ports_.clock;
    while (!is_member && clock.now() < observer_served_until_ && !link->is_closing) {
        if (!co_await driver_.pause(milliseconds(2))) co_return;
    }
    if (link->is_closing) co_return;
    const Instant began = clock.now();
    if (!is_member) observer_served_until_ = kNever;
    if (blocks.from <= blocks.to) {
        const auto decided = co_await archive_.decided(blocks.from, blocks.to);
        if (!decided && !driver_.stopping.is_raised()) {
            ports_.log.warn("cannot serve blocks to a peer",
                            {{"from", blocks.from}, {"error", decided.error().text()}});
        }
        for (const member::Decided& one : decided.value_or(std::vector<member::Decided>())) {
            push(*link, member::encode_message(one));
        }
    }
    push(*link, member::encode_message(member::BlocksEnd()));
    link->changed.notify_all();
    // Each member, and all observers together, get at most half of the time.
    const Duration rest = std::min(clock.now() - began, seconds(1));
    if (!is_member) observer_served_until_ = clock.now() + rest;
    if (is_member) static_cast<void>(co_await driver_.pause(rest));
}

Task<void> Links::write_all([[maybe_unused]] port::Gate::Hold hold, LinkPtr link) {
    for (;;) {
        while (link->queue.empty() && !link->is_closing) co_await link->changed.wait();
        if (link->queue.empty()) break;
        std::vector<port::OutPart> parts;
        const std::size_t size_bytes = link->queued_bytes;
        for (Buffer& message : std::exchange(link->queue, {})) add_frame(parts, std::move(message));
        if (!co_await link->connection->write(std::move(parts))) break;
        link->queued_bytes -= size_bytes;
        link->changed.notify_all();
    }
    link->is_closing = true;
    unflushed_.push_back(link);
    flush();
}

void Links::push(Link& link, Buffer message) {
    if (link.is_closing) return;
    link.queued_bytes += message.size();
    link.queue.push_back(std::move(message));
}

void Links::enqueue(member::NetworkEffects& effects) {
    for (auto& [id, message] : effects.sends) {
        const auto found = links_.find(id);
        if (found == links_.end()) continue;
        push(*found->second, std::move(message));
        unflushed_.push_back(found->second);
    }
    for (const auto& [id, reason] : effects.closes) {
        const auto found = links_.find(id);
        if (found == links_.end()) continue;
        found->second->is_closing = true;
        unflushed_.push_back(found->second);
        if (reason.empty()) continue;
        ports_.log.warn("closed the link to a peer",
                        {{"peer", found->second->connection->peer()}, {"reason", reason}});
    }
    undialed_.insert(undialed_.end(), effects.dials.begin(), effects.dials.end());
}

void Links::flush() {
    for (const LinkPtr& link : std::exchange(unflushed_, {})) {
        if (link->queued_bytes > kQueuedBytesMax && !std::exchange(link->is_closing, true)) {
            ports_.log.warn("closed the link to a slow peer", {{"peer", link->connection->peer()}});
        }
        // The delay lets the peer read the last messages, which a reset would discard.
        if (link->is_closing && !link->limit) {
            link->limit.emplace(ports_.clock, *link->connection, kGoodbyeTimeout);
        }
        link->changed.notify_all();
    }
    for (member::Dial& wanted : std::exchange(undialed_, {})) {
        ports_.spawn.spawn(dial(gate_.enter(), std::move(wanted)));
    }
}

Task<void> Links::close() {
    for (const auto& [id, link] : std::map(links_)) link->connection->close();
    while (gate_.held() > 0) co_await gate_.left().wait();
}

Task<Result<chain::CharterPtr>> fetch_genesis(port::Ports ports, chain::PrivateKey key,
                                              port::Endpoint peer, std::string chain_id) {
    constexpr std::size_t kGenesisBytesMax = 8 << 20;
    const auto failure = [&](std::string_view reason) {
        return fatal("cannot get the genesis from " + peer.text() + ": " + std::string(reason));
    };
    tls::SecureNet net = make_net(ports, key);
    const auto connected = co_await net.connect(peer);
    if (!connected) co_return failure(port::net_error_name(connected.error()));
    port::Connection& connection = **connected;
    const port::CloseAfter limit(ports.clock, connection, seconds(30));
    if (!co_await authenticate(connection)) co_return failure("it is not a federation's peer");
    std::vector<port::OutPart> parts;
    add_frame(parts, member::encode_message(member::Hello()));
    static_cast<void>(co_await connection.write(std::move(parts)));
    for (;;) {
        auto message =
            chain::decode<member::Message>(co_await read_frame(connection, kGenesisBytesMax));
        if (!message) co_return failure("it closed the connection");
        if (const auto* const goodbye = std::get_if<member::Goodbye>(&*message)) {
            co_return failure(goodbye->reason);
        }
        auto* const genesis = std::get_if<member::Genesis>(&*message);
        if (genesis == nullptr) continue;
        auto charter = chain::make_charter(std::move(genesis->settings));
        if (!charter) co_return failure(charter.error());
        const std::string actual = chain::chain_id_of(**charter);
        if (actual != chain_id) co_return failure("its federation is " + actual);
        co_return *std::move(charter);
    }
}

}  // namespace dlog::federator
