/// Supports destroying suspended coroutines. A simulated crash or an aborted test destroys all of a
/// node's coroutine frames, and their destructors must not resume other coroutines.
#pragma once

namespace dlog::port {

namespace detail {
inline constinit thread_local bool is_tearing_down = false;
}  // namespace detail

/// While an instance exists, nothing on this thread resumes a coroutine. Notifications are dropped,
/// and objects unlink their waiters instead of asserting that they have none.
class Teardown {
  public:
    Teardown() : was_under_way_(detail::is_tearing_down) { detail::is_tearing_down = true; }
    Teardown(const Teardown&) = delete;
    Teardown& operator=(const Teardown&) = delete;
    ~Teardown() { detail::is_tearing_down = was_under_way_; }

    /// Code that resumes a coroutine from a destructor must check this first.
    [[nodiscard]] static bool is_under_way() { return detail::is_tearing_down; }

  private:
    bool was_under_way_;
};

}  // namespace dlog::port
