/// Gives other nodes copies of the files in which this engine keeps the rows of tables.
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
#include "ipc/messages/copies.h"
#include "contract/engine.h"
#include "runner/query_threads.h"

namespace dlog::runner {

/// Any thread may call it.
class TableFiles {
  public:
    /// In the column builder, this takes the place of `Engine::copy_table`.
    using Build = std::function<std::unique_ptr<contract::TableCopy>(
        std::string_view request, const std::atomic<bool>& is_unwanted)>;
    explicit TableFiles(contract::Engine& engine, Build build = {})
        : engine_(engine), build_(std::move(build)) {}

    /// Nothing to refuse.
    using Reply = std::move_only_function<void(std::optional<Buffer> answer)>;
    /// Calls `reply` once, on a thread of its own.
    void answer(Buffer question, Reply reply);
    /// Forgets copies that nobody has asked for in a while. To be called now and then.
    void drop_idle();
    /// Makes no more copies, and waits until nothing is under way.
    void stop();

  private:
    struct Copy;
    using CopyPtr = std::shared_ptr<Copy>;
    using Clock = std::chrono::steady_clock;

    /// Returns nothing if there is no such file, or no such copy any more.
    [[nodiscard]] std::optional<Buffer> answer_to(ByteView question);
    [[nodiscard]] std::optional<Buffer> next_piece(const ipc::TableCopyCall& call);
    /// Begins the copy if the call is the first one for it. Null if there is none, or no room.
    [[nodiscard]] CopyPtr copy_for(const ipc::TableCopyCall& call);
    /// Needs the mutex.
    void drop_all();

    static constexpr std::size_t kCopiesMost = 2;

    contract::Engine& engine_;
    const Build build_;
    std::mutex mutex_;
    std::condition_variable made_;
    std::map<std::int64_t, CopyPtr> copies_;
    bool is_stopping_ = false;
    /// While copies are made, threads are left for short questions.
    QueryThreads threads_{2 * kCopiesMost + 1};
};

}  // namespace dlog::runner
