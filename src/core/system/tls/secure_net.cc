#include "tls/secure_net.h"

#include <algorithm>
#include <cstring>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/log.h"
#include "port/clock.h"
#include "port/close_after.h"
#include "port/disk.h"
#include "port/sync.h"
#include "tls/session.h"

namespace dlog::tls {

using port::NetError;
using port::NetResult;
using port::Task;

namespace {

/// The read buffer shrinks to the minimum on idle connections, and grows on busy ones.
constexpr std::size_t kReadBytesMin = 4 << 10;
constexpr std::size_t kReadBytesMax = 64 << 10;
constexpr std::size_t kReadGrowth = 4;
/// Encrypted output is flushed when it reaches this size.
constexpr std::size_t kWriteBytes = 256 << 10;
constexpr Duration kBetweenComplaints = seconds(5);
/// The first byte of every TLS connection (RFC 8446 §5.1). No plaintext RPC frame starts with it.
constexpr std::uint8_t kHandshakeRecord = 0x16;

/// Coalesces small buffers into full TLS records.
class Packer {
  public:
    explicit Packer(Session& session) : session_(session) {}

    [[nodiscard]] Session::Outcome add(ByteView bytes) {
        while (!bytes.empty()) {
            if (staged_bytes_ == 0 && bytes.size() >= kRecordBytes) {
                const std::size_t whole = bytes.size() / kRecordBytes * kRecordBytes;
                const Session::Outcome outcome = session_.encrypt(bytes.first(whole));
                if (outcome != Session::Outcome::kDone) return outcome;
                bytes = bytes.subspan(whole);
                continue;
            }
            if (staged_.empty()) staged_ = Buffer::allocate(kRecordBytes);
            const std::size_t count = std::min(bytes.size(), kRecordBytes - staged_bytes_);
            std::memcpy(staged_.mutable_data() + staged_bytes_, bytes.data(), count);
            staged_bytes_ += count;
            bytes = bytes.subspan(count);
            if (staged_bytes_ < kRecordBytes) continue;
            if (const auto outcome = finish(); outcome != Session::Outcome::kDone) return outcome;
        }
        return Session::Outcome::kDone;
    }
    [[nodiscard]] Session::Outcome finish() {
        return session_.encrypt(staged_.view().first(std::exchange(staged_bytes_, 0)));
    }

  private:
    Session& session_;
    Buffer staged_;
    std::size_t staged_bytes_ = 0;
};

class SecureConnection final : public port::Connection, public port::Secured {
  public:
    enum class Start : std::uint8_t { kSecure, kMaybePlain, kPlain };

    /// `called` is the remote endpoint of an outgoing connection, and empty for an accepted one.
    SecureConnection(SecureNet& net, port::ConnectionPtr inner, Session session, Start start,
                     std::string called = {})
        : net_(&net),
          inner_(std::move(inner)),
          session_(std::move(session)),
          called_(std::move(called)),
          is_maybe_plain_(start == Start::kMaybePlain),
          state_(start == Start::kPlain ? State::kPlain : State::kNew) {}

    Task<NetResult<std::size_t>> read(MutableBytes into) override {
        if (const auto known = co_await ensure_handshake(); !known) {
            co_return std::unexpected(known.error());
        }
        if (state_ == State::kPlain) co_return co_await read_plain(into);
        while (true) {
            std::size_t count = 0;
            switch (decrypt(into, count)) {
                case Session::Outcome::kDone:
                    co_return count;
                case Session::Outcome::kFinished:
                    co_return 0;
                case Session::Outcome::kFailed:
                    co_return std::unexpected(reject());
                case Session::Outcome::kNeedsInput:
                    break;
            }
            const auto has_more = co_await receive();
            if (!has_more) co_return std::unexpected(has_more.error());
            if (!*has_more) co_return 0;
            session_.received(input_.view().first(input_bytes_));
        }
    }

    Task<NetResult<void>> write(std::vector<port::OutPart> parts) override {
        if (const auto known = co_await ensure_handshake(); !known) co_return known;
        if (state_ == State::kPlain) co_return co_await inner_->write(std::move(parts));
        Packer packer(session_);
        for (const port::OutPart& part : parts) {
            const std::uint64_t size = port::size_of(part);
            for (std::uint64_t at = 0; at < size; at += kWriteBytes) {
                const std::size_t count = std::min<std::uint64_t>(size - at, kWriteBytes);
                const Buffer piece = co_await piece_of(&part, at, count);
                if (piece.size() != count) co_return std::unexpected(NetError::kFile);
                if (packer.add(piece.view()) != Session::Outcome::kDone) {
                    co_return std::unexpected(reject());
                }
                if (session_.output_bytes() < kWriteBytes) continue;
                if (const auto sent = co_await send(); !sent) co_return sent;
            }
        }
        if (packer.finish() != Session::Outcome::kDone) co_return std::unexpected(reject());
        co_return co_await send();
    }

