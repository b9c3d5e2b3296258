#include "dlog/counter.h"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <functional>
#include <string>

#include "sdk/convert.h"

namespace dlog {
namespace {

struct CounterDirectory {
    CounterDirectory() { REQUIRE(::mkdtemp(path.data()) != nullptr); }
    ~CounterDirectory() { std::filesystem::remove_all(path); }
    [[nodiscard]] std::string file() const { return path + "/counter"; }
    std::string path = std::filesystem::temp_directory_path() / "dlog-counter-XXXXXX";
};

template <class T>
bool has_error(const Result<T>& result, ErrorKind kind) {
    return !result && result.error().kind == kind;
}

/// Returns true if `work` has returned true in a child process, which is then killed.
bool run_and_kill(const std::function<bool()>& work) {
    const pid_t child = ::fork();
    if (child == 0) ::_exit(work() ? ::raise(SIGKILL) : 1);
    int status = 0;
    return ::waitpid(child, &status, 0) == child && WIFSIGNALED(status);
}

TEST_CASE("a killed counter repeats no value, and only a durable one leaves a gap") {
    for (const bool is_durable : {false, true}) {
        const CounterDirectory directory;
        const CounterOptions options{.is_durable = is_durable, .range = 100};
        CHECK(run_and_kill([&] {
            static auto counter = Counter::open(directory.file(), options);
            return counter->next() == 1 && counter->next(9) == 2;
        }));
        const std::int64_t next = is_durable ? 101 : 11;
        CHECK(Counter::open(directory.file(), options)->next() == next);
        CHECK(Counter::open(directory.file(), options)->next() == next + 1);
    }
}

TEST_CASE("a counter's value is its file's size, and the file stays sparse") {
    const CounterDirectory directory;
    auto counter = Counter::open(directory.file());
    for (int i = 0; i < 1000; ++i) REQUIRE(counter->next(1'000'000));
    struct stat status = {};
    REQUIRE(::stat(directory.file().c_str(), &status) == 0);
    CHECK(status.st_size == 1'000'000'000);
    CHECK(status.st_blocks * 512 < 512 << 10);
}

TEST_CASE("each bad input of a counter has its own error, and takes no value") {
    const CounterDirectory directory;
    CHECK(has_error(Counter::open(directory.file(), {.range = 0}), ErrorKind::kInvalidRange));
    CHECK(has_error(Counter::open("/dev/null"), ErrorKind::kIo));
    std::ofstream(directory.path + "/notes") << "text";
    CHECK(has_error(Counter::open(directory.path + "/notes"), ErrorKind::kIo));
    // The counter gets the lowest free descriptor.
    const int descriptor = ::open("/dev/null", O_RDONLY);
    ::close(descriptor);
    auto counter = Counter::open(directory.file());
    CHECK(counter->next() == 1);
    CHECK(has_error(Counter::open(directory.file()), ErrorKind::kConflict));
    CHECK(has_error(counter->next(0), ErrorKind::kInvalidRange));
    CHECK(has_error(counter->next(INT64_MAX), ErrorKind::kOverflow));
    CHECK(run_and_kill([&] { return has_error(counter->next(), ErrorKind::kConflict); }));
    const int full = ::open("/dev/full", O_WRONLY);
    REQUIRE(::dup2(full, descriptor) == descriptor);
    ::close(full);
    CHECK(has_error(counter->next(), ErrorKind::kDiskFull));
    CHECK(counter->value() == 1);
}

TEST_CASE("a local generator's ids increase across a restart, unless the clock is far behind") {
    const CounterDirectory directory;
    std::int64_t last = 0;
    for (int life = 0; life < 2; ++life) {
        auto generator = SnowflakeGenerator::open(directory.path, 1023);
        CHECK(has_error(SnowflakeGenerator::open(directory.path, 1023),
                        ErrorKind::kDuplicateGenerator));
        const std::int64_t first = generator->next().value();
        // The clock could have stepped back, so only the stored second protects the earlier ids.
        if (life > 0) CHECK((first >> 22) / 1000 > (last >> 22) / 1000);
        last = generator->next().value();
        CHECK(last > first);
    }
    CHECK(SnowflakeId::decode(last).generator == 1023);
    CHECK(SnowflakeId::decode(last).time.ms <= sdk::wall_now().ms);
    REQUIRE(Counter::open(directory.path + "/snowflake-1023")->next(3600));
    CHECK(
        has_error(SnowflakeGenerator::open(directory.path, 1023)->next(), ErrorKind::kClockBehind));
    CHECK(has_error(SnowflakeGenerator::open(directory.path, 1024), ErrorKind::kBadRequest));
}

}  // namespace
}  // namespace dlog
