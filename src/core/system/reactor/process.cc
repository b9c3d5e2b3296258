#include "reactor/process.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <mutex>
#include <string_view>
#include <thread>

#include "base/assert.h"
#include "base/backoff.h"
#include "port/clock.h"
#include "reactor/connection.h"

extern char** environ;

namespace dlog::reactor {

namespace {

constexpr int kFirstStream = 3;

std::string end_text(int status) {
    if (!WIFSIGNALED(status)) return "exit status " + std::to_string(WEXITSTATUS(status));
    const int signal = WTERMSIG(status);
    return "signal " + std::to_string(signal) + " (" + ::strsignal(signal) + ")";
}

/// This needs CAP_SYS_NICE, or an RLIMIT_NICE that admits the current priority (sched(7)).
bool may_leave_idle_policy() {
    static const bool kIsAllowed = [] {
        bool is_allowed = false;
        // Leaving the policy has the same requirement as undoing an increment of the nice value.
        std::thread([&] {
            const int nice = ::getpriority(PRIO_PROCESS, 0);
            is_allowed = nice < 19 && ::setpriority(PRIO_PROCESS, 0, nice + 1) == 0 &&
                         ::setpriority(PRIO_PROCESS, 0, nice) == 0;
        }).join();
        return is_allowed;
    }();
    return kIsAllowed;
}

class ChildProcess final : public port::Process {
  public:
    ChildProcess(Loop& loop, pid_t pid) : loop_(loop), pid_(pid) {}
    ~ChildProcess() override { DLOG_ASSERT(has_ended_, pid_); }

    void kill() override { send(SIGKILL); }
    void set_paused(bool is_paused) override { send(is_paused ? SIGSTOP : SIGCONT); }

    // Unlike SCHED_IDLE, a nice value would still delay other processes by a time slice.
    void set_background(bool is_idle) override {
        const std::lock_guard lock(mutex_);
        if (has_ended_ || !may_leave_idle_policy()) return;
        DIR* const threads = ::opendir(("/proc/" + std::to_string(pid_) + "/task").c_str());
        if (threads == nullptr) return;
        const sched_param parameters{};
        while (const dirent* const entry = ::readdir(threads)) {
            if (const auto thread = static_cast<pid_t>(std::strtol(entry->d_name, nullptr, 10)))
                (void)::sched_setscheduler(thread, is_idle ? SCHED_IDLE : SCHED_OTHER, &parameters);
        }
        ::closedir(threads);
    }

    Duration cpu_time() override {
        const std::lock_guard lock(mutex_);
        clockid_t clock = 0;
        timespec time{};
        if (has_ended_ || ::clock_getcpuclockid(pid_, &clock) != 0 ||
            ::clock_gettime(clock, &time) != 0)
            return {};
        return seconds(time.tv_sec) + nanoseconds(time.tv_nsec);
    }

    port::Task<std::string> ended(Duration patience) override {
        const Instant deadline = loop_.clock().now() + patience;
        for (Backoff backoff; !look();) {
            if (loop_.clock().now() >= deadline) kill();
            co_await port::sleep_for(loop_.clock(),
                                     backoff.next({milliseconds(1), milliseconds(50)}));
        }
        co_return end_text(status_);
    }

  private:
    void send(int signal) {
        // Once the child is reaped, another process may reuse its PID.
        const std::lock_guard lock(mutex_);
        if (!has_ended_) ::kill(pid_, signal);
    }

    bool look() {
        const std::lock_guard lock(mutex_);
        const pid_t ended = ::waitpid(pid_, &status_, WNOHANG);
        DLOG_ASSERT(ended >= 0 || errno == EINTR, errno);
        has_ended_ = ended == pid_;
        return has_ended_;
    }

