#include "runner/sessions.h"

#include <sys/epoll.h>
#include <unistd.h>

#include <cerrno>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "base/assert.h"
#include "base/bytes.h"
#include "channel/session_messages.h"

namespace dlog::runner {

namespace {

/// The node's stream in epoll. The numbers of sessions begin with 1.
constexpr std::int64_t kNode = 0;
constexpr int kCheckIntervalMs = 10;
constexpr int kEventsMost = 64;

}  // namespace

Sessions::Sessions(const SessionHome& home, int lender, std::span<page::Note> notes,
                   TableFiles& files, TableKeeper& keeper)
    : home_(home),
      lender_(lender),
      notes_(notes),
      files_(files),
      keeper_(keeper),
      epoll_(::epoll_create1(0)) {
    epoll_event event{.events = EPOLLIN, .data = {.u64 = kNode}};
    const int added = ::epoll_ctl(epoll_, EPOLL_CTL_ADD, home_.clients.socket(), &event);
    DLOG_ASSERT(added == 0, errno);
}

Sessions::~Sessions() {
    sessions_.clear();
    ::close(epoll_);
}

void Sessions::serve() {
    epoll_event events[kEventsMost];
    for (;;) {
        const int count =
            ::epoll_wait(epoll_, events, kEventsMost, timed_.empty() ? -1 : kCheckIntervalMs);
        DLOG_ASSERT(count >= 0 || errno == EINTR, errno);
        for (int i = 0; i < count; ++i) {
            const auto number = static_cast<std::int64_t>(events[i].data.u64);
            if (number == kNode) {
                if (!read_node()) return;
            } else if (ServedSession* const session = find(number)) {
                session->read_client();
                timed_.insert(number);
            }
        }
        check_times();
    }
}

bool Sessions::read_node() {
    do {
        std::optional<remote::FromNode> frame = home_.clients.read();
        if (!frame) return false;
        take(*std::move(frame));
    } while (home_.clients.has_read_ahead());
    return true;
}

void Sessions::check_times() {
    const auto now = std::chrono::steady_clock::now();
    if (now - checked_at_ < std::chrono::milliseconds(kCheckIntervalMs)) return;
    checked_at_ = now;
    std::erase_if(timed_, [this](std::int64_t number) {
        ServedSession* const session = find(number);
        return session == nullptr || !session->check_time();
    });
}

ServedSession* Sessions::find(std::int64_t number) const {
    const auto found = sessions_.find(number);
    return found == sessions_.end() ? nullptr : found->second.get();
}

void Sessions::advance(std::int64_t number, const channel::Advance& message, Buffer input) {
    ServedSession* const session = find(number);
    DLOG_ASSERT(session != nullptr, number);
    if (message.note < 0) return session->advance(message.topics_version, std::move(input));
    const auto note = static_cast<std::size_t>(message.note);
    DLOG_ASSERT(note < notes_.size(), note);
    session->advance_with(LentConnection::receive(lender_, epoll_, number, notes_[note]),
                          message.topics_version, std::move(input));
    timed_.insert(number);
}

void Sessions::take(remote::FromNode frame) {
    const std::int64_t number = frame.address.session;
    const auto open = [&](std::string user, wire::SessionKind kind) {
        keeper_.use_core(home_.core);
        sessions_.emplace(number, std::make_shared<ServedSession>(home_, number, std::move(user),
                                                                  std::move(kind)));
    };
    if (const auto* const postgres = std::get_if<channel::OpenPostgres>(&frame.message)) {
        return open(postgres->user, channel::client_in(*postgres));
    }
    if (const auto* const http = std::get_if<channel::OpenStatement>(&frame.message)) {
        auto statement = channel::statement_in(*http, std::string(as_text(frame.payload.view())));
        if (statement) open(http->user, *std::move(statement));
        return;
    }
    if (std::holds_alternative<channel::AskCopies>(frame.message)) {
        return files_.answer(std::move(frame.payload), [&clients = home_.clients,
                                                        number](std::optional<Buffer> answer) {
            channel::Copies message;
            message.is_refused = !answer;
            (void)clients.send({.session = number}, message, answer.value_or(Buffer()));
        });
    }
    if (const auto* const wanted = std::get_if<channel::Advance>(&frame.message)) {
        return advance(number, *wanted, std::move(frame.payload));
    }
    ServedSession* const session = find(number);
    if (session == nullptr) return;
    if (const auto* const interrupt = std::get_if<channel::Interrupt>(&frame.message)) {
        if (const auto reason = channel::reason_in(*interrupt)) session->interrupt(*reason);
    } else if (std::holds_alternative<channel::Recall>(frame.message)) {
        session->recall();
    } else if (std::holds_alternative<channel::CloseSession>(frame.message)) {
        session->close();
        sessions_.erase(number);
    }
}

}  // namespace dlog::runner
