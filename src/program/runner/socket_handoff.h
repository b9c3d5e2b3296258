/// A client's connection, which the node has lent to the engine.
#pragma once

#include <cstddef>
#include <memory>

#include "base/buffer.h"
#include "base/bytes.h"
#include "ipc/shm/note.h"
#include "runner/ready_sockets.h"

namespace dlog::runner {

/// Never waits for the client. For one thread at a time.
class LentConnection {
  public:
    /// Takes the next connection that the node has sent over `lender`. Returns null if it has not
    /// come, since this process has no descriptor left.
    [[nodiscard]] static std::unique_ptr<LentConnection> receive(int lender, ReadySockets& sockets,
                                                                 shm::Note& note);
    LentConnection(int socket, ReadySockets& sockets, shm::Note& note)
        : socket_(socket), sockets_(sockets), note_(note) {}
    LentConnection(const LentConnection&) = delete;
    LentConnection& operator=(const LentConnection&) = delete;
    /// The connection stays open, since the node has it too.
    ~LentConnection();

    /// As `ReadySockets::watch`.
    [[nodiscard]] bool watch(ReadySockets::Handler handler);
    /// Returns what the client has sent, up to 16 KiB. It is empty if the client has gone.
    [[nodiscard]] Buffer read() const;
    /// Returns how many of the bytes the socket took. With `is_last`, they end an answer.
    [[nodiscard]] std::size_t write(ByteView bytes, bool is_last);

  private:
    const int socket_;
    ReadySockets& sockets_;
    shm::Note& note_;
};

}  // namespace dlog::runner
