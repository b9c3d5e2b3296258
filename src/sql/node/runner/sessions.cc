#include "runner/sessions.h"

#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "base/assert.h"
#include "base/bytes.h"
#include "wire/ipc/node_messages.h"
#include "wire/ipc/session_messages.h"

namespace dlog::runner {

Sessions::Sessions(const SessionHome& home, int lender, std::span<shm::Note> notes,
                   TableFiles& files, TableRefresher& keeper)
    : home_(home), lender_(lender), notes_(notes), files_(files), keeper_(keeper) {}

void Sessions::serve() {
    while (std::optional<remote::FromNode> frame = home_.clients.read()) take(*std::move(frame));
    // Prevent clients from starting further statements.
    for (const auto& [number, session] : sessions_) session->recall();
}

ServedSession* Sessions::find(std::int64_t number) const {
    const auto found = sessions_.find(number);
    return found == sessions_.end() ? nullptr : found->second.get();
}

void Sessions::advance(std::int64_t number, const ipc::Advance& message, Buffer input) {
    ServedSession* const session = find(number);
    DLOG_ASSERT(session != nullptr, number);
    if (message.saves_state) return session->save();
    if (message.note < 0) return session->advance(message.topics_version, std::move(input));
    const auto note = static_cast<std::size_t>(message.note);
    DLOG_ASSERT(note < notes_.size(), note);
    session->advance_with(HandedOffSocket::receive(lender_, home_.threads.sockets(), notes_[note]),
                          message.topics_version, std::move(input));
}

void Sessions::report_activity(std::int64_t call, const ipc::ActivityRequest& question) {
    ipc::ActivityList list;
    for (const std::int64_t number : question.sessions) {
        ServedSession* const session = find(number);
        if (session != nullptr)
            list.sessions.push_back(ipc::to_message(number, session->activity()));
    }
    (void)home_.clients.send({.session = call}, std::move(list));
}

void Sessions::take(remote::FromNode frame) {
    const std::int64_t number = frame.address.session;
    const auto open = [&](std::string user, wire::SessionKind kind) {
        keeper_.use_core(home_.core);
        sessions_.emplace(number, std::make_shared<ServedSession>(home_, number, std::move(user),
                                                                  std::move(kind)));
    };
    if (const auto* const postgres = std::get_if<ipc::OpenPostgres>(&frame.message)) {
        return open(postgres->user, ipc::client_in(*postgres));
    }
    if (const auto* const http = std::get_if<ipc::OpenStatement>(&frame.message)) {
        auto statement = ipc::statement_in(*http, std::string(as_text(frame.payload.view())));
        if (statement) open(http->user, *std::move(statement));
        return;
    }
    if (const auto* const asked = std::get_if<ipc::OpenRequest>(&frame.message)) {
        // Pass no timeout, because the node enforces it.
        return open(asked->user,
                    wire::ApiRequest{ipc::request_in(*asked), Duration(), asked->database});
    }
    if (std::holds_alternative<ipc::CopiesRequest>(frame.message)) {
        return files_.answer(std::move(frame.payload), [&clients = home_.clients,
                                                        number](std::optional<Buffer> answer) {
            ipc::Copies message;
            message.is_rejected = !answer;
            (void)clients.send({.session = number}, message, answer.value_or(Buffer()));
        });
    }
    if (const auto* const asked = std::get_if<ipc::ActivityRequest>(&frame.message)) {
        return report_activity(number, *asked);
    }
    if (const auto* const wanted = std::get_if<ipc::Advance>(&frame.message)) {
        return advance(number, *wanted, std::move(frame.payload));
    }
    ServedSession* const session = find(number);
    if (session == nullptr) return;
    if (const auto* const interrupt = std::get_if<ipc::Interrupt>(&frame.message)) {
        if (const auto reason = ipc::reason_in(*interrupt)) session->interrupt(*reason);
    } else if (std::holds_alternative<ipc::Recall>(frame.message)) {
        session->recall();
    } else if (std::holds_alternative<ipc::CloseSession>(frame.message)) {
        session->close();
        sessions_.erase(number);
    }
}

}  // namespace dlog::runner
