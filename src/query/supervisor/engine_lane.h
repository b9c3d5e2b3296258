/// The SQL engine's process as one core of the node reaches it.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "columnar/build_request.h"
#include "node/core.h"
#include "port/clock.h"
#include "port/net.h"
#include "port/process.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/engine_link.h"
#include "supervisor/engine_process.h"
#include "supervisor/internal_client.h"
#include "supervisor/requests/maintenance_calls.h"
#include "supervisor/socket_handoffs.h"
#include "supervisor/shared_memory_writer.h"
#include "supervisor/record_memory.h"
#include "supervisor/requests/writer.h"
#include "wire/error.h"

namespace dlog::supervisor {

class EngineLane;
class EngineSession;
class SharedServices;

/// The lanes of one engine share this state, which outlives them.
struct EngineHome {
    const InnerAccess& access;
    TransactionNames& names;
    SharedServices& services;
    EngineProcess& process;
    /// By core, each of which touches only its own; null without a process.
    const std::vector<std::shared_ptr<EngineLane>>& lanes;
    const std::atomic<bool>& is_stopping;
    /// Set when the process says that it is ready.
    std::atomic<bool>& is_ready;
    /// As `EngineHost::set_standing`.
    const std::atomic<bool>& is_standing;
    /// For the log: the user whose session has started it. It changes only between two processes.
    const std::string& first_user;
};

/// One core's part of a `port::StartedProcess`.
struct LaneParts {
    /// Sessions have one stream, and what they ask the log another, so that threads of the engine
    /// find their answers there.
    port::ConnectionPtr sessions;
    port::ConnectionPtr questions;
    std::unique_ptr<port::Lender> lender;
    std::shared_ptr<port::SharedMemory> memory;
    std::shared_ptr<port::SharedMemory> notes;
};

/// Belongs to its core. Has the streams to one process, and the sessions that go over them.
class EngineLane {
  public:
    EngineLane(node::Core& core, LaneParts parts, const EngineHome& home, std::string rights);
    EngineLane(const EngineLane&) = delete;
    EngineLane& operator=(const EngineLane&) = delete;

    /// Brings the engine's frames to their sessions. Returns when the process has gone.
    [[nodiscard]] port::Task<void> run();
    /// Returns when all sessions have ended, after `run`.
    [[nodiscard]] port::Task<void> finish();
    /// Ends the stream: an idle engine then ends by itself.
    void close() {
        link_.close();
        questions_.close();
    }
    /// While this is set, it is not known yet whether the process is to end.
    void set_paused(bool is_paused) { is_paused_ = is_paused; }
    [[nodiscard]] bool takes_sessions() const { return !is_paused_ && !has_ended(); }
    /// Ends the process, and so all sessions on all cores.
    void kill(std::string reason) const { home_.process.kill(std::move(reason)); }

    /// To be called when the core has a new view. Ends the sessions whose users have lost a right.
    void view_changed();

    /// Brings another node's question about the files of tables to the engine.
    [[nodiscard]] port::Task<std::optional<Buffer>> ask_copies(Buffer question);
    /// Asks what is for no session. Returns nothing if the engine has not answered in time.
    [[nodiscard]] port::Task<std::optional<FromEngine>> ask_engine(ipc::ToEngine question,
                                                                   Buffer payload,
                                                                   Duration patience);

    /// The rights of all callers whose sessions go over it (`Rights::name`).
    [[nodiscard]] const std::string& rights() const { return rights_; }
    [[nodiscard]] const std::map<std::int64_t, std::shared_ptr<EngineSession>>& sessions() const {
        return sessions_;
    }
    [[nodiscard]] std::size_t session_count() const { return sessions_.size(); }
    /// As the engine has told it last. It tells the first core only.
    [[nodiscard]] const ipc::TableUsage& table_usage() const { return table_usage_; }
    [[nodiscard]] const ipc::ColumnUsage& column_usage() const { return column_usage_; }
    /// The process makes column files although nobody runs SQL.
    [[nodiscard]] bool is_standing() const { return home_.is_standing && rights_.empty(); }
    [[nodiscard]] bool is_builder() const { return rights_ == columnar::kBuilderName; }
    /// When it was opened, its last session ended, or the column builder got its last call.
    [[nodiscard]] Instant used_at() const { return used_at_; }
    /// The process has gone, or will at once.
    [[nodiscard]] bool has_ended() const { return link_.has_ended() || home_.process.is_killed(); }
    [[nodiscard]] bool is_stopping() const { return home_.is_stopping; }
    /// Returns the error that clients get when the process has ended.
    [[nodiscard]] wire::Error end_error() const;

    // For sessions.
    [[nodiscard]] node::Core& core() const { return core_; }
    [[nodiscard]] EngineLink& link() { return link_; }
    [[nodiscard]] EngineLink& questions() { return questions_; }
    [[nodiscard]] RecordMemory& records() { return records_; }
    [[nodiscard]] KeeperCalls& keeper() { return keeper_; }
    [[nodiscard]] Loans& loans() { return loans_; }
    /// Lets the engine find the topic's range on the page from now on, if this node leads it.
    void show_range(const std::string& topic, std::int32_t partition);
    [[nodiscard]] const InnerAccess& access() const { return home_.access; }
    [[nodiscard]] TransactionNames& names() const { return home_.names; }
    [[nodiscard]] SharedServices& services() const { return home_.services; }
    [[nodiscard]] port::Gate::Hold enter() { return work_.enter(); }
    [[nodiscard]] std::int64_t next_number() { return ++last_number_; }
    void add(std::int64_t number, std::shared_ptr<EngineSession> session);
    void forget(std::int64_t number);

  private:
    /// Ends the engine when values of encrypted topics are forgotten that it has read.
    class SecretWatch final : public port::Timer {
      public:
        explicit SecretWatch(EngineLane& lane) : lane_(lane) {}
        void fired() override;

      private:
        EngineLane& lane_;
    };

    void note_secret(const std::string& topic);
    [[nodiscard]] bool receive(FromEngine frame);
    [[nodiscard]] bool receive_question(FromEngine frame);
    [[nodiscard]] bool receive_start(const ipc::Started& started);
    static port::Task<void> run_questions(EngineLane* self);
    static port::Task<void> show_range_at(EngineLane* self, node::Core* owner, TopicId topic,
                                          std::int16_t partition);

    node::Core& core_;
    const EngineHome& home_;
    EngineLink link_;
    EngineLink questions_;
    const std::shared_ptr<port::SharedMemory> memory_;
    const std::shared_ptr<port::SharedMemory> notes_;
    RecordMemory records_;
    PageWriter page_;
    Loans loans_;
    const std::string rights_;
    Instant used_at_;
    bool is_paused_ = false;
    std::map<std::int64_t, std::shared_ptr<EngineSession>> sessions_;
    std::map<std::int64_t, std::optional<FromEngine>> calls_;  ///< of `ask_engine`, with answers
    std::int64_t last_number_ = 0;                             ///< of a session or of a call
    std::map<TopicId, std::string> secrets_;  ///< the versions of topics whose values it has read
    SecretWatch secret_watch_{*this};
    KeeperCalls keeper_{*this};
    ipc::TableUsage table_usage_;
    ipc::ColumnUsage column_usage_;
    port::Notifier changed_;
    port::Gate work_;
};

}  // namespace dlog::supervisor
