#include "server/engine_command.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <string_view>
#include <system_error>

#include "ipc/start_options.h"
#include "columnar/build_request.h"
#include "node/engine_directories.h"
#include "ipc/shm/layout.h"
#include "server/executable.h"
#include "server/telemetry_settings.h"
#include "supervisor/engine_host.h"

namespace dlog::server {

namespace {

constexpr std::string_view kProgram = "dlog-engine";
/// For what DuckDB does not count.
constexpr std::size_t kUncountedBytes = std::size_t{320} << 20;
/// A thread's stack counts in full, however little of it is used.
constexpr std::size_t kStackBytes = std::size_t{8} << 20;
constexpr std::size_t kMemoryLeast = std::size_t{64} << 20;

constexpr const char* kSpill = "/sql-spill";
constexpr const char* kTables = "/sql-tables";
constexpr std::chrono::hours kUnusedMost(7 * 24);

std::string find_program() {
    const std::string folder = program_folder();
    const std::string installed = folder + "/../lib/dlog/" + std::string(kProgram);
    return ::access(installed.c_str(), X_OK) == 0 ? installed
                                                  : folder + "/" + std::string(kProgram);
}

/// The usual default keeps up with only some thousand spans a second.
std::uint32_t columns_cpu_percent(const Config& config) {
    constexpr std::string_view kKey = "sql.columns.cpu.percent";
    constexpr std::uint32_t kForTelemetry = 50;
    if (config.source(kKey) == ConfigSource::kDefault && opens_otlp(config)) return kForTelemetry;
    return static_cast<std::uint32_t>(config.integer(kKey));
}

}  // namespace

reactor::Command engine_command(const Config& config, std::size_t core_count,
                                const std::string& rights, std::size_t sharer_count) {
    const auto all_bytes = static_cast<std::size_t>(config.integer("sql.memory.bytes"));
    const std::size_t memory_bytes = std::max(all_bytes / sharer_count, kMemoryLeast);
    const auto statements_max = static_cast<std::uint32_t>(config.integer("sql.statements.max"));
    // A core has a thread that serves it, and one of DuckDB's. A few more copy tables and keep
    // files up to date.
    const std::size_t thread_count =
        statements_max + ipc::kWaitingStatementsMost + 2 * core_count + 5;
    const std::string folder = node::engine_folder(config.text("data.dir"), rights);
    const bool is_builder = rights == columnar::kBuilderName;
    ipc::StartOptions options{
        .engine = {.memory_bytes = memory_bytes,
                   .spill_folder = folder + kSpill,
                   .tables_folder = folder + kTables,
                   .threads = static_cast<std::uint32_t>(core_count),
                   .columns_folder = is_builder ? iceberg_folder(config.text("data.dir"))
                                                : folder + node::kColumnsFolder,
                   .columns_bytes = config.integer("sql.columns.bytes"),
                   .serves_always = rights.empty(),
                   .uses_builder = rights.empty(),
                   .is_builder = is_builder},
        // DuckDB may take as much again for lists and texts.
        .process_bytes = 2 * memory_bytes + kUncountedBytes + thread_count * kStackBytes,
        .columns_cpu_percent = columns_cpu_percent(config),
        .statements_max = statements_max,
        .core_count = static_cast<std::uint32_t>(core_count)};
    return {.program = find_program(),
            .arguments = ipc::to_arguments(options),
            .inherited = {"LD_LIBRARY_PATH="},
            .stream_count = supervisor::kStreamsOfCore * core_count,
            .lender_count = core_count,
            .memory_bytes = shm::kCoreBytes * core_count,
            .notes_bytes = shm::kCoreNotesBytes * core_count};
}

bool is_engine_compiling() {
    const std::string program = find_program();
    if (::access(program.c_str(), X_OK) == 0) return false;
    const int marker = ::open((program + ".building").c_str(), O_RDONLY | O_CLOEXEC);
    if (marker < 0) return false;
    // A build that was killed leaves the file, but not its lock.
    const bool is_locked = ::flock(marker, LOCK_SH | LOCK_NB) != 0;
    ::close(marker);
    return is_locked;
}

std::string iceberg_folder(const std::string& data_dir) {
    return node::engine_folder(data_dir, "") + node::kColumnsFolder;
}

void clean_engine_folders(const std::string& data_dir, const std::optional<std::string>& rights) {
    namespace fs = std::filesystem;
    std::error_code ignored;  // The next call tries again.
    fs::remove_all(node::engine_folder(data_dir, rights.value_or("")) + kSpill, ignored);
    if (!rights || *rights == columnar::kBuilderName) {
        fs::remove_all(node::engine_folder(data_dir, columnar::kBuilderName), ignored);
    }
    const auto oldest = fs::file_time_type::clock::now() - kUnusedMost;
    for (fs::directory_iterator next(data_dir + node::kEnginesFolder, ignored);
         next != fs::directory_iterator(); next.increment(ignored)) {
        // This folder is there while its engine runs. Its removal changes the time of the one
        // above.
        const fs::path spill = next->path().string() + kSpill;
        if (!rights) fs::remove_all(spill, ignored);
        if (!fs::exists(spill, ignored) && next->last_write_time(ignored) < oldest) {
            fs::remove_all(next->path(), ignored);
        }
    }
}

}  // namespace dlog::server