    Loop& loop_;
    const pid_t pid_;
    std::mutex mutex_;
    int status_ = 0;
    bool has_ended_ = false;
};

class MappedMemory final : public port::SharedMemory {
  public:
    enum class Writer : std::uint8_t { kThisProcess, kBoth };
    /// Sets `fd` to a descriptor for the child. Returns null and sets errno on failure.
    static std::shared_ptr<MappedMemory> make(std::size_t size, Writer writer, int& fd) {
        fd = ::memfd_create("dlog-shared", MFD_CLOEXEC | MFD_ALLOW_SEALING);
        if (fd < 0 || ::ftruncate(fd, static_cast<off_t>(size)) != 0) return nullptr;
        if (::fcntl(fd, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW) != 0) return nullptr;
        void* const at = ::mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
        if (at == MAP_FAILED) return nullptr;
        // Kernels before 5.1 lack this seal. That is safe, because the node never reads this
        // memory.
        if (writer == Writer::kThisProcess) ::fcntl(fd, F_ADD_SEALS, F_SEAL_FUTURE_WRITE);
        return std::make_shared<MappedMemory>(static_cast<std::uint8_t*>(at), size);
    }
    MappedMemory(std::uint8_t* at, std::size_t size) : at_(at), size_(size) {}
    MappedMemory(const MappedMemory&) = delete;
    MappedMemory& operator=(const MappedMemory&) = delete;
    ~MappedMemory() override { ::munmap(at_, size_); }
    MutableBytes bytes() override { return {at_, size_}; }

  private:
    std::uint8_t* const at_;
    const std::size_t size_;
};

class UnixSocketHandoff final : public port::SocketHandoff {
  public:
    explicit UnixSocketHandoff(int socket) : socket_(socket) {}
    UnixSocketHandoff(const UnixSocketHandoff&) = delete;
    UnixSocketHandoff& operator=(const UnixSocketHandoff&) = delete;
    ~UnixSocketHandoff() override { ::close(socket_); }

    bool lend(port::Connection& connection) override {
        const auto* const plain = dynamic_cast<const TcpConnection*>(&connection);
        const int fd = plain == nullptr ? -1 : plain->idle_descriptor();
        if (fd < 0) return false;
        char byte = 0;
        iovec part{&byte, 1};
        alignas(cmsghdr) char control[CMSG_SPACE(sizeof(fd))] = {};
        msghdr message{};
        message.msg_iov = &part;
        message.msg_iovlen = 1;
        message.msg_control = control;
        message.msg_controllen = sizeof(control);
        cmsghdr* const header = CMSG_FIRSTHDR(&message);
        header->cmsg_level = SOL_SOCKET;
        header->cmsg_type = SCM_RIGHTS;
        header->cmsg_len = CMSG_LEN(sizeof(fd));
        std::memcpy(CMSG_DATA(header), &fd, sizeof(fd));
        if (::sendmsg(socket_, &message, MSG_DONTWAIT | MSG_NOSIGNAL) != 1) return false;
        connection.leave();
        return true;
    }

  private:
    const int socket_;
};

/// The descriptors to pass to the child. They are kept above their target numbers, so that dup2
/// cannot overwrite one.
class ProgramEnds {
  public:
    /// `most` is the maximum number of descriptors.
    explicit ProgramEnds(std::size_t most) : lowest_(kFirstStream + static_cast<int>(most)) {}
    ProgramEnds(const ProgramEnds&) = delete;
    ProgramEnds& operator=(const ProgramEnds&) = delete;
    ~ProgramEnds() {
        for (const int fd : all_) ::close(fd);
    }
    /// Takes ownership of `fd`. Returns false if no descriptor is free.
    bool add(int fd) {
        const int moved = ::fcntl(fd, F_DUPFD_CLOEXEC, lowest_);
        ::close(fd);
        if (moved >= 0) all_.push_back(moved);
        return moved >= 0;
    }
    [[nodiscard]] const std::vector<int>& all() const { return all_; }

