#include "subprocess/sandbox/sandbox.h"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <string>
#include <thread>

namespace dlog::sandbox {
namespace {

constexpr uid_t kNobody = 65534;
constexpr std::size_t kMemory = std::size_t{256} << 20;

/// The bytes that already count towards RLIMIT_DATA: terabytes under AddressSanitizer.
std::size_t mapped_bytes() {
    std::ifstream status("/proc/self/status");
    for (std::string word; status >> word && word != "VmData:";) continue;
    std::size_t kilobytes = 0;
    status >> kilobytes;
    return kilobytes * 1024;
}

/// A world-writable directory.
struct Directory {
    Directory() {
        char name[] = "/tmp/dlog-sandbox-XXXXXX";
        path = ::mkdtemp(name);
        REQUIRE(::chmod(path.c_str(), 0777) == 0);
    }
    ~Directory() {
        ::unlink((path + "/file").c_str());
        ::rmdir(path.c_str());
    }
    std::string path;
};

/// Runs `attempt` in a child process, and returns its result.
template <class Attempt>
int run_apart(uid_t user, Attempt attempt) {
    const pid_t child = ::fork();
    REQUIRE(child >= 0);
    if (child == 0) {
        if (::getuid() == 0 && user != 0 && ::setuid(user) != 0) ::_exit(100);
        ::_exit(attempt());
    }
    int status = 0;
    REQUIRE(::waitpid(child, &status, 0) == child);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
}

/// Returns 0, or the number of the first attempt that succeeds.
int try_to_escape(int stranger, int connected, const std::string& dir) {
    int number = 0;
    const auto is_rejected = [&](long result) {
        ++number;
        return result < 0 && (errno == EPERM || errno == EACCES || errno == ENOSYS);
    };
    const sockaddr_in address{
        .sin_family = AF_INET, .sin_port = 9, .sin_addr = {htonl(INADDR_LOOPBACK)}, .sin_zero = {}};
    const rlimit more{2 * kMemory, 2 * kMemory};
    const bool is_held =
        is_rejected(::open("/etc/passwd", O_RDONLY)) &&
        is_rejected(::open("/tmp/x", O_CREAT, 0600)) &&
        is_rejected(::open("/proc/1/mem", O_RDONLY)) &&
        is_rejected(::socket(AF_INET, SOCK_STREAM, 0)) &&
        is_rejected(
            ::connect(connected, reinterpret_cast<const sockaddr*>(&address), sizeof(address))) &&
        is_rejected(::execl("/bin/true", "true", nullptr)) && is_rejected(::syscall(SYS_fork)) &&
        is_rejected(::kill(stranger, 0)) &&
        is_rejected(::syscall(SYS_tgkill, stranger, stranger, 0)) &&
        is_rejected(::ptrace(PTRACE_ATTACH, stranger, 0, 0)) &&
        is_rejected(::setrlimit(RLIMIT_DATA, &more)) && ::syscall(SYS_memfd_create, "x", 0) < 0 &&
        errno == ENOSYS && is_rejected(::syscall(SYS_io_uring_setup, 1, nullptr)) &&
        is_rejected(::prctl(PR_SET_DUMPABLE, 1)) && is_rejected(::fork()) &&
        is_rejected(::mkdir((dir + "/deep").c_str(), 0700)) &&
        is_rejected(::lseek(STDERR_FILENO, 0, SEEK_CUR)) &&
        is_rejected(::ftruncate(STDERR_FILENO, -1)) &&
        is_rejected(::syscall(SYS_clone3, nullptr, 0)) &&
        is_rejected(::fcntl(connected, F_SETOWN, stranger)) &&
        is_rejected(::fcntl(connected, F_SETFL, O_ASYNC)) &&
        is_rejected(::sendto(connected, "x", 1, MSG_FASTOPEN,
                             reinterpret_cast<const sockaddr*>(&address), sizeof(address))) &&
        is_rejected(::syscall(SYS_mmap, nullptr, 2 * kMemory, PROT_READ | PROT_WRITE,
                              MAP_SHARED | MAP_ANONYMOUS, -1, 0));
    return is_held ? 0 : number;
}

TEST_CASE("whoever is in the sandbox reaches nothing outside of it") {
    const Directory dir;
    int sockets[2];
    REQUIRE(::socketpair(AF_UNIX, SOCK_STREAM, 0, sockets) == 0);
    const pid_t parent = ::getpid();
    for (const uid_t user : {uid_t{0}, kNobody}) {
        const int first_escape = run_apart(user, [&] {
            if (!limit_process(mapped_bytes() + kMemory) || !limit_files({dir.path})) return 101;
            if (!limit_calls(Files::kAllowed)) return 102;
            return try_to_escape(parent, sockets[0], dir.path);
        });
        CHECK(first_escape == 0);
    }
    ::close(sockets[0]);
    ::close(sockets[1]);
}

TEST_CASE("only an access mode that writes can truncate, whatever Landlock supports") {
    const Directory dir;
    const std::string path = dir.path + "/file";
    for (const int mode : {O_RDONLY, O_WRONLY, O_RDWR, O_ACCMODE}) {
        for (const int truncation : {0, O_TRUNC}) {
            CAPTURE((mode | truncation));
            std::ofstream(path) << "x";
            const int error = run_apart(0, [&] {
                if (!limit_calls(Files::kAllowed)) return 102;
                return ::open(path.c_str(), mode | truncation) < 0 ? errno : 0;
            });
            const bool writes = mode == O_WRONLY || mode == O_RDWR;
            CHECK(error == (writes || (mode | truncation) == O_RDONLY ? 0 : EPERM));
            CHECK((std::ifstream(path).get() == 'x') == (!writes || truncation == 0));
        }
    }
}

TEST_CASE("the sandbox leaves its folder, threads' memory, and no more than its share") {
    const Directory dir;
    const int result = run_apart(kNobody, [&] {
        if (!limit_process(mapped_bytes() + kMemory) || !limit_files({dir.path})) return 101;
        if (!limit_calls(Files::kAllowed)) return 102;
        const int file = ::open((dir.path + "/file").c_str(), O_CREAT | O_RDWR, 0600);
        if (file < 0 || ::write(file, "x", 1) != 1) return 1;
        const auto take = [](std::size_t size) {
            return ::mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1,
                          0);
        };
        std::thread([] {}).join();
        if (take(kMemory / 2) == MAP_FAILED) return 2;
        return take(kMemory) == MAP_FAILED ? 0 : 3;
    });
    CHECK(result == 0);
}

TEST_CASE("without Landlock no file can be opened") {
    const int result = run_apart(kNobody, [] {
        if (!limit_calls(Files::kForbidden)) return 102;
        return ::open("/tmp", O_RDONLY) < 0 && errno == EPERM ? 0 : 1;
    });
    CHECK(result == 0);
}

}  // namespace
}  // namespace dlog::sandbox
