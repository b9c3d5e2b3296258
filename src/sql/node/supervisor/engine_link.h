/// The node's end of a frame stream to its SQL engine.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "port/net.h"
#include "port/spawn.h"
#include "port/sync.h"
#include "port/task.h"
#include "wire/ipc/frame.h"

namespace dlog::supervisor {

using FromEngine = ipc::Frame<ipc::ToNode>;

/// Belongs to its core. All input from the engine is untrusted.
class EngineLink {
  public:
    /// Called for each frame. Returning false rejects the frame and closes the stream.
    using Receive = std::function<bool(FromEngine frame)>;

    EngineLink(port::Spawn& home, port::ConnectionPtr connection)
        : home_(home), connection_(std::move(connection)) {}
    EngineLink(const EngineLink&) = delete;
    EngineLink& operator=(const EngineLink&) = delete;

    /// Runs until the engine disconnects or `close` is called, and until pending writes finish.
    /// Returns false if a frame is malformed or rejected, or if the engine keeps sending while more
    /// than `held_bytes_max` bytes are held for it.
    [[nodiscard]] port::Task<bool> run(Receive receive, std::size_t held_bytes_max = SIZE_MAX);
    /// Accounts for memory held on the engine's behalf. Unsent frames are counted automatically.
    void hold(std::size_t size) { held_bytes_ += size; }
    void release(std::size_t size) { held_bytes_ -= size; }
    void close();
    [[nodiscard]] bool has_ended() const { return has_ended_; }

    /// Queues a frame in order, or drops it if the engine has disconnected. Returns false if a
    /// message field is too long.
    bool send(const ipc::Address& address, const ipc::ToEngine& message,
              std::vector<Buffer> payload = {});

  private:
    /// Returns nullopt for a malformed frame, and at end of stream, where it sets `has_ended_`.
    [[nodiscard]] port::Task<std::optional<FromEngine>> read();
    [[nodiscard]] port::Task<bool> read_all(MutableBytes into);
    static port::Task<void> write_waiting(EngineLink* self);

    port::Spawn& home_;
    const port::ConnectionPtr connection_;
    std::vector<port::OutPart> waiting_;  ///< frames queued for writing
    std::size_t waiting_bytes_ = 0;
    std::size_t held_bytes_ = 0;
    port::Gate writing_;
    bool has_ended_ = false;
};

}  // namespace dlog::supervisor
