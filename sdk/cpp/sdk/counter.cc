#include "dlog/counter.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <mutex>
#include <string>
#include <system_error>
#include <utility>

#include "base/result.h"
#include "primitives/generator.h"
#include "sdk/convert.h"
#include "sdk/primitive_error.h"

namespace dlog {

namespace {

constexpr std::int64_t kCounterBlockBytes = 4096;
/// The file becomes one hole again after writes to this many blocks.
constexpr int kCounterBlocksMax = 64;

/// A forked child shares its parent's file lock, so it must not use the parent's counters.
std::atomic<std::uint32_t> counter_forks = 0;

std::uint32_t watch_forks() {
    static const int registered = ::pthread_atfork(nullptr, nullptr, [] { ++counter_forks; });
    (void)registered;
    return counter_forks;
}

std::unexpected<Error> counter_failure(std::string_view action, const std::string& path, int code) {
    ErrorKind kind = ErrorKind::kIo;
    if (code == ENOSPC || code == EDQUOT) kind = ErrorKind::kDiskFull;
    if (code == EFBIG) kind = ErrorKind::kOverflow;
    const std::string reason = code == EFBIG ? "its value would exceed the largest file size"
                                             : std::generic_category().message(code);
    return std::unexpected(sdk::error_of(
        kind, "cannot " + std::string(action) + " the counter " + path + ": " + reason));
}

std::unexpected<Error> empty_counter_range(std::int64_t count) {
    return std::unexpected(
        sdk::error_of(ErrorKind::kInvalidRange,
                      "a counter's range must be at least 1, not " + std::to_string(count)));
}

/// Returns 0 or an errno. Without this, a power loss could remove a new file.
int sync_parent_directory(const std::string& path) {
    const std::string parent = path.substr(0, path.rfind('/') + 1) + '.';
    const int directory = ::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0) return errno;
    const int code = ::fsync(directory) == 0 ? 0 : errno;
    ::close(directory);
    return code;
}

/// Reads only the allocated parts of the file, of which a counter has few.
bool has_only_zeros(int descriptor) {
    char block[4096];
    for (off_t at = 0; (at = ::lseek(descriptor, at, SEEK_DATA)) >= 0;) {
        const ssize_t size = ::pread(descriptor, block, sizeof(block), at);
        if (size <= 0) return size == 0;
        if (std::any_of(block, block + size, [](char byte) { return byte != 0; })) return false;
        at += size;
    }
    return errno == ENXIO;
}

}  // namespace

struct Counter::State {
    State(std::string_view file_path, CounterOptions given) : path(file_path), options(given) {}
    State(const State&) = delete;
    State& operator=(const State&) = delete;
    ~State() {
        if (descriptor < 0) return;
        if (is_locked && forks == counter_forks) {
            // A failure leaves only a gap, or a few blocks.
            if (size > value) (void)!::ftruncate(descriptor, value);
            punch_hole(value);
            // A forked child may still have the descriptor, which would keep the lock.
            ::flock(descriptor, LOCK_UN);
        }
        ::close(descriptor);
    }

    /// Writing the last byte is three times as fast as ftruncate on ext4.
    Result<void> grow(std::int64_t new_size) {
        while (::pwrite(descriptor, "", 1, new_size - 1) != 1) {
            if (errno != EINTR) return counter_failure("write", path, errno);
        }
        if (options.is_durable && ::fdatasync(descriptor) != 0)
            return counter_failure("sync", path, errno);
        const bool is_new_block =
            (new_size - 1) / kCounterBlockBytes != (size - 1) / kCounterBlockBytes;
        size = new_size;
        if (is_new_block && ++written_blocks % kCounterBlocksMax == 0) punch_hole(size);
        return {};
    }

    /// A file system without holes keeps the blocks, which is harmless for the value.
    void punch_hole(std::int64_t end) const {
        const std::int64_t bytes = end / kCounterBlockBytes * kCounterBlockBytes;
        if (bytes > 0)
            (void)::fallocate(descriptor, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, bytes);
    }

    const std::string path;
    const CounterOptions options;
    const std::uint32_t forks = watch_forks();
    int descriptor = -1;
    bool is_locked = false;
    /// A write beyond RLIMIT_FSIZE would kill the process.
    std::int64_t size_max = INT64_MAX - 1;
    std::mutex mutex;
    std::int64_t value = 0;
    std::int64_t size = 0;
    std::uint32_t written_blocks = 0;
};

Counter::Counter(std::unique_ptr<State> state) : state_(std::move(state)) {}
Counter::Counter(Counter&& other) noexcept = default;
Counter& Counter::operator=(Counter&& other) noexcept = default;
Counter::~Counter() = default;

