/// A client's connection, which the node has lent to the engine.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "base/buffer.h"
#include "base/bytes.h"
#include "page/note.h"

namespace dlog::runner {

/// Never waits for the client. For one thread at a time.
class LentConnection {
  public:
    /// Takes the next connection that the node has sent over `lender`. Returns null if it has not
    /// come, since this process has no descriptor left. `epoll` will name it by `number`.
    [[nodiscard]] static std::unique_ptr<LentConnection> receive(int lender, int epoll,
                                                                 std::int64_t number,
                                                                 page::Note& note);
    LentConnection(int socket, int epoll, std::int64_t number, page::Note& note)
        : socket_(socket), epoll_(epoll), number_(number), note_(note) {}
    LentConnection(const LentConnection&) = delete;
    LentConnection& operator=(const LentConnection&) = delete;
    /// The connection stays open, since the node has it too.
    ~LentConnection();

    /// Lets `epoll` report once that the client has sent something, or has gone. Returns false if
    /// the kernel refuses.
    [[nodiscard]] bool watch();
    /// Returns what the client has sent, up to 16 KiB. It is empty if the client has gone.
    [[nodiscard]] Buffer read() const;
    /// Returns how many of the bytes the socket took. With `is_last`, they end an answer.
    [[nodiscard]] std::size_t write(ByteView bytes, bool is_last);

  private:
    const int socket_;
    const int epoll_;
    const std::int64_t number_;
    page::Note& note_;
    bool is_known_ = false;  ///< to `epoll_`
};

}  // namespace dlog::runner
