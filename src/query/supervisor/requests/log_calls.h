/// Answers what one session of the SQL engine asks the log.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "ipc/frame.h"
#include "contract/error.h"
#include "node/core.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/engine_link.h"
#include "supervisor/internal_client.h"
#include "supervisor/requests/node_log.h"
#include "supervisor/requests/range_reader.h"
#include "supervisor/record_memory.h"
#include "supervisor/privileges.h"
#include "supervisor/table_copies.h"
#include "supervisor/requests/writer.h"

namespace dlog::supervisor {

/// Everything is asked in the caller's name, whatever the engine says. Belongs to its core. `link`
/// and `records` outlive it. `co_await close()` before it is destroyed.
class LogCalls {
  public:
    /// The partition is negative if all were asked for.
    using RangeListener = std::function<void(const std::string& topic, std::int32_t partition)>;

    LogCalls(node::Core& core, const InnerAccess& access, Rights rights, TransactionNames& names,
             EngineLink& link, RecordMemory& records, std::int64_t session);
    LogCalls(const LogCalls&) = delete;
    LogCalls& operator=(const LogCalls&) = delete;

    /// Answers a question in its own time. Returns false if no honest engine asks so.
    [[nodiscard]] bool ask(FromEngine question);

    /// `listener` hears of each topic whose ranges the session has got.
    void on_ranges(RangeListener listener) { on_ranges_ = std::move(listener); }

    [[nodiscard]] NodeLog& log() { return log_; }
    [[nodiscard]] std::int64_t topics_version() const { return log_.version(); }
    [[nodiscard]] const Rights& rights() const { return log_.rights(); }
    /// While this is set, what waits for the log fails soon. Commits go on.
    void set_interrupted(bool is_interrupted) { log_.set_interrupted(is_interrupted); }
    /// Whether a commit is under way, whose end the engine does not know.
    [[nodiscard]] bool is_committing() const { return commits_ > 0; }
    /// Nothing waits for the log any more, since the node stops.
    void end();
    /// Aborts what was not committed, and returns when nothing is under way.
    [[nodiscard]] port::Task<void> close();

  private:
    /// A writer or a copy, which has one question at a time.
    template <class T>
    struct Used {
        std::unique_ptr<T> object;
        bool is_busy = false;
    };
    template <class T>
    using ByNumber = std::map<std::int64_t, std::shared_ptr<Used<T>>>;

    static port::Task<void> answer_alone(LogCalls* self, FromEngine question);

    port::Task<void> answer(std::int64_t call, ipc::ListTopics question);
    port::Task<void> answer(std::int64_t call, ipc::FindTopic question);
    port::Task<void> answer(std::int64_t call, ipc::MayKnow question);
    port::Task<void> answer(std::int64_t call, ipc::CheckPrivilege request);
    port::Task<void> answer(std::int64_t call, ipc::FindRanges question);
    port::Task<void> answer(std::int64_t call, ipc::FindOffsets question);
    port::Task<void> answer(std::int64_t call, ipc::CheckMark question);
    port::Task<void> answer(std::int64_t call, ipc::ReadOn question);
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
    /// For messages that ask nothing.
    template <class Message>
    port::Task<void> answer(std::int64_t call, Message message);

    /// Copies the batches into a slot, if they may lie there and there is room. Returns them as
    /// what the frame carries otherwise.
    port::Task<std::vector<Buffer>> show(std::vector<Buffer> batches, const RangeReader* reader,
                                         ipc::Batches* message);
    [[nodiscard]] contract::Result<void> check_write(const ipc::WriteRecords& question) const;
    void tell(std::int64_t call, const ipc::ToEngine& message,
              std::vector<Buffer> payload = {});
    void tell_done(std::int64_t call, const contract::Result<void>& result);
    void fail(std::int64_t call, const contract::Error& error);

    node::Core& core_;
    const InnerAccess& access_;
    TransactionNames& names_;
    EngineLink& link_;
    RecordMemory& records_;
    const std::int64_t session_;
    NodeLog log_;
    RangeListener on_ranges_ = [](const std::string&, std::int32_t) {};
    std::map<std::int64_t, std::shared_ptr<RangeReader>> readers_;
    ByNumber<TopicWriter> writers_;
    ByNumber<TableCopy> copies_;
    int commits_ = 0;
    port::Gate calls_;
};

}  // namespace dlog::supervisor
