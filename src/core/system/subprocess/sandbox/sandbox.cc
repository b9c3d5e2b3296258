#include "subprocess/sandbox/sandbox.h"

#include <fcntl.h>
#include <linux/audit.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/landlock.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <span>

namespace dlog::sandbox {

namespace {

/// Under contention, this gets a tenth of the CPU share of a process with nice 0.
constexpr int kNice = 10;

/// System calls that libc and threads need, and those on existing descriptors. Notably excluded:
/// socket, connect, execve, fork, kill, ptrace, process_vm_*, io_uring_*, memfd_create, mount, bpf
/// and keyctl.
constexpr int kCalls[] = {
    // memory and threads
    SYS_futex, SYS_munmap, SYS_mprotect, SYS_mremap, SYS_brk, SYS_rseq, SYS_set_robust_list,
    SYS_sched_yield, SYS_sched_getaffinity, SYS_getcpu, SYS_gettid, SYS_getpid, SYS_exit,
    SYS_exit_group, SYS_restart_syscall,
    // time, random numbers, process information and signals
    SYS_clock_gettime, SYS_clock_nanosleep, SYS_gettimeofday, SYS_getrandom, SYS_getrusage,
    SYS_sysinfo, SYS_uname, SYS_getuid, SYS_rt_sigprocmask, SYS_rt_sigaction, SYS_rt_sigreturn,
    SYS_sigaltstack,
    // descriptors
    SYS_close, SYS_read, SYS_write, SYS_pread64, SYS_pwrite64, SYS_readv, SYS_writev, SYS_lseek,
    SYS_fstat, SYS_fsync, SYS_fdatasync, SYS_ftruncate, SYS_fallocate, SYS_fadvise64,
    SYS_getdents64, SYS_fstatfs, SYS_recvmsg, SYS_recvfrom, SYS_poll, SYS_epoll_create1,
    SYS_epoll_ctl, SYS_epoll_wait, SYS_eventfd2};

/// System calls that take paths, which Landlock restricts.
constexpr int kFileCalls[] = {SYS_newfstatat, SYS_statx,  SYS_getcwd,   SYS_readlink, SYS_access,
                              SYS_faccessat2, SYS_unlink, SYS_unlinkat, SYS_rename,   SYS_mkdir,
                              SYS_mkdirat,    SYS_rmdir,  SYS_stat,     SYS_lstat,    SYS_statfs};

using Rules = std::vector<sock_filter>;

void allow(Rules& rules, std::span<const int> calls) {
    for (const int call : calls) {
        rules.push_back(
            BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, static_cast<std::uint32_t>(call), 0, 1));
        rules.push_back(BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW));
    }
}

/// A mask for a system call argument, and the value that the masked bits must have.
struct Condition {
    std::uint32_t argument = 0;
    std::uint64_t bits = 0;
    std::uint64_t value = 0;
};
/// The kernel uses only the low 32 bits of an int argument.
constexpr std::uint64_t kInt = 0xffff'ffff;

/// Adds a rule that returns `verdict` for `call` if the condition holds, and else falls through.
void decide_if(Rules& rules, int call, const Condition& condition, std::uint32_t verdict) {
    const auto low = static_cast<std::uint32_t>(offsetof(seccomp_data, args) +
                                                condition.argument * sizeof(std::uint64_t));
    const auto half = [](std::uint64_t number) { return static_cast<std::uint32_t>(number); };
    const Rules added{
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, static_cast<std::uint32_t>(call), 0, 8),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, low),
        BPF_STMT(BPF_ALU | BPF_AND | BPF_K, half(condition.bits)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, half(condition.value), 0, 4),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, low + 4),
        BPF_STMT(BPF_ALU | BPF_AND | BPF_K, half(condition.bits >> 32U)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, half(condition.value >> 32U), 0, 1),
        BPF_STMT(BPF_RET | BPF_K, verdict),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
    };
    rules.insert(rules.end(), added.begin(), added.end());
}

void allow_if(Rules& rules, int call, const Condition& condition) {
    decide_if(rules, call, condition, SECCOMP_RET_ALLOW);
}