Result<Counter> Counter::open(std::string_view path, CounterOptions options) {
    if (options.range < 1) return empty_counter_range(options.range);
    auto state = std::make_unique<State>(path, options);
    state->descriptor = ::open(state->path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0666);
    if (state->descriptor < 0) return counter_failure("open", state->path, errno);
    if (::flock(state->descriptor, LOCK_EX | LOCK_NB) != 0) {
        if (errno != EWOULDBLOCK) return counter_failure("lock", state->path, errno);
        return std::unexpected(
            sdk::error_of(ErrorKind::kConflict, "the counter " + state->path + " is already open"));
    }
    struct stat status = {};
    if (::fstat(state->descriptor, &status) != 0)
        return counter_failure("read", state->path, errno);
    // Punching a hole would destroy a file that was named by mistake.
    if (!S_ISREG(status.st_mode) || !has_only_zeros(state->descriptor)) {
        return std::unexpected(
            sdk::error_of(ErrorKind::kIo, state->path + " is not the file of a counter"));
    }
    if (const int code = options.is_durable ? sync_parent_directory(state->path) : 0)
        return counter_failure("sync the directory of", state->path, code);
    if (rlimit limit{}; ::getrlimit(RLIMIT_FSIZE, &limit) == 0 && limit.rlim_cur < INT64_MAX)
        state->size_max = static_cast<std::int64_t>(limit.rlim_cur);
    state->value = state->size = status.st_size;
    state->is_locked = true;
    return Counter(std::move(state));
}

Result<std::int64_t> Counter::next(std::int64_t count) {
    State& state = *state_;
    if (count < 1) return empty_counter_range(count);
    if (state.forks != counter_forks.load(std::memory_order_relaxed)) {
        return std::unexpected(sdk::error_of(
            ErrorKind::kConflict, "the counter " + state.path + " belongs to the parent process"));
    }
    const std::lock_guard lock(state.mutex);
    if (count > state.size_max - state.value) return counter_failure("advance", state.path, EFBIG);
    const std::int64_t last = state.value + count;
    if (last > state.size) {
        const std::int64_t ahead = state.options.is_durable ? state.options.range - 1 : 0;
        DLOG_TRY(state.grow(last + std::min(ahead, state.size_max - last)));
    }
    return std::exchange(state.value, last) + 1;
}

std::int64_t Counter::value() const {
    const std::lock_guard lock(state_->mutex);
    return state_->value;
}

SnowflakeId SnowflakeId::decode(std::int64_t id) {
    const primitives::SnowflakeParts parts = primitives::parts_of(id);
    return {TimePoint{parts.time.ms}, parts.generator, parts.sequence};
}

struct SnowflakeGenerator::State {
    /// No id is due at or after this many seconds since the Snowflake epoch.
    Counter ceiling;
    std::int64_t ceiling_s;
    primitives::Generator generator;
    const std::uint32_t forks = watch_forks();
    std::mutex mutex = {};
};

SnowflakeGenerator::SnowflakeGenerator(std::unique_ptr<State> state) : state_(std::move(state)) {}
SnowflakeGenerator::SnowflakeGenerator(SnowflakeGenerator&& other) noexcept = default;
SnowflakeGenerator& SnowflakeGenerator::operator=(SnowflakeGenerator&& other) noexcept = default;
SnowflakeGenerator::~SnowflakeGenerator() = default;

Result<SnowflakeGenerator> SnowflakeGenerator::open(std::string_view directory,
                                                    std::int32_t generator_id) {
    const std::string id = std::to_string(generator_id);
    if (generator_id < 0 || generator_id >= primitives::kGenerators) {
        return std::unexpected(
            sdk::error_of(ErrorKind::kBadRequest, "a generator id must be 0 to 1023, not " + id));
    }
    const std::string path = std::string(directory) + "/snowflake-" + id;
    auto ceiling = Counter::open(path, {.is_durable = true, .range = 1});
    if (!ceiling && ceiling.error().kind == ErrorKind::kConflict) {
        return std::unexpected(
            sdk::error_of(ErrorKind::kDuplicateGenerator,
                          "another generator has the id " + id + " and holds " + path));
    }
    if (!ceiling) return std::unexpected(std::move(ceiling).error());
    // All ids have ended before this limit, which keeps the nanoseconds from overflowing.
    const std::int64_t ceiling_s = std::min(ceiling->value(), std::int64_t{1} << 32);
    primitives::Generator generator(primitives::Series::kSnowflake, generator_id);
    generator.skip_past(milliseconds(primitives::kSnowflakeEpoch.ms + ceiling_s * 1000 - 1).ns);
    return SnowflakeGenerator(
        std::unique_ptr<State>(new State{*std::move(ceiling), ceiling_s, generator}));
}

Result<std::int64_t> SnowflakeGenerator::next() {
    const auto wall_ns = [] {
        timespec time{};
        ::clock_gettime(CLOCK_REALTIME, &time);
        return time.tv_sec * 1'000'000'000 + time.tv_nsec;
    };
    State& state = *state_;
    // The counter reports the error.
    if (state.forks != counter_forks.load(std::memory_order_relaxed)) return state.ceiling.next();
    const std::lock_guard lock(state.mutex);
    std::int64_t now = wall_ns();
    const auto id = state.generator.reserve(now, 1);
    if (!id) return sdk::unexpected_of(id.error());
    for (; now < id->due_ns; now = wall_ns()) {
        if (const auto near = primitives::check_clock(now, id->due_ns); !near)
            return sdk::unexpected_of(near.error());
        const timespec pause{0, std::min(id->due_ns - now, milliseconds(100).ns)};
        ::nanosleep(&pause, nullptr);
    }
    const std::int64_t due_s = (Duration{id->due_ns}.ms() - primitives::kSnowflakeEpoch.ms) / 1000;
    if (due_s >= state.ceiling_s) {
        DLOG_TRY(state.ceiling.next(due_s + 1 - state.ceiling_s));
        state.ceiling_s = due_s + 1;
    }
    return id->first;
}

}  // namespace dlog
