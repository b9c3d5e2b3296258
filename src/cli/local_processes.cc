#include "cli/local_processes.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <utility>

#include "files/write_all.h"

extern char** environ;

namespace dlog::cli {

namespace {

/// They stay blocked, so that none is missed.
sigset_t awaited_signals() {
    sigset_t signals;
    ::sigemptyset(&signals);
    for (const int signal : {SIGINT, SIGTERM, SIGHUP, SIGCHLD}) ::sigaddset(&signals, signal);
    return signals;
}

/// True if `operation`, which is `bind` or `connect`, succeeds on a loopback port.
bool probe_port(int port, int (*operation)(int, const sockaddr*, socklen_t)) {
    const int probe = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (probe < 0) return false;
    // Ignore connections in TIME_WAIT.
    const int yes = 1;
    ::setsockopt(probe, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes));
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(static_cast<std::uint16_t>(port));
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    const int result =
        operation(probe, reinterpret_cast<const sockaddr*>(&address), sizeof(address));
    ::close(probe);
    return result == 0;
}

}  // namespace

std::string loopback(int port) {
    return "127.0.0.1:" + std::to_string(port);
}

bool is_free_port(int port) {
    return probe_port(port, ::bind);
}

std::expected<void, std::string> create_secret_file(const std::string& path,
                                                    std::string_view text) {
    const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (file < 0 && errno == EEXIST) return {};
    const bool is_written =
        file >= 0 && files::write_all(file, as_bytes(text)) && ::fsync(file) == 0;
    const int reason = errno;
    if (file >= 0) ::close(file);
    if (is_written) return {};
    if (file >= 0) ::unlink(path.c_str());
    return std::unexpected("cannot write " + path + ": " + std::strerror(reason));
}

LocalProcesses::LocalProcesses(std::string program) : program_(std::move(program)) {
    const sigset_t signals = awaited_signals();
    ::sigprocmask(SIG_BLOCK, &signals, nullptr);
}

std::expected<void, std::string> LocalProcesses::start(std::string name,
                                                       std::vector<std::string> words,
                                                       const std::string& log_file) {
    sigset_t none;
    ::sigemptyset(&none);
    posix_spawnattr_t attributes;
    ::posix_spawnattr_init(&attributes);
    ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK);
    ::posix_spawnattr_setpgroup(&attributes, 0);
    ::posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawn_file_actions_t actions;
    ::posix_spawn_file_actions_init(&actions);
    ::posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO,
                                       log_file.empty() ? "/dev/null" : log_file.c_str(),
                                       O_WRONLY | O_CREAT | O_APPEND, 0644);
    if (!log_file.empty())
        ::posix_spawn_file_actions_adddup2(&actions, STDOUT_FILENO, STDERR_FILENO);
    words.insert(words.begin(), "dlog");
    std::vector<char*> arguments;
    for (std::string& word : words) arguments.push_back(word.data());
    arguments.push_back(nullptr);
    pid_t pid = -1;
    const int error =
        ::posix_spawn(&pid, program_.c_str(), &actions, &attributes, arguments.data(), environ);
    ::posix_spawn_file_actions_destroy(&actions);
    ::posix_spawnattr_destroy(&attributes);
    if (error != 0) return std::unexpected(name + " cannot be started: " + std::strerror(error));
    names_[pid] = log_file.empty() ? std::move(name) : name + " (see " + log_file + ")";
    return {};
}

std::expected<void, std::string> LocalProcesses::await_listener(int port) {
    const sigset_t signals = awaited_signals();
    const timespec pause{.tv_sec = 0, .tv_nsec = 10'000'000};
    while (!probe_port(port, ::connect)) {
        const int signal = ::sigtimedwait(&signals, nullptr, &pause);
        if (signal > 0 && signal != SIGCHLD) return std::unexpected("interrupted");
        if (const auto ended = names_.extract(::waitpid(-1, nullptr, WNOHANG))) {
            return std::unexpected(ended.mapped() + " exited");
        }
    }
    return {};
}

void LocalProcesses::terminate_all() {
    is_stopping_ = true;
    for (const auto& [pid, name] : names_) ::kill(pid, SIGTERM);
}

void LocalProcesses::await_end() {
    const sigset_t signals = awaited_signals();
    for (;;) {
        for (pid_t pid = 0; (pid = ::waitpid(-1, nullptr, WNOHANG)) > 0;) {
            const auto ended = names_.extract(pid);
            if (ended && !is_stopping_)
                std::fprintf(stderr, "dlog: %s exited\n", ended.mapped().c_str());
        }
        if (names_.empty()) return;
        const int signal = ::sigwaitinfo(&signals, nullptr);
        if (signal > 0 && signal != SIGCHLD) terminate_all();
    }
}

void LocalProcesses::stop() {
    terminate_all();
    await_end();
}

}  // namespace dlog::cli
