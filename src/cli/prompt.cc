#include "cli/prompt.h"

#include <fcntl.h>
#include <signal.h>
#include <termios.h>
#include <unistd.h>

#include <array>
#include <cstdio>

#include "base/ascii.h"
#include "base/result.h"
#include "base/trim.h"
#include "base/utf8.h"
#include "cli/terminal.h"

namespace dlog::cli {

namespace {

constexpr char kInterrupt = 3;  // Ctrl-C
constexpr char kEnd = 4;        // Ctrl-D
constexpr char kBackspace = 8;
constexpr char kDelete = 127;

/// Disables terminal echo, line editing and keyboard signals while in scope. A signal would kill
/// the process without restoring the terminal.
class SilentTerminal {
  public:
    SilentTerminal() : file_(::open("/dev/tty", O_RDWR | O_CLOEXEC)) {
        if (file_ < 0 || ::tcgetattr(file_, &before_) != 0) return;
        termios silent = before_;
        silent.c_lflag &= ~static_cast<tcflag_t>(ECHO | ICANON | ISIG);
        is_silent_ = ::tcsetattr(file_, TCSAFLUSH, &silent) == 0;
    }
    SilentTerminal(const SilentTerminal&) = delete;
    SilentTerminal& operator=(const SilentTerminal&) = delete;
    ~SilentTerminal() {
        if (is_silent_) ::tcsetattr(file_, TCSAFLUSH, &before_);
        if (file_ >= 0) ::close(file_);
    }

    [[nodiscard]] bool is_there() const { return is_silent_; }
    void say(std::string_view text) const {
        static_cast<void>(!::write(file_, text.data(), text.size()));
    }
    /// Reads one byte. Returns kEnd at end of input.
    [[nodiscard]] char next() const {
        char typed = kEnd;
        return ::read(file_, &typed, 1) == 1 ? typed : kEnd;
    }

  private:
    int file_;
    termios before_{};
    bool is_silent_ = false;
};

}  // namespace

std::expected<std::string, std::string> prompt_secret(std::string_view question) {
    std::string typed;
    bool is_interrupted = false;
    {
        const SilentTerminal terminal;
        if (!terminal.is_there()) {
            return unexpected(
                "a password is required, but there is no terminal to prompt on\n  set "
                "DLOG_PASSWORD, or use -X sasl.password.file=FILE");
        }
        terminal.say(question);
        for (char key = terminal.next(); key != '\n' && key != '\r'; key = terminal.next()) {
            is_interrupted = key == kInterrupt;
            if (is_interrupted || key == kEnd) break;
            if (key != kBackspace && key != kDelete) {
                typed += key;
                continue;
            }
            // Backspace deletes a whole UTF-8 character.
            while (!typed.empty() && !begins_character(typed.back())) typed.pop_back();
            if (!typed.empty()) typed.pop_back();
        }
        terminal.say("\n");
    }
    if (is_interrupted) end_by(SIGINT);
    if (typed.empty()) return unexpected("no password was given");
    return typed;
}

std::expected<void, std::string> confirm(std::string_view question) {
    if (::isatty(STDIN_FILENO) == 0) {
        return unexpected(
            "nothing was changed: no terminal for confirmation\n  add --yes to proceed");
    }
    std::fputs((std::string(question) + " [y/N] ").c_str(), stderr);
    std::array<char, 64> typed{};
    if (std::fgets(typed.data(), typed.size(), stdin) != nullptr) {
        const std::string answer = lower_ascii(trim(std::string_view(typed.data())));
        if (answer == "y" || answer == "yes") return {};
    }
    return unexpected("nothing was changed");
}

}  // namespace dlog::cli