    void close() override { inner_->close(); }
    void leave() override { inner_->leave(); }
    [[nodiscard]] const std::string& peer() const override { return inner_->peer(); }

    [[nodiscard]] bool enter(SecureNet& net, port::Net& inner_net) {
        net_ = &net;
        return inner_net.adopt(*inner_);
    }

    [[nodiscard]] port::Agreement agreement() const override { return session_.agreement(); }

    Task<NetResult<port::Agreement>> introduce(Duration limit) override {
        port::Clock& clock = net_->ports().clock;
        const Instant end = clock.now() + limit;
        NetResult<void> known;
        {
            const port::CloseAfter closer(clock, *inner_, limit);
            known = co_await ensure_handshake();
        }
        if (known) co_return session_.agreement();
        if (clock.now() >= end) {
            net_->complain(peer(), "the TLS handshake timed out");
            co_return std::unexpected(NetError::kTimedOut);
        }
        if (has_heard_ && known.error() == NetError::kReset) {
            net_->complain(peer(), "the peer disconnected during the handshake");
        }
        inner_->close();
        co_return std::unexpected(known.error());
    }

  private:
    enum class State : std::uint8_t { kNew, kShaking, kKnown, kPlain, kFailed };

    /// The first read or write performs the handshake, and a concurrent one waits for it.
    Task<NetResult<void>> ensure_handshake() {
        while (state_ == State::kShaking) co_await shaken_.wait();
        if (state_ == State::kNew) {
            state_ = State::kShaking;
            const auto done = co_await do_handshake();
            state_ = !done ? State::kFailed : is_plain_ ? State::kPlain : State::kKnown;
            if (!done) error_ = done.error();
            if (!done && !called_.empty()) net_->note_failure(called_);
            shaken_.notify_all();
        }
        if (state_ == State::kFailed) co_return std::unexpected(error_);
        co_return {};
    }

    Task<NetResult<void>> do_handshake() {
        if (is_maybe_plain_) {
            const auto has_more = co_await receive();
            if (!has_more) co_return std::unexpected(has_more.error());
            if (!*has_more) co_return std::unexpected(NetError::kReset);
            is_plain_ = input_.data()[0] != kHandshakeRecord;
            if (is_plain_) co_return {};
            session_.received(input_.view().first(input_bytes_));
        }
        while (true) {
            const Session::Outcome outcome = session_.do_handshake();
            NetError rejection = NetError::kReset;
            if (outcome == Session::Outcome::kFailed) rejection = reject();
            // Send the output even after a failure, so that the peer gets the TLS alert.
            if (const auto sent = co_await send(); !sent) co_return sent;
            if (outcome == Session::Outcome::kDone) co_return {};
            if (outcome != Session::Outcome::kNeedsInput) co_return std::unexpected(rejection);
            const auto has_more = co_await receive();
            if (!has_more) co_return std::unexpected(has_more.error());
            if (!*has_more) co_return std::unexpected(NetError::kReset);
            session_.received(input_.view().first(input_bytes_));
        }
    }

    /// Decrypts as much buffered input as fits. Returns kDone if it produced any bytes.
    Session::Outcome decrypt(MutableBytes into, std::size_t& count) {
        while (count < into.size()) {
            std::size_t more = 0;
            const Session::Outcome outcome = session_.decrypt(into.subspan(count), more);
            if (outcome != Session::Outcome::kDone) {
                return count > 0 ? Session::Outcome::kDone : outcome;
            }
            count += more;
        }
        return Session::Outcome::kDone;
    }

    /// First returns the bytes that were read to detect that the connection is plaintext.
    Task<NetResult<std::size_t>> read_plain(MutableBytes into) {
        if (input_bytes_ == 0) co_return co_await inner_->read(into);
        const std::size_t count = std::min(into.size(), input_bytes_);
        std::memcpy(into.data(), input_.data(), count);
        input_ = input_.slice(count, input_.size() - count);
        input_bytes_ -= count;
        if (input_bytes_ == 0) input_ = {};
        co_return count;
    }

    Task<Buffer> piece_of(const port::OutPart* part, std::uint64_t at, std::size_t size) {
        if (const auto* const buffer = std::get_if<Buffer>(part)) co_return buffer->slice(at, size);
        const auto& range = std::get<port::FileRange>(*part);
        auto piece = co_await port::load(
            net_->ports().disk,
            port::FileRange{.file = range.file, .position = range.position + at, .length = size});
        co_return piece ? *std::move(piece) : Buffer();
    }

