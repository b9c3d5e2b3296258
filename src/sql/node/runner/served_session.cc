#include "runner/served_session.h"

#include <utility>
#include <variant>

#include "base/sqlstate.h"
#include "schema/live.h"
#include "wire/ipc/log_messages.h"
#include "wire/ipc/session_messages.h"
#include "wire/messages.h"

namespace dlog::runner {

namespace {

/// The node repeats an interrupt at least ten times a second.
constexpr int kIgnoredInterruptsMax = 20;
/// The most statements that ignore interrupts outside the pool's limit. Each can occupy a CPU.
/// Further ones keep their place, and so count against their user's share.
constexpr std::size_t kOverdueMax = 16;
constexpr std::size_t kDenialBytesMax = 1024;

/// A user's view refreshes get a separate thread quota. Otherwise slow views could prevent their
/// owner from dropping them.
std::string queue_of(const std::string& user, const wire::SessionKind& kind) {
    const auto* const statement = std::get_if<wire::HttpStatement>(&kind);
    const bool keeps_view =
        statement != nullptr && statement->text.ends_with(schema::kKeepingEnding);
    return keeps_view ? user + "\nviews" : user;
}

remote::WaitHooks wait_hooks(QueryThreads& threads, const std::string& queue,
                             std::function<void()> refresh_topics = {}) {
    // A wait for a lock becomes a slow response too, and must count once.
    thread_local int depth = 0;
    return {.begin =
                [&threads, &queue] {
                    if (depth > 0 || threads.begin_wait(queue)) ++depth;
                    return depth > 0;
                },
            .end =
                [&threads, &queue] {
                    if (--depth == 0) threads.end_wait(queue);
                },
            .refresh_topics = std::move(refresh_topics)};
}

}  // namespace

ServedSession::ServedSession(const SessionHome& home, std::int64_t number, std::string user,
                             wire::SessionKind kind)
    : home_(home),
      number_(number),
      user_(std::move(user)),
      queue_(queue_of(user_, kind)),
      node_(std::make_shared<remote::RemoteNode>(
          home.log, number,
          remote::RemoteNode::Hooks{.waits = wait_hooks(home.threads, queue_),
                                    .return_socket = [this] { recall(); }})),
      log_(std::make_shared<remote::RemoteLog>(
          home.log, number, home.pages, node_,
          wait_hooks(home.threads, queue_,
                     [this] { log_->trust_topics(home_.pages.topics_version(home_.core)); }))),
      conversation_(backend::make_conversation(kind, &home.http, log_.get())) {
    log_->set_database(wire::database_of(kind));
}

void ServedSession::advance(std::int64_t topics_version, Buffer input) {
    const std::lock_guard lock(mutex_);
    start(topics_version, std::move(input));
}

void ServedSession::advance_with(std::unique_ptr<HandedOffSocket> client,
                                 std::int64_t topics_version, Buffer input) {
    const std::lock_guard lock(mutex_);
    client_ = std::move(client);
    start(topics_version, std::move(input));
    if (client_ == nullptr) give_back();
}

void ServedSession::save() {
    home_.threads.add(queue_, [self = shared_from_this()] {
        const wire::Response saved{.bytes = self->conversation_->save(*self->session_),
                                   .next = wire::Next::kInput};
        ipc::ToNode message = ipc::to_message(saved);
        std::get<ipc::Piece>(message).application = self->activity().application;
        (void)self->home_.clients.send({.session = self->number_}, message, saved.bytes);
    });
}

void ServedSession::read_client() {
    const std::lock_guard lock(mutex_);
    if (client_ == nullptr || is_answering_) return;
    Buffer input = client_->read();
    if (input.empty() || client_->is_recalled() ||
        wire::whole_messages(input.view()).size() < input.size()) {
        return give_back(std::move(input));
    }
    start(home_.pages.topics_version(home_.core), std::move(input));
}

bool ServedSession::check_time() {
    const std::lock_guard lock(mutex_);
    if (client_ != nullptr && is_answering_ && Clock::now() - began_at_ >= kShortMax) give_back();
    is_timed_ = client_ != nullptr && is_answering_;
    return is_timed_;
}

void ServedSession::recall() {
    const std::lock_guard lock(mutex_);
    if (client_ != nullptr) give_back();
}

void ServedSession::interrupt(wire::Interrupt reason) {
    const std::lock_guard lock(mutex_);
    if (client_ != nullptr) give_back();
    conversation_->interrupted(reason);
    if (session_ != nullptr) session_->interrupt();
    ipc::Interrupted message;
    // The node may let the statement run on, so it must not keep others from running.
    if (is_running_ && !is_overdue_ && ++ignored_interrupts_ >= kIgnoredInterruptsMax)
        is_overdue_ = home_.threads.begin_wait(queue_, kOverdueMax);
    message.is_running = is_running_;
    (void)home_.clients.send({.session = number_}, message);
}

void ServedSession::close() {
    // Closing may block on the log, as statements do, so it runs on a query thread.
    home_.threads.add(queue_, [self = shared_from_this()] {
        if (self->session_ != nullptr) self->conversation_->close(*self->session_);
    });
}

void ServedSession::start(std::int64_t topics_version, Buffer input) {
    is_answering_ = true;
    began_at_ = Clock::now();
    if (client_ != nullptr && !std::exchange(is_timed_, true)) {
        home_.ticker.add([weak = weak_from_this()] {
            const auto self = weak.lock();
            return self != nullptr && self->check_time();
        });
    }
    home_.threads.add(
        queue_, [self = shared_from_this(), topics_version, input = std::move(input)]() mutable {
            self->run(topics_version, std::move(input));
        });
}

void ServedSession::run(std::int64_t topics_version, Buffer input) {
    const remote::WaitHooks hooks = wait_hooks(home_.threads, queue_);
    const remote::SlowResponses slow_responses(hooks);
    std::unique_ptr<contract::Session> opened;
    if (session_ == nullptr) opened = home_.engine.connect(log_, user_);
    log_->trust_topics(topics_version);
    std::unique_lock lock(mutex_);
    if (opened != nullptr) session_ = std::move(opened);
    is_running_ = true;
    lock.unlock();
    wire::Response answer = conversation_->advance(*session_, std::move(input));
    std::vector<std::string> denials = conversation_->take_denials();
    if (answer.error && answer.error->sqlstate == sqlstate::kInsufficientPrivilege)
        denials.push_back(answer.error->message);
    for (const std::string& error : denials) {
        ipc::Denied message;
        message.message = error.substr(0, kDenialBytesMax);
        (void)home_.clients.send({.session = number_}, message);
    }
    lock.lock();
    is_running_ = false;
    ignored_interrupts_ = 0;
    if (std::exchange(is_overdue_, false)) home_.threads.end_wait(queue_);
    statement_timeout_ = answer.statement_timeout;
    if (client_ != nullptr && answer_client(answer)) {
        if (!is_answering_) await_client(lock);
        return;
    }
    is_answering_ = false;
    lock.unlock();
    const ipc::Address address{.session = number_};
    if (answer.error) {
        (void)home_.clients.send(address, ipc::to_message(*answer.error));
    } else {
        (void)home_.clients.send(address, ipc::to_message(answer), answer.bytes);
    }
}

bool ServedSession::answer_client(wire::Response& answer) {
    const bool needs_input = answer.next == wire::Next::kInput;
    const std::size_t size = answer.bytes.size();
    // Only the node closes, pauses or times out a connection, so leave those responses to it.
    const bool is_end =
        answer.next == wire::Next::kEnd || answer.pause.has_value() || answer.idle_timeout.ns > 0;
    const ByteView bytes = answer.bytes.view();
    const std::size_t written = is_end ? 0 : client_->write(bytes, wire::ends_ready(bytes));
    if (is_end || written < size) {
        if (written > 0) answer.bytes = answer.bytes.slice(written, size - written);
        give_back();
        return false;
    }
    if (needs_input) {
        is_answering_ = false;
    } else {
        start(home_.pages.topics_version(home_.core), {});
    }
    return true;
}

void ServedSession::await_client(std::unique_lock<std::mutex>& lock) {
    const std::shared_ptr<HandedOffSocket> client = client_;
    // Unlock first: the next statement may have arrived, and its thread would wait for the lock.
    lock.unlock();
    const bool is_watched = client->watch([weak = weak_from_this()] {
        if (const auto self = weak.lock()) self->read_client();
    });
    if (!is_watched) recall();
}

void ServedSession::give_back(Buffer unread) {
    client_.reset();
    const auto worked = std::chrono::nanoseconds(Clock::now() - began_at_);
    const wire::Returned returned{.is_answering = is_answering_,
                                  .worked = Duration{is_answering_ ? worked.count() : 0},
                                  .statement_timeout = statement_timeout_};
    (void)home_.clients.send({.session = number_}, ipc::to_message(returned), unread);
}

}  // namespace dlog::runner
