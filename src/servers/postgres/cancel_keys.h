/// How one connection ends what another one does.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>

#include "base/ids.h"
#include "supervisor/service.h"
#include "wire/messages.h"

namespace dlog::postgres {

/// All cores of a node share it: a client that cancels comes in by a connection of its own, which
/// any core may have.
class CancelKeys {
  public:
    /// Makes the key of a session that is about to open, whose client is told it.
    [[nodiscard]] wire::CancelRequest add(NodeId node, std::uint64_t random);
    /// The key interrupts `session` from now on, until `clear_session`.
    void set_session(const wire::CancelRequest& key, supervisor::Session& session);
    void clear_session(const wire::CancelRequest& key);
    /// Another session may get the process number from now on.
    void remove(const wire::CancelRequest& key);
    /// Does nothing for a key that is unknown.
    void cancel(const wire::CancelRequest& key);

  private:
    struct Entry {
        std::int32_t secret = 0;
        supervisor::Session* session = nullptr;  ///< null before it has opened
    };
    std::mutex mutex_;
    std::int32_t last_serial_ = 0;
    std::map<std::int32_t, Entry> entries_;
};

}  // namespace dlog::postgres