    NetError reject() {
        net_->complain(peer(), session_.fault());
        return NetError::kDenied;
    }

    Task<NetResult<void>> send() {
        Buffer output = session_.take_output();
        if (output.empty()) co_return {};
        std::vector<port::OutPart> parts;
        parts.emplace_back(std::move(output));
        co_return co_await inner_->write(std::move(parts));
    }

    /// Refills `input_`, which the session has fully consumed. Returns false at end of stream.
    Task<NetResult<bool>> receive() {
        std::size_t wanted = std::max(input_.size(), kReadBytesMin);
        if (input_bytes_ == wanted) wanted = std::min(wanted * kReadGrowth, kReadBytesMax);
        if (input_bytes_ < wanted / kReadGrowth)
            wanted = std::max(wanted / kReadGrowth, kReadBytesMin);
        if (input_.size() != wanted) input_ = Buffer::allocate(wanted);
        const auto count = co_await inner_->read(input_.mutable_view());
        input_bytes_ = count.value_or(0);
        if (!count) co_return std::unexpected(count.error());
        has_heard_ = has_heard_ || *count > 0;
        co_return *count > 0;
    }

    SecureNet* net_;
    port::ConnectionPtr inner_;
    Session session_;
    const std::string called_;
    Buffer input_;
    std::size_t input_bytes_ = 0;  // the number of valid bytes in `input_`
    const bool is_maybe_plain_;
    bool is_plain_ = false;
    bool has_heard_ = false;
    State state_;
    NetError error_ = NetError::kClosed;
    port::Notifier shaken_;
};

class SecureListener final : public port::Listener {
  public:
    SecureListener(SecureNet& net, port::ListenerPtr inner) : net_(net), inner_(std::move(inner)) {}

    Task<NetResult<port::ConnectionPtr>> accept() override {
        auto accepted = co_await inner_->accept();
        if (!accepted) co_return std::unexpected(accepted.error());
        const auto start = net_.options().also_plain ? SecureConnection::Start::kMaybePlain
                                                     : SecureConnection::Start::kSecure;
        co_return std::make_unique<SecureConnection>(net_, *std::move(accepted),
                                                     Session(net_.identity()), start);
    }
    [[nodiscard]] port::Endpoint endpoint() const override { return inner_->endpoint(); }
    void close() override { inner_->close(); }

  private:
    SecureNet& net_;
    port::ListenerPtr inner_;
};

}  // namespace

Task<NetResult<port::ListenerPtr>> SecureNet::listen(port::Endpoint endpoint) {
    auto listening = co_await ports_.net.listen(std::move(endpoint));
    if (!listening) co_return std::unexpected(listening.error());
    co_return std::make_unique<SecureListener>(*this, *std::move(listening));
}

Task<NetResult<port::ConnectionPtr>> SecureNet::connect(port::Endpoint endpoint) {
    Session session(identity(), endpoint.host);
    std::string called = endpoint.text();
    const auto start = plain_next_.erase(called) > 0 ? SecureConnection::Start::kPlain
                                                     : SecureConnection::Start::kSecure;
    auto connected = co_await ports_.net.connect(std::move(endpoint));
    if (!connected) co_return std::unexpected(connected.error());
    co_return std::make_unique<SecureConnection>(*this, *std::move(connected), std::move(session),
                                                 start, std::move(called));
}

port::ConnectionPtr SecureNet::encrypt(port::ConnectionPtr accepted) {
    return std::make_unique<SecureConnection>(*this, std::move(accepted), Session(identity()),
                                              SecureConnection::Start::kSecure);
}

bool SecureNet::adopt(port::Connection& connection) {
    auto* const secure = dynamic_cast<SecureConnection*>(&connection);
    DLOG_ASSERT(secure != nullptr);
    return secure->enter(*this, ports_.net);
}

void SecureNet::note_failure(const std::string& endpoint) {
    if (options_.also_plain) plain_next_.insert(endpoint);
}

void SecureNet::complain(std::string_view peer, const std::string& reason) {
    ++rejected_;
    last_fault_ = reason;
    const Instant now = ports_.clock.now();
    Instant& next = next_complaints_[reason];
    if (now < next) return;
    next = now + kBetweenComplaints;
    // The reason is part of the message, so that log deduplication does not merge different
    // reasons.
    ports_.log.warn(std::string(options_.complaint) + ": " + reason,
                    {{"peer", peer}, {"refused", rejected_}});
}

}  // namespace dlog::tls
