/// Handles the log requests of one SQL engine session.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "contract/error.h"
#include "node/core.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/commits/committer.h"
#include "supervisor/engine_link.h"
#include "supervisor/gateway/session.h"
#include "supervisor/internal_client.h"
#include "supervisor/privileges.h"
#include "supervisor/record_memory.h"
#include "supervisor/requests/access_calls.h"
#include "supervisor/requests/ddl_calls.h"
#include "supervisor/requests/node_log.h"
#include "supervisor/requests/range_reader.h"
#include "supervisor/requests/writer.h"
#include "supervisor/table_copies.h"
#include "wire/ipc/frame.h"

namespace dlog::supervisor {

/// Every request runs as the session's caller, whatever the engine claims. Belongs to its core.
/// `link` and `records` must outlive it. Call `co_await close()` before destroying it.
class LogCalls {
  public:
    /// `partition` is negative if all partitions were requested.
    using RangeListener = std::function<void(const std::string& topic, std::int32_t partition)>;

    /// The engine's session that sends the requests.
    struct Session {
        EngineLink& link;
        RecordMemory& records;
        std::int64_t id = 0;
    };

    LogCalls(node::Core& core, const InternalAccess& access, Privileges privileges,
             Committer& committer, Session session);
    LogCalls(const LogCalls&) = delete;
    LogCalls& operator=(const LogCalls&) = delete;

    /// Handles a request asynchronously. Returns false if the engine violates the protocol.
    [[nodiscard]] bool ask(FromEngine question);

    /// `listener` is called for each topic whose ranges the shared page could have provided.
    void on_ranges(RangeListener listener) { on_ranges_ = std::move(listener); }

    /// Commits that lock their own row do so as `process`. `on_declined` is called for each one
    /// that could not, and for each cancelled commit. Neither has written anything.
    void lock_as(std::int32_t process, std::function<void()> on_declined) {
        process_ = process;
        on_declined_ = std::move(on_declined);
    }

    /// Each commit calls `take_check`: see `LockCalls::take_check`.
    void check_locks_with(std::function<LockCheck()> take_check) {
        take_lock_check_ = std::move(take_check);
    }

    /// Enables the requests for object stores. `gateway` must outlive this object.
    void use_objects(gateway::CoreGateway& gateway, std::shared_ptr<gateway::EngineUsage> usage);
    void abort_uploads() {
        if (objects_) objects_->abort_uploads();
    }

    [[nodiscard]] NodeLog& log() { return log_; }
    [[nodiscard]] AccessCalls& access_calls() { return access_calls_; }
    [[nodiscard]] std::int64_t topics_version() const { return log_.version(); }
    [[nodiscard]] const Privileges& privileges() const { return log_.privileges(); }
    /// While set, calls that wait for the log fail promptly. Commits continue.
    void set_interrupted(bool is_interrupted) { log_.set_interrupted(is_interrupted); }
    /// Returns whether a commit is in progress, so that the engine does not know its outcome yet.
    [[nodiscard]] bool is_committing() const { return commits_ > 0; }
    /// Cancels all waits for the log, because the node is stopping.
    void end();
    /// Aborts uncommitted writes and waits for pending requests.
    [[nodiscard]] port::Task<void> close();

  private:
    /// An open record writer or table file transfer. It serves one request at a time.
    template <class T>
    struct Used {
        std::unique_ptr<T> object;
        bool is_busy = false;
    };
    template <class T>
    using ByNumber = std::map<std::int64_t, std::shared_ptr<Used<T>>>;

    static port::Task<void> serve_request(LogCalls* self, FromEngine question);

    port::Task<void> answer(std::int64_t call, ipc::ListTopics question);
    port::Task<void> answer(std::int64_t call, ipc::FindTopic question);
    port::Task<void> answer(std::int64_t call, ipc::FindSchemas request);
    port::Task<void> answer(std::int64_t call, ipc::MayKnow question);
    port::Task<void> answer(std::int64_t call, ipc::CheckPrivilege request);
    port::Task<void> answer(std::int64_t call, ipc::FindRanges question);
    port::Task<void> answer(std::int64_t call, ipc::FindOffsets question);
    port::Task<void> answer(std::int64_t call, ipc::CheckMark question);
    port::Task<void> answer(std::int64_t call, ipc::FindCommitTimes request);
    port::Task<void> answer(std::int64_t call, ipc::ReadNext question);
    port::Task<void> answer(std::int64_t call, ipc::EndRead question);
    port::Task<void> answer(std::int64_t call, ipc::CheckWrite question);
    port::Task<void> answer(std::int64_t call, ipc::WriteRecords question);
    port::Task<void> answer(std::int64_t call, ipc::EndWrite question);
    port::Task<void> answer(std::int64_t call, ipc::CreateTopic question);
    port::Task<void> answer(std::int64_t call, ipc::DropTopic question);
    port::Task<void> answer(std::int64_t call, ipc::AlterTopic question);
    port::Task<void> answer(std::int64_t call, ipc::TruncateTopic question);
    port::Task<void> answer(std::int64_t call, ipc::FindCopy question);
    port::Task<void> answer(std::int64_t call, ipc::ReadCopy question);
    port::Task<void> answer(std::int64_t call, ipc::EndCopy question);
    port::Task<void> answer(std::int64_t call, ipc::Charge question);
    port::Task<void> answer(std::int64_t call, ipc::CheckCurrent question);
    port::Task<void> answer(std::int64_t call, ipc::AwaitDrops request);
    /// Serves the requests for object stores, and rejects all other message types.
    template <class Message>
    port::Task<void> answer(std::int64_t call, Message message);

    /// Copies the batches into a shared memory slot if that is allowed and one is free. Otherwise
    /// returns them, to be sent as the frame payload.
    port::Task<std::vector<Buffer>> show(std::vector<Buffer> batches, const RangeReader* reader,
                                         ipc::Batches* message);
    [[nodiscard]] contract::Result<void> check_write(const ipc::WriteRecords& question) const;
    port::Task<contract::Result<ipc::Appended>> write(TopicWriter* writer,
                                                      const ipc::WriteRecords* request);
    port::Task<contract::Result<ipc::Appended>> write_with_writer(const ipc::WriteRecords* request);
    port::Task<contract::Result<ipc::Appended>> write_with_lock(const ipc::WriteRecords* request);
    void tell(std::int64_t call, const ipc::ToEngine& message, std::vector<Buffer> payload = {});
    void tell_done(std::int64_t call, const contract::Result<void>& result);
    void fail(std::int64_t call, const contract::Error& error);

    node::Core& core_;
    const InternalAccess& access_;
    Committer& committer_;
    EngineLink& link_;
    RecordMemory& records_;
    const std::int64_t session_;
    NodeLog log_;
    AccessCalls access_calls_{log_, access_};
    DdlCalls ddl_{log_, access_};
    std::optional<gateway::Session> objects_;
    RangeListener on_ranges_ = [](const std::string&, std::int32_t) {};
    std::int32_t process_ = 0;
    std::function<void()> on_declined_ = [] {};
    std::function<LockCheck()> take_lock_check_ = [] { return LockCheck(); };
    std::map<std::int64_t, std::shared_ptr<RangeReader>> readers_;
    ByNumber<TopicWriter> writers_;
    ByNumber<TableCopy> copies_;
    int commits_ = 0;
    port::Gate calls_;
};

}  // namespace dlog::supervisor
