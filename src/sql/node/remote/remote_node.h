/// One engine session's access to the node, from outside the node process.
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
#include "remote/node_link.h"
#include "remote/remote_locks.h"
#include "remote/request.h"

namespace dlog::remote {

/// Thread-safe. `link` must outlive this object.
class RemoteNode final : public contract::Node {
  public:
    /// Callbacks through which the session's host manages its threads and its client socket.
    struct Hooks {
        WaitHooks waits;
        /// Called when the node needs the socket back to write to the client itself.
        std::function<void()> return_socket;
    };

    RemoteNode(NodeLink& link, std::int64_t session, Hooks hooks)
        : link_(link), session_(session), hooks_(std::move(hooks)) {}

    /// Never blocks on the node. Passwords are removed from the statement text.
    [[nodiscard]] contract::Activity activity();

    contract::Result<bool> lock(const contract::Lock& lock, bool is_for_transaction,
                                std::int64_t wait_ms) override;
    contract::Result<bool> unlock(const contract::Lock& lock, bool is_for_transaction) override;
    contract::Result<void> unlock_all(bool is_for_transaction) override;
    contract::Result<std::vector<contract::SessionLock>> locks() override;
    void note_statement(std::string_view text) override;
    void note_idle(contract::SessionPhase phase, std::string_view application) override;
    contract::Result<std::vector<contract::SessionInfo>> sessions() override;
    contract::Result<contract::SessionInfo> own_session() override;
    contract::Result<bool> signal(std::int32_t process, bool is_termination) override;
    contract::Result<std::string> prepare_to_notify() override;
    contract::Result<void> set_listening(const std::string& channel, bool is_on) override;
    bool is_listening(const std::string& channel) override;
    std::vector<std::string> channels() override;
    contract::Result<std::vector<contract::Pause::Watched>> offsets_of(
        std::vector<std::string> topics) override;
    contract::Result<std::string> refresh_views(std::vector<std::string> names) override;
    contract::Result<void> check_module(std::string_view bytecode) override;
    contract::Result<std::int64_t> generate(bool is_timestamp, std::int32_t count,
                                            std::int64_t after) override;
    contract::Result<std::int64_t> change_lease(const contract::LeaseCall& call) override;
    contract::Result<std::vector<contract::Role>> roles(std::int32_t staged_count) override;
    contract::Result<std::vector<contract::TablePrivileges>> grants(
        std::int32_t staged_count) override;
    contract::Result<contract::UserPrivileges> privileges_of(const std::string& role,
                                                             std::int32_t staged_count) override;
    contract::Result<std::vector<contract::Error>> stage_access(
        const contract::AccessChange& change) override;

  private:
    /// The node accepts one request per session at a time. `Message` must own all its data.
    template <class Message>
    [[nodiscard]] contract::Result<Message> call_node(const ipc::ToNode& question);

    NodeLink& link_;
    const std::int64_t session_;
    const Hooks hooks_;
    std::mutex question_mutex_;
    /// If false, the session definitely holds no advisory locks of the scope in the member's name.
    std::atomic<bool> has_session_locks_ = false;
    std::atomic<bool> has_transaction_locks_ = false;

    std::mutex mutex_;
    contract::Activity activity_;
    std::set<std::string> channels_;
};

}  // namespace dlog::remote