/// Before Linux 6.2, Landlock checks only the access mode. So it would let O_TRUNC pass with
/// O_RDONLY on a readable file, and with mode 3, which neither reads nor writes, on any file.
void allow_open(Rules& rules) {
    for (const std::uint64_t mode : {O_WRONLY, O_RDWR}) {
        allow_if(rules, SYS_openat, {.argument = 2, .bits = O_ACCMODE, .value = mode});
    }
    allow_if(rules, SYS_openat, {.argument = 2, .bits = O_ACCMODE | O_TRUNC, .value = O_RDONLY});
}

/// Makes stderr append-only, because it is the node's log or terminal.
void guard_standard_error(Rules& rules) {
    constexpr std::uint32_t kRefused = SECCOMP_RET_ERRNO | EPERM;
    for (const int call : {SYS_read, SYS_readv, SYS_pread64, SYS_pwrite64, SYS_lseek, SYS_ftruncate,
                           SYS_fallocate}) {
        decide_if(rules, call, {.bits = kInt, .value = STDERR_FILENO}, kRefused);
    }
    decide_if(rules, SYS_mmap, {.argument = 4, .bits = kInt, .value = STDERR_FILENO}, kRefused);
}

/// Allows the system calls that are safe only with certain arguments.
void allow_in_part(Rules& rules) {
    // With MSG_FASTOPEN, a client's socket could connect to any address.
    allow_if(rules, SYS_sendmsg, {.argument = 2, .bits = MSG_FASTOPEN});
    allow_if(rules, SYS_sendto, {.argument = 3, .bits = MSG_FASTOPEN});
    // RLIMIT_DATA counts neither shared memory nor stacks.
    allow_if(rules, SYS_mmap, {.argument = 3, .bits = MAP_SHARED | MAP_GROWSDOWN});
    // Advice values from 100 up would let root take physical pages offline.
    allow_if(rules, SYS_madvise, {.argument = 2, .bits = kInt & ~std::uint64_t{63}});
    // F_SETOWN sends signals to any process, and F_SETFL could make a socket of the node block.
    for (const std::uint64_t command : {F_GETFD, F_SETFD, F_GETFL, F_GETLK, F_SETLK}) {
        allow_if(rules, SYS_fcntl, {.argument = 1, .bits = kInt, .value = command});
    }
    // Allow creating threads, but not processes or namespaces.
    constexpr std::uint64_t kNamespaces = CLONE_NEWNS | CLONE_NEWCGROUP | CLONE_NEWUTS |
                                          CLONE_NEWIPC | CLONE_NEWUSER | CLONE_NEWPID |
                                          CLONE_NEWNET;
    allow_if(rules, SYS_clone, {.bits = CLONE_THREAD | kNamespaces, .value = CLONE_THREAD});
    // seccomp cannot inspect the flags of clone3. ENOSYS makes libc fall back to clone.
    rules.push_back(BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_clone3, 0, 1));
    rules.push_back(BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS));
    // wasmtime copies a module's initial memory if this call is missing, and fails if it is denied.
    decide_if(rules, SYS_memfd_create, {}, SECCOMP_RET_ERRNO | ENOSYS);
    // abort() signals a thread of the process itself.
    allow_if(rules, SYS_tgkill, {.bits = kInt, .value = static_cast<std::uint64_t>(::getpid())});
    // Allow reading resource limits but not setting them, because root could raise them.
    allow_if(rules, SYS_prlimit64, {.argument = 2, .bits = ~std::uint64_t{0}});
}

/// Returns the Landlock access flags that both this program and the running kernel support.
std::uint64_t supported_access(long version) {
    std::uint64_t access = (LANDLOCK_ACCESS_FS_MAKE_SYM << 1U) - 1;
    if (version >= 2) access |= std::uint64_t{1} << 13U;  // moving files between directories
    if (version >= 3) access |= std::uint64_t{1} << 14U;  // truncating
    if (version >= 5) access |= std::uint64_t{1} << 15U;  // ioctl on devices
    return access;
}

