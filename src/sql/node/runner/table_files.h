/// Serves copies of this engine's table files to other nodes.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string_view>
#include <utility>

#include "base/buffer.h"
#include "contract/engine.h"
#include "runner/query_threads.h"
#include "wire/ipc/messages/copies.h"

namespace dlog::runner {

/// Thread-safe.
class TableFiles {
  public:
    /// In the process that builds column files, this function is called instead of
    /// `Engine::copy_table`.
    using Build = std::function<std::unique_ptr<contract::TableCopy>(
        std::string_view request, const std::atomic<bool>& is_unwanted)>;
    explicit TableFiles(contract::Engine& engine, Build build = {})
        : engine_(engine), build_(std::move(build)) {}

    /// An empty optional rejects the request.
    using Reply = std::move_only_function<void(std::optional<Buffer> answer)>;
    /// Calls `reply` once, on a worker thread.
    void answer(Buffer question, Reply reply);
    /// Discards copies that have not been requested recently. Call it periodically.
    void drop_idle();
    /// Stops making copies and waits for running jobs.
    void stop();

  private:
    struct Copy;
    using CopyPtr = std::shared_ptr<Copy>;
    using Clock = std::chrono::steady_clock;

    /// Returns nullopt if the file does not exist or the copy was discarded.
    [[nodiscard]] std::optional<Buffer> answer_to(ByteView question);
    [[nodiscard]] std::optional<Buffer> next_piece(const ipc::TableCopyCall& call);
    /// Starts the copy on its first request. Returns null for an unknown copy, or at `kCopiesMax`.
    [[nodiscard]] CopyPtr copy_for(const ipc::TableCopyCall& call);
    /// Requires the mutex.
    void drop_if(const std::function<bool(const Copy&)>& is_abandoned);

    static constexpr std::size_t kCopiesMax = 2;

    contract::Engine& engine_;
    const Build build_;
    std::mutex mutex_;
    std::condition_variable made_;
    std::map<std::int64_t, CopyPtr> copies_;
    bool is_stopping_ = false;
    /// Sized so that threads remain free for short requests while copies are being made.
    QueryThreads threads_{2 * kCopiesMax + 1};
};

}  // namespace dlog::runner