  private:
    const int lowest_;
    std::vector<int> all_;
};

std::vector<char*> environment_of(const Command& command) {
    std::vector<char*> variables;
    for (char** variable = environ; *variable != nullptr; ++variable) {
        const auto fits = [text = std::string_view(*variable)](const std::string& beginning) {
            return text.starts_with(beginning);
        };
        if (std::ranges::any_of(command.inherited, fits)) variables.push_back(*variable);
    }
    variables.push_back(nullptr);
    return variables;
}

// This function and the following ones return an errno value, or 0 on success.

int spawn_program(const Command& command, const std::vector<int>& descriptors, pid_t& pid) {
    std::vector<char*> arguments{const_cast<char*>(command.program.c_str())};
    for (const std::string& one : command.arguments) {
        arguments.push_back(const_cast<char*>(one.c_str()));
    }
    arguments.push_back(nullptr);

    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    int error = ::posix_spawn_file_actions_init(&actions);
    if (error != 0) return error;
    error = ::posix_spawnattr_init(&attributes);
    // Reset the signal mask and dispositions, which the child would inherit from the node.
    sigset_t all;
    sigset_t none;
    ::sigfillset(&all);
    ::sigemptyset(&none);
    if (error == 0) error = ::posix_spawnattr_setsigdefault(&attributes, &all);
    if (error == 0) error = ::posix_spawnattr_setsigmask(&attributes, &none);
    if (error == 0) {
        error =
            ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK);
    }
    for (const int fd : {STDIN_FILENO, STDOUT_FILENO}) {
        if (error != 0) break;
        error = ::posix_spawn_file_actions_addopen(&actions, fd, "/dev/null", O_RDWR, 0);
    }
    const auto pass = [&](int fd, int as) {
        if (error == 0) error = ::posix_spawn_file_actions_adddup2(&actions, fd, as);
    };
    for (std::size_t i = 0; i < descriptors.size(); ++i) {
        const bool is_input = !command.input.empty() && i + 1 == descriptors.size();
        pass(descriptors[i], is_input ? STDIN_FILENO : kFirstStream + static_cast<int>(i));
    }
    if (command.captures_output) {
        pass(descriptors.at(0), STDOUT_FILENO);
        pass(descriptors.at(1), STDERR_FILENO);
    }
    if (error == 0) {
        error = ::posix_spawn(&pid, command.program.c_str(), &actions, &attributes,
                              arguments.data(), environment_of(command).data());
    }
    ::posix_spawnattr_destroy(&attributes);
    ::posix_spawn_file_actions_destroy(&actions);
    return error;
}

int add_stream(Loop& loop, const Command& command, ProgramEnds& ends,
               port::StartedProcess& started) {
    int pair[2];
    if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0) return errno;
    // Only the node's end is non-blocking.
    ::fcntl(pair[0], F_SETFL, O_NONBLOCK);
    started.streams.push_back(TcpConnection::adopt(loop, pair[0], command.program));
    const int error = started.streams.back() == nullptr ? errno : 0;
    return ends.add(pair[1]) ? error : errno;
}

int add_handoff(ProgramEnds& ends, port::StartedProcess& started) {
    int pair[2];
    // Not SOCK_DGRAM, which would let the child send to any other local socket.
    if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0) return errno;
    started.lenders.push_back(std::make_unique<UnixSocketHandoff>(pair[0]));
    return ends.add(pair[1]) ? 0 : errno;
}

int add_input(const std::string& input, ProgramEnds& ends) {
    if (input.empty()) return 0;
    const int fd = ::memfd_create("dlog-input", MFD_CLOEXEC);
    if (fd < 0) return errno;
    const int error = ::pwrite(fd, input.data(), input.size(), 0) == std::ssize(input) ? 0 : ENOMEM;
    return ends.add(fd) ? error : errno;
}

int add_memory(std::size_t size, MappedMemory::Writer writer, ProgramEnds& ends,
               std::shared_ptr<port::SharedMemory>& memory) {
    if (size == 0) return 0;
    int fd = -1;
    memory = MappedMemory::make(size, writer, fd);
    const int error = memory == nullptr ? errno : 0;
    return fd < 0 || ends.add(fd) ? error : errno;
}

}  // namespace

port::StartResult start_process(Loop& loop, const Command& command) {
    using enum MappedMemory::Writer;
    port::StartedProcess started;
    ProgramEnds ends(command.stream_count + command.handoff_count + 2);
    int error = 0;
    for (std::size_t i = 0; i < command.stream_count && error == 0; ++i) {
        error = add_stream(loop, command, ends, started);
    }
    for (std::size_t i = 0; i < command.handoff_count && error == 0; ++i) {
        error = add_handoff(ends, started);
    }
    if (error == 0) error = add_memory(command.memory_bytes, kThisProcess, ends, started.memory);
    if (error == 0) error = add_memory(command.notes_bytes, kBoth, ends, started.notes);
    if (error == 0) error = add_input(command.input, ends);
    pid_t pid = 0;
    if (error == 0) error = spawn_program(command, ends.all(), pid);
    if (error != 0) {
        return std::unexpected("the program " + command.program +
                               " could not be started: " + std::strerror(error));
    }
    started.process = std::make_unique<ChildProcess>(loop, pid);
    return started;
}

}  // namespace dlog::reactor
