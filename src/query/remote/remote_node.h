/// The node as one session of the engine sees it, from outside of it.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "contract/node.h"
#include "remote/request.h"
#include "remote/node_link.h"

namespace dlog::remote {

/// Any thread may call it. `link` outlives it.
class RemoteNode final : public contract::Node {
  public:
    /// The session's host hears by these of what concerns its threads and its connection.
    struct Hooks {
        /// The statement is going to wait for another session. Returns false if too many do.
        std::function<bool()> begin_wait;
        std::function<void()> end_wait;
        /// The node is going to write to the client by itself, so it needs the connection.
        std::function<void()> give_connection_back;
    };

    RemoteNode(NodeLink& link, std::int64_t session, Hooks hooks)
        : link_(link), session_(session), hooks_(std::move(hooks)) {}

    /// Never waits for the node. The statement has no password in it.
    [[nodiscard]] contract::Activity activity();

    contract::Result<bool> lock(const contract::Lock& lock, bool is_for_transaction,
                              std::int64_t wait_ms) override;
    contract::Result<bool> unlock(const contract::Lock& lock) override;
    contract::Result<void> unlock_all(bool is_for_transaction) override;
    contract::Result<std::vector<contract::SessionLock>> locks() override;
    void note_statement(std::string_view text) override;
    void note_rest(contract::SessionPhase phase, std::string_view application) override;
    contract::Result<std::vector<contract::SessionInfo>> sessions() override;
    contract::Result<contract::SessionInfo> own_session() override;
    contract::Result<bool> signal(std::int32_t process, bool is_termination) override;
    contract::Result<void> prepare_to_notify() override;
    contract::Result<void> set_listening(const std::string& channel, bool is_on) override;
    bool is_listening(const std::string& channel) override;
    std::vector<std::string> channels() override;
    contract::Result<std::vector<contract::Role>> roles() override;
    contract::Result<std::vector<contract::TableRights>> grants() override;
    contract::Result<contract::UserRights> rights_of(const std::string& role) override;
    contract::Result<std::vector<contract::Error>> stage_access(
        const contract::AccessChange& change) override;
    contract::Result<void> commit_access(std::int32_t count) override;

  private:
    /// The node takes one question of a session at a time. `Message` views no bytes.
    template <class Message>
    [[nodiscard]] contract::Result<Message> ask_alone(const ipc::ToNode& question);

    NodeLink& link_;
    const std::int64_t session_;
    const Hooks hooks_;
    std::mutex question_mutex_;
    /// False if the session certainly has no such locks.
    std::atomic<bool> has_session_locks_ = false;
    std::atomic<bool> has_transaction_locks_ = false;

    std::mutex mutex_;
    contract::Activity activity_;
    std::set<std::string> channels_;
};

}  // namespace dlog::remote
