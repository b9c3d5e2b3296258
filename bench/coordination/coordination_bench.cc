// coordination_bench CASE DIRECTORY BOOTSTRAP SECONDS: prints the count of values, and the wall and
// CPU seconds that they took.
#include <fcntl.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <string>

#include "dlog/coordination.h"

namespace {

template <class T>
T must(dlog::Result<T> result) {
    if (result) return *std::move(result);
    std::fprintf(stderr, "coordination_bench: %s\n", result.error().text.c_str());
    std::exit(1);
}

/// Each call of `step` takes `size` values.
void measure(double seconds, std::int64_t size, auto step) {
    step();
    const auto start = std::chrono::steady_clock::now();
    const std::clock_t cpu_start = std::clock();
    std::int64_t count = 0;
    std::chrono::duration<double> elapsed{};
    for (; elapsed.count() < seconds; elapsed = std::chrono::steady_clock::now() - start) {
        for (std::int64_t taken = 0; taken < 1000; taken += size, count += size) step();
    }
    std::printf("%lld %f %f\n", static_cast<long long>(count), elapsed.count(),
                static_cast<double>(std::clock() - cpu_start) / CLOCKS_PER_SEC);
}

}  // namespace

int main(int argc, char** argv) {
    if (argc != 5) return 2;
    const std::string name = argv[1];
    const std::string path = std::string(argv[2]) + '/' + name;
    const double seconds = std::atof(argv[4]);
    if (name == "write") {
        const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND, 0600);
        measure(seconds, 1, [&] { (void)!::write(file, "", 1); });
    } else if (name == "counter" || name == "durable") {
        auto counter = must(dlog::Counter::open(path, {.is_durable = name == "durable"}));
        measure(seconds, 1, [&] { must(counter.next()); });
    } else if (name == "local") {
        auto generator = must(dlog::SnowflakeGenerator::open(argv[2], 1023));
        measure(seconds, 1, [&] { must(generator.next()); });
    } else {
        dlog::Client client = must(dlog::Client::connect(argv[3]));
        const std::int64_t size = name == "single" ? 1 : 65'536;
        volatile std::int64_t last = 0;
        measure(seconds, size, [&] {
            const auto range =
                must(name == "timestamps" ? client.timestamps(size) : client.snowflake_ids(size));
            for (std::int64_t i = 0; i < size; ++i) last = range[i];
        });
    }
}
