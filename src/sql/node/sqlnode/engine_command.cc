#include "sqlnode/engine_command.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <map>
#include <string_view>
#include <system_error>

#include "access/tenant.h"
#include "daemon/executable.h"
#include "iceberg/columnar/build_request.h"
#include "node/engine_directories.h"
#include "wasm/limits.h"
#include "wire/ipc/shm/layout.h"
#include "wire/ipc/start_options.h"

namespace dlog::sqlnode {

namespace {

constexpr std::string_view kProgram = "dlog-engine";
/// Headroom for memory that DuckDB does not track.
constexpr std::size_t kUncountedBytes = std::size_t{320} << 20;
/// A thread's whole stack counts toward the memory limit, even if little of it is used.
constexpr std::size_t kStackBytes = std::size_t{8} << 20;
constexpr std::size_t kMemoryMin = std::size_t{64} << 20;

constexpr const char* kSpill = "/sql-spill";
constexpr const char* kTables = "/sql-tables";
constexpr std::chrono::hours kUnusedMax(7 * 24);

}  // namespace

daemon::ConfigResult<void> check_engine_memory(const daemon::Config& config) {
    if (engine_memory_bytes(config, 1) >= kEngineBytesMin ||
        config.boolean("sql.memory.overcommit"))
        return {};
    return std::unexpected(daemon::ConfigError{
        "sql.memory.bytes is less than 256 MiB, which a SQL engine needs to stay within its limit\n"
        "  increase it, or set sql.memory.overcommit=true to let the engine exceed it"});
}

std::size_t engine_memory_bytes(const daemon::Config& config, std::size_t sharer_count) {
    const auto all_bytes = static_cast<std::size_t>(config.integer("sql.memory.bytes"));
    return std::max(all_bytes / sharer_count, kMemoryMin);
}

reactor::Command engine_command(const daemon::Config& config, std::size_t core_count,
                                const std::string& privileges, const supervisor::EngineShare& share,
                                std::string data_keys) {
    const std::size_t memory_bytes =
        std::min<std::size_t>(engine_memory_bytes(config, share.sharer_count), share.memory_bytes);
    const std::size_t worker_count =
        std::min<std::size_t>(core_count, (share.cpu_percent - 1) / 100 + 1);
    const auto statements_max = static_cast<std::uint32_t>(config.integer("sql.statements.max"));
    // Each core needs one service thread and one DuckDB thread. A few more threads copy tables and
    // refresh files.
    const std::size_t thread_count =
        statements_max + ipc::kWaitingStatementsMax + 2 * core_count + 5;
    const std::string dir = node::engine_dir(config.text("data.dir"), privileges);
    const bool is_builder = privileges == columnar::kBuilderName;
    ipc::StartOptions options{
        .engine = {.memory_bytes = memory_bytes,
                   .spill_dir = dir + kSpill,
                   .tables_dir = dir + kTables,
                   .threads = static_cast<std::uint32_t>(worker_count),
                   .columns_dir =
                       is_builder ? iceberg_dir(config.text("data.dir")) : dir + node::kColumnsDir,
                   .columns_bytes =
                       std::min(config.integer("sql.columns.bytes"), share.columns_bytes),
                   .serves_always = privileges.empty() || !access::tenant_of(privileges).empty(),
                   .uses_builder = privileges.empty(),
                   .is_builder = is_builder,
                   .publishes_iceberg = privileges.empty(),
                   .spill_bytes = share.spill_bytes},
        // DuckDB may use the same amount again for lists and strings.
        .process_bytes = 2 * memory_bytes + kUncountedBytes + thread_count * kStackBytes +
                         (is_builder ? 0 : wasm::kScalarCompilerBytes),
        .columns_cpu_percent =
            static_cast<std::uint32_t>(config.integer("sql.columns.cpu.percent")),
        .statements_max = statements_max,
        .core_count = static_cast<std::uint32_t>(core_count),
        .key_bytes = data_keys.size()};
    return {.program = daemon::find_program(kProgram),
            .arguments = ipc::to_arguments(options),
            .inherited = {"LD_LIBRARY_PATH="},
            .stream_count = supervisor::kStreamsOfCore * core_count,
            .handoff_count = core_count,
            .memory_bytes = shm::kCoreBytes * core_count,
            .notes_bytes = shm::kCoreNotesBytes * core_count,
            .input = std::move(data_keys)};
}

bool is_engine_compiling() {
    const std::string program = daemon::find_program(kProgram);
    if (::access(program.c_str(), X_OK) == 0) return false;
    const int marker = ::open((program + ".building").c_str(), O_RDONLY | O_CLOEXEC);
    if (marker < 0) return false;
    // A build that was killed leaves the file, but not its lock.
    const bool is_locked = ::flock(marker, LOCK_SH | LOCK_NB) != 0;
    ::close(marker);
    return is_locked;
}

std::string iceberg_dir(const std::string& data_dir) {
    return node::engine_dir(data_dir, "") + node::kColumnsDir;
}

void clean_engine_dirs(const std::string& data_dir, const std::optional<std::string>& privileges) {
    namespace fs = std::filesystem;
    std::error_code ignored;  // The next call tries again.
    fs::remove_all(node::engine_dir(data_dir, privileges.value_or("")) + kSpill, ignored);
    if (!privileges || *privileges == columnar::kBuilderName) {
        fs::remove_all(node::engine_dir(data_dir, columnar::kBuilderName), ignored);
    }
    const auto oldest = fs::file_time_type::clock::now() - kUnusedMax;
    for (fs::directory_iterator next(data_dir + node::kEnginesDir, ignored);
         next != fs::directory_iterator(); next.increment(ignored)) {
        // The spill directory exists while its engine runs. Removing it updates the parent's
        // modification time.
        const fs::path spill = next->path().string() + kSpill;
        if (!privileges) fs::remove_all(spill, ignored);
        if (!fs::exists(spill, ignored) && next->last_write_time(ignored) < oldest) {
            fs::remove_all(next->path(), ignored);
        }
    }
}

void trim_tenant_dirs(const std::string& data_dir, supervisor::EngineRunner::KeptDirs kept) {
    namespace fs = std::filesystem;
    std::error_code ignored;  // The next call tries again.
    std::multimap<fs::file_time_type, std::string, std::greater<>> newest_first;
    for (fs::directory_iterator next(data_dir + node::kEnginesDir, ignored);
         next != fs::directory_iterator(); next.increment(ignored))
        newest_first.emplace(next->last_write_time(ignored), next->path().filename());
    for (const auto& [time, name] : newest_first) {
        const std::string tenant(access::tenant_of(name));
        if (!tenant.empty() && !kept.running.contains(name) && --kept.counts[tenant] < 0)
            fs::remove_all(node::engine_dir(data_dir, name), ignored);
    }
}

}  // namespace dlog::sqlnode
