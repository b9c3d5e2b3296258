/// One core's connection (lane) to an SQL engine process.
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
#include "iceberg/columnar/build_request.h"
#include "node/core.h"
#include "port/clock.h"
#include "port/net.h"
#include "port/process.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/engine_link.h"
#include "supervisor/engine_process.h"
#include "supervisor/gateway/session.h"
#include "supervisor/internal_client.h"
#include "supervisor/record_memory.h"
#include "supervisor/requests/maintenance_calls.h"
#include "supervisor/shared_memory_writer.h"
#include "supervisor/socket_handoffs.h"
#include "wire/error.h"

namespace dlog::supervisor {

class EngineLane;
class EngineSession;
class Revocations;
class SharedServices;

/// The state shared by all cores' connections (lanes) to one engine process. It outlives them.
struct EngineHome {
    const InternalAccess& access;
    SharedServices& services;
    EngineProcess& process;
    /// One entry per core, accessed only by that core. Null while there is no process.
    const std::vector<std::shared_ptr<EngineLane>>& lanes;
    const std::atomic<bool>& is_stopping;
    /// Set when the process reports readiness.
    std::atomic<bool>& is_ready;
    /// Whether the fully privileged engine keeps running without sessions; see
    /// `EngineHost::set_standing`.
    const std::atomic<bool>& is_standing;
    /// For logging: the user whose session started the process. Changes only between processes.
    const std::string& first_user;
};

/// The streams and shared memory of a `port::StartedProcess` that belong to one core.
struct LaneParts {
    /// Sessions and log requests use separate streams, so that engine threads can read their own
    /// responses directly.
    port::ConnectionPtr sessions;
    port::ConnectionPtr questions;
    std::unique_ptr<port::SocketHandoff> lender;
    std::shared_ptr<port::SharedMemory> memory;
    std::shared_ptr<port::SharedMemory> notes;
};

/// Owns the streams to one process and the sessions that use them. Belongs to its core.
class EngineLane {
  public:
    EngineLane(node::Core& core, LaneParts parts, const EngineHome& home, std::string privileges);
    EngineLane(const EngineLane&) = delete;
    EngineLane& operator=(const EngineLane&) = delete;

    /// Dispatches the engine's frames to their sessions. Returns when the process has exited.
    [[nodiscard]] port::Task<void> run();
    /// Waits for all sessions to end. Call it after `run`.
    [[nodiscard]] port::Task<void> finish();
    /// Closes the streams, which makes an idle engine exit.
    void close() {
        link_.close();
        questions_.close();
    }
    /// While paused, the lane accepts no new sessions, because the process may be about to stop.
    void set_paused(bool is_paused) { is_paused_ = is_paused; }
    [[nodiscard]] bool takes_sessions() const { return !is_paused_ && !has_ended(); }
    /// Kills the process, which ends all its sessions on all cores.
    void kill(std::string reason) const { home_.process.kill(std::move(reason)); }

    /// Called on a new metadata snapshot. Terminates sessions whose users have lost a privilege.
    void view_changed(Revocations& revocations);
    /// Suspends the idle sessions, and waits briefly for that. Returns true if no session remains.
    [[nodiscard]] port::Task<bool> suspend_sessions();
    [[nodiscard]] EngineProcess& process() const { return home_.process; }

    /// Forwards another node's request for a table file to this engine, and returns the response.
    [[nodiscard]] port::Task<std::optional<Buffer>> ask_copies(Buffer question);
    /// Sends a request that belongs to no session. Returns nullopt on timeout.
    [[nodiscard]] port::Task<std::optional<FromEngine>> ask_engine(ipc::ToEngine question,
                                                                   Buffer payload,
                                                                   Duration patience);

