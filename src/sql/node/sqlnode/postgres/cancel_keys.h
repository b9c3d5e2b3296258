/// PostgreSQL cancel requests: maps cancel keys to sessions.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>

#include "base/ids.h"
#include "supervisor/service.h"
#include "wire/messages.h"

namespace dlog::postgres {

/// Shared by all cores of a node, because a cancel request arrives on its own connection, which any
/// core may accept.
class CancelKeys {
  public:
    /// Creates the cancel key for a session that is about to open. The key is sent to the client.
    [[nodiscard]] wire::CancelRequest add(NodeId node, std::uint64_t random);
    /// The key interrupts `session` from now on, until `clear_session`.
    void set_session(const wire::CancelRequest& key, supervisor::Session& session);
    void clear_session(const wire::CancelRequest& key);
    /// Frees the process number for reuse by another session.
    void remove(const wire::CancelRequest& key);
    /// Ignores an unknown key.
    void cancel(const wire::CancelRequest& key);

  private:
    struct Entry {
        std::int32_t secret = 0;
        supervisor::Session* session = nullptr;  ///< null until the session is open
    };
    std::mutex mutex_;
    std::int32_t last_serial_ = 0;
    std::map<std::int32_t, Entry> entries_;
};

}  // namespace dlog::postgres
