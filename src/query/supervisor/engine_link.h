/// The node's end of the stream of frames to its SQL engine, one for each core.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "ipc/frame.h"
#include "port/net.h"
#include "port/spawn.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::supervisor {

using FromEngine = ipc::Frame<ipc::ToNode>;

/// Belongs to its core. Whatever the engine sends is hostile.
class EngineLink {
  public:
    /// Called for each frame; returns false to refuse it, which ends the stream.
    using Receive = std::function<bool(FromEngine frame)>;

    EngineLink(port::Spawn& home, port::ConnectionPtr connection)
        : home_(home), connection_(std::move(connection)) {}
    EngineLink(const EngineLink&) = delete;
    EngineLink& operator=(const EngineLink&) = delete;

    /// Returns when the engine has gone, or after `close`. Then nothing of this is under way any
    /// more. Returns false if the engine has sent what is no frame, or was refused. So it does if
    /// the engine goes on sending while more than `held_bytes_most` are held for it.
    [[nodiscard]] port::Task<bool> run(Receive receive, std::size_t held_bytes_most = SIZE_MAX);
    /// Counts memory that is held for the engine. Frames that it has not read count by themselves.
    void hold(std::size_t size) { held_bytes_ += size; }
    void release(std::size_t size) { held_bytes_ -= size; }
    void close();
    [[nodiscard]] bool has_ended() const { return has_ended_; }

    /// Sends a frame behind those before it; drops it if the engine has gone. Returns false for a
    /// message that has too long a field.
    bool send(const ipc::Address& address, const ipc::ToEngine& message,
              std::vector<Buffer> payload = {});

  private:
    /// Returns nothing for what is no frame; at the end of the stream, `has_ended_` is set.
    [[nodiscard]] port::Task<std::optional<FromEngine>> read();
    [[nodiscard]] port::Task<bool> read_all(MutableBytes into);
    static port::Task<void> write_waiting(EngineLink* self);

    port::Spawn& home_;
    const port::ConnectionPtr connection_;
    std::vector<port::OutPart> waiting_;  ///< frames that were sent meanwhile
    std::size_t waiting_bytes_ = 0;
    std::size_t held_bytes_ = 0;
    port::Gate writing_;
    bool has_ended_ = false;
};

}  // namespace dlog::supervisor
