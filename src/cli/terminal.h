/// Full-screen terminal support: sets and restores terminal modes, and handles keys and signals.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "base/time.h"

namespace dlog::cli {

struct ScreenSize {
    std::size_t width = 80;
    std::size_t height = 24;
};

/// Owned by the thread that calls `wait`; any thread may call `ring`. Create it before starting
/// other threads, so that they inherit its signal mask. Only one instance may exist at a time.
class Terminal {
  public:
    /// Returns nullptr if standard output is not a capable terminal, or there is no keyboard input.
    [[nodiscard]] static std::unique_ptr<Terminal> open();
    Terminal(const Terminal&) = delete;
    Terminal& operator=(const Terminal&) = delete;
    /// Calls `leave` and restores the default handling of the signals.
    ~Terminal();

    /// Switches to the alternate screen and unbuffered key input, and hides the cursor. `leave`,
    /// the destructor or a crash restores the terminal. Do not print to standard output in between.
    void enter();
    void leave();
    /// Returns the terminal size, or 80 by 24 if standard output is not a terminal.
    [[nodiscard]] static ScreenSize size();
    void draw(std::string_view text) const;

    struct Wake {
        std::string typed;
        bool rang = false;
        bool needs_drawing = false;  ///< resized, or resumed after Ctrl-Z
        bool hung_up = false;        ///< the terminal was closed
        int ended_by = 0;            ///< the termination signal received, or 0
    };
    /// Waits up to `limit` for input, a signal or `ring`. Ctrl-Z suspends the process inside this
    /// call, with the terminal modes restored.
    [[nodiscard]] Wake wait(Duration limit);
    /// Wakes up `wait`. Thread-safe.
    void ring() const;

  private:
    Terminal(int keyboard, int signals, int bell)
        : keyboard_(keyboard), signals_(signals), bell_(bell) {}
    void take_signals(Wake& wake);
    void stop_process();

    const int keyboard_;
    const int signals_;
    const int bell_;
};

/// Ends the process by `signal`, as if it had not been caught.
[[noreturn]] void end_by(int signal);

}  // namespace dlog::cli
