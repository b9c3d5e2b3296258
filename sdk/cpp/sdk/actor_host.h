/// The part of the actor host that callers need.
#pragma once

namespace dlog::sdk {

/// Whether the current thread runs actors' handlers.
[[nodiscard]] bool is_handler_thread();

}  // namespace dlog::sdk