    /// The privileges shared by all sessions on this lane (`Privileges::name`).
    [[nodiscard]] const std::string& privileges() const { return privileges_; }
    [[nodiscard]] const std::map<std::int64_t, std::shared_ptr<EngineSession>>& sessions() const {
        return sessions_;
    }
    [[nodiscard]] std::size_t session_count() const { return sessions_.size(); }
    /// The usage last reported by the engine, which reports only to the first core.
    [[nodiscard]] const ipc::TableUsage& table_usage() const { return table_usage_; }
    [[nodiscard]] const ipc::ColumnUsage& column_usage() const { return column_usage_; }
    /// Whether the process keeps running without sessions to build column files.
    [[nodiscard]] bool is_standing() const { return home_.is_standing && privileges_.empty(); }
    [[nodiscard]] bool is_builder() const { return privileges_ == columnar::kBuilderName; }
    /// The latest of these times: the lane was opened, a session ended or became idle, or the
    /// column builder was called. Returns nullopt while a session needs the engine.
    [[nodiscard]] std::optional<Instant> idle_since();
    /// Whether the process has exited or has been killed.
    [[nodiscard]] bool has_ended() const { return link_.has_ended() || home_.process.is_killed(); }
    [[nodiscard]] bool is_stopping() const { return home_.is_stopping; }
    /// Returns the error that clients get when the process has ended.
    [[nodiscard]] wire::Error end_error() const;

    // The following methods are used by sessions.
    [[nodiscard]] node::Core& core() const { return core_; }
    [[nodiscard]] EngineLink& link() { return link_; }
    [[nodiscard]] EngineLink& questions() { return questions_; }
    [[nodiscard]] RecordMemory& records() { return records_; }
    [[nodiscard]] MaintenanceCalls& keeper() { return keeper_; }
    [[nodiscard]] SocketHandoffs& loans() { return loans_; }
    /// Starts publishing the partition's offset range in shared memory, if this node leads it.
    void show_range(const std::string& topic, std::int32_t partition);
    [[nodiscard]] const InternalAccess& access() const { return home_.access; }
    [[nodiscard]] SharedServices& services() const { return home_.services; }
    [[nodiscard]] port::Gate::Hold enter() { return work_.enter(); }
    [[nodiscard]] std::int64_t next_number() { return ++last_number_; }
    void add(std::int64_t number, std::shared_ptr<EngineSession> session);
    void forget(std::int64_t number, bool counts_as_use);

    /// Set while a session's `ipc::CheckModule` request runs.
    bool is_checking_module = false;
    const std::shared_ptr<gateway::EngineUsage> object_usage =
        std::make_shared<gateway::EngineUsage>();

  private:
    /// Kills the engine when encrypted values that it has read are erased.
    class SecretWatch final : public port::Timer {
      public:
        explicit SecretWatch(EngineLane& lane) : lane_(lane) {}
        void fired() override;

      private:
        EngineLane& lane_;
    };

    /// Runs on a node of a cluster while a session has locks, for which other nodes' clients may
    /// wait. Revokes them if the engine neither responds nor computes.
    class HangWatch final : public port::Timer {
      public:
        explicit HangWatch(EngineLane& lane) : lane_(lane) {}
        /// Call it for each frame from the engine.
        void heard();
        void fired() override;

      private:
        EngineLane& lane_;
        /// It counts checks and not time, so that a pause of the whole machine counts once.
        int silent_checks_ = 0;
        Duration cpu_time_;  ///< at the first of these checks
    };

    void note_secret(const std::string& topic);
    [[nodiscard]] bool receive(FromEngine frame);
    [[nodiscard]] bool receive_question(FromEngine frame);
    [[nodiscard]] bool receive_start(const ipc::Started& started);
    static port::Task<void> run_questions(EngineLane* self);
    static port::Task<void> show_range_at(EngineLane* self, node::Core* owner, TopicId topic,
                                          std::vector<std::int16_t> partitions);

    node::Core& core_;
    const EngineHome& home_;
    EngineLink link_;
    EngineLink questions_;
    const std::shared_ptr<port::SharedMemory> memory_;
    const std::shared_ptr<port::SharedMemory> notes_;
    RecordMemory records_;
    SharedMemoryWriter page_;
    SocketHandoffs loans_;
    const std::string privileges_;
    Instant used_at_;
    bool is_paused_ = false;
    std::map<std::int64_t, std::shared_ptr<EngineSession>> sessions_;
    std::map<std::int64_t, std::optional<FromEngine>> calls_;  ///< pending `ask_engine` calls
    std::int64_t last_number_ = 0;                             ///< last session or call id
    /// The erasure count of each encrypted topic that the engine has read.
    std::map<TopicId, std::optional<std::uint64_t>> secrets_;
    SecretWatch secret_watch_{*this};
    HangWatch hang_watch_{*this};
    MaintenanceCalls keeper_{*this};
    ipc::TableUsage table_usage_;
    ipc::ColumnUsage column_usage_;
    port::Notifier changed_;
    port::Gate work_;
};

}  // namespace dlog::supervisor
