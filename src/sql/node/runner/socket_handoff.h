/// A client socket that the node has handed off to the engine.
#pragma once

#include <cstddef>
#include <memory>

#include "base/buffer.h"
#include "base/bytes.h"
#include "runner/ready_sockets.h"
#include "wire/ipc/shm/note.h"

namespace dlog::runner {

/// Never blocks on the client. Not thread-safe.
class HandedOffSocket {
  public:
    /// Receives the next socket that the node sent over `lender`. Returns null if none arrived
    /// because this process ran out of file descriptors.
    [[nodiscard]] static std::unique_ptr<HandedOffSocket> receive(int lender, ReadySockets& sockets,
                                                                  shm::Note& note);
    HandedOffSocket(int socket, ReadySockets& sockets, shm::Note& note)
        : socket_(socket), sockets_(sockets), note_(note) {}
    HandedOffSocket(const HandedOffSocket&) = delete;
    HandedOffSocket& operator=(const HandedOffSocket&) = delete;
    /// The connection stays open, because the node also holds a descriptor.
    ~HandedOffSocket();

    /// See `ReadySockets::watch`.
    [[nodiscard]] bool watch(ReadySockets::Handler handler);
    /// Reads up to 16 KiB from the client. The result is empty if the client has disconnected.
    [[nodiscard]] Buffer read() const;
    /// Returns the number of bytes written. `is_last` means that `bytes` complete a response.
    [[nodiscard]] std::size_t write(ByteView bytes, bool is_last);
    /// If true, the node has ended the session, whose further statements must not run.
    [[nodiscard]] bool is_recalled() const { return note_.is_recalled(); }

  private:
    const int socket_;
    ReadySockets& sockets_;
    shm::Note& note_;
};

}  // namespace dlog::runner
