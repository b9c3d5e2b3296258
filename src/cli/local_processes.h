/// Runs instances of `dlog` on one machine, for `cluster local` and `federation local`.
#pragma once

#include <sys/types.h>

#include <expected>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::cli {

/// "127.0.0.1:PORT"
[[nodiscard]] std::string loopback(int port);
/// True if a listener could bind this TCP port of the loopback address.
[[nodiscard]] bool is_free_port(int port);

/// Creates a file that only its owner can read. An existing file is left as it is.
[[nodiscard]] std::expected<void, std::string> create_secret_file(const std::string& path,
                                                                  std::string_view text);

/// Blocks the termination signals, so create it before any thread. Each child has its own process
/// group, so that Ctrl-C reaches only this process, which then stops the children.
class LocalProcesses {
  public:
    /// `program` is a path that starts `dlog`.
    explicit LocalProcesses(std::string program);

    /// Runs `dlog WORDS`. Its output goes to `log_file`. Without one, its standard output is
    /// discarded. `name` is for messages.
    [[nodiscard]] std::expected<void, std::string> start(std::string name,
                                                         std::vector<std::string> words,
                                                         const std::string& log_file = {});
    /// Waits until something listens on a loopback port. Fails if a child exits, or on a signal.
    [[nodiscard]] std::expected<void, std::string> await_listener(int port);
    /// Waits for all children to exit. The first signal stops them gracefully, the second
    /// immediately.
    void await_end();
    /// Stops all children, and waits for them.
    void stop();

  private:
    void terminate_all();

    std::string program_;
    std::map<pid_t, std::string> names_;
    bool is_stopping_ = false;
};

}  // namespace dlog::cli