/// Only regular files can be created, so cleanup never meets a deeply nested directory tree.
constexpr std::uint64_t kOwnDir = LANDLOCK_ACCESS_FS_READ_FILE | LANDLOCK_ACCESS_FS_WRITE_FILE |
                                  LANDLOCK_ACCESS_FS_READ_DIR | LANDLOCK_ACCESS_FS_MAKE_REG |
                                  LANDLOCK_ACCESS_FS_REMOVE_FILE | (std::uint64_t{1} << 14U);

bool add_path(int ruleset, const std::string& path, std::uint64_t access) {
    const int dir = ::open(path.c_str(), O_PATH | O_CLOEXEC);
    if (dir < 0) return false;
    const landlock_path_beneath_attr rule{.allowed_access = access, .parent_fd = dir};
    const bool is_added =
        ::syscall(SYS_landlock_add_rule, ruleset, LANDLOCK_RULE_PATH_BENEATH, &rule, 0) == 0;
    ::close(dir);
    return is_added;
}

/// Root keeps only CAP_DAC_OVERRIDE, for a data directory that another user owns.
bool drop_capabilities() {
    __user_cap_header_struct header{.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
    __user_cap_data_struct held[_LINUX_CAPABILITY_U32S_3] = {};
    if (::syscall(SYS_capget, &header, held) != 0) return false;
    const std::uint32_t kept = held[0].effective & CAP_TO_MASK(CAP_DAC_OVERRIDE);
    const __user_cap_data_struct left[_LINUX_CAPABILITY_U32S_3] = {
        {.effective = kept, .permitted = kept, .inheritable = 0}};
    return ::syscall(SYS_capset, &header, left) == 0;
}

}  // namespace

bool limit_process(std::size_t memory_bytes) {
    // Not RLIMIT_AS, because allocators and thread stacks reserve far more than they use.
    const rlimit memory{memory_bytes, memory_bytes};
    const rlimit none{0, 0};
    const bool is_limited =
        ::setrlimit(RLIMIT_DATA, &memory) == 0 && ::setrlimit(RLIMIT_CORE, &none) == 0;
    if (const int file = ::open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC); file >= 0) {
        // Some containers deny this. The kernel then uses its default OOM score.
        static_cast<void>(::write(file, "1000", 4));
        ::close(file);
    }
    ::setpriority(PRIO_PROCESS, 0, kNice);
    // Some containers deny this. seccomp still blocks what the capabilities would allow.
    static_cast<void>(drop_capabilities());
    return is_limited && ::prctl(PR_SET_PDEATHSIG, SIGKILL) == 0;
}

bool limit_files(const std::vector<std::string>& dirs) {
    const long version =
        ::syscall(SYS_landlock_create_ruleset, nullptr, 0, LANDLOCK_CREATE_RULESET_VERSION);
    if (version < 1) return false;
    const std::uint64_t known = supported_access(version);
    const int ruleset =
        static_cast<int>(::syscall(SYS_landlock_create_ruleset, &known, sizeof(known), 0));
    if (ruleset < 0) return false;
    bool is_held = true;
    for (const std::string& dir : dirs) {
        is_held = is_held && add_path(ruleset, dir, kOwnDir & known);
    }
    // DuckDB fails to open if these paths exist but are unreadable.
    for (const char* const path : {"/proc/self/cgroup", "/sys/fs/cgroup"}) {
        static_cast<void>(add_path(ruleset, path, LANDLOCK_ACCESS_FS_READ_FILE));
    }
    is_held = is_held && ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
              ::syscall(SYS_landlock_restrict_self, ruleset, 0) == 0;
    ::close(ruleset);
    return is_held;
}

bool limit_calls(Files files) {
    Rules rules{
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, arch)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, AUDIT_ARCH_X86_64, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_KILL_PROCESS),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
    };
    guard_standard_error(rules);
    allow(rules, kCalls);
    if (files == Files::kAllowed) {
        allow(rules, kFileCalls);
        allow_open(rules);
    }
    allow_in_part(rules);
    rules.push_back(BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM));
    const sock_fprog program{.len = static_cast<unsigned short>(rules.size()),
                             .filter = rules.data()};
    return ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
           ::syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_TSYNC, &program) ==
               0;
}

}  // namespace dlog::sandbox
