/// The dlog-engine program, which runs the SQL statements of a node's clients.
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <chrono>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <filesystem>
#include <functional>
#include <memory>
#include <semaphore>
#include <string>
#include <system_error>
#include <thread>
#include <vector>

#include "backend/http_handlers.h"
#include "base/bytes.h"
#include "base/heap.h"
#include "contract/cluster_time.h"
#include "contract/column_maintainer.h"
#include "contract/engine.h"
#include "crypto/envelope/data_keys.h"
#include "duck/freed_memory.h"
#include "duck/resident_memory.h"
#include "files/datafile/file.h"
#include "remote/frame_stream.h"
#include "remote/node_link.h"
#include "remote/remote_log.h"
#include "runner/build_jobs.h"
#include "runner/column_thread.h"
#include "runner/features.h"
#include "runner/query_threads.h"
#include "runner/sessions.h"
#include "runner/table_files.h"
#include "runner/table_refresher.h"
#include "runner/ticker.h"
#include "search/fulltext/query.h"
#include "subprocess/sandbox/sandbox.h"
#include "wasm/library.h"
#include "wire/ipc/shm/layout.h"
#include "wire/ipc/start_options.h"

using namespace dlog;

namespace {

constexpr int kFirstStream = 3;
constexpr std::chrono::seconds kLookInterval(10);

/// Maps shared memory passed by the node and closes its descriptor. Exits on failure.
MutableBytes map_memory(int descriptor, std::size_t size, int protection) {
    void* const at = ::mmap(nullptr, size, protection, MAP_SHARED, descriptor, 0);
    if (at == MAP_FAILED) {
        std::perror("dlog-engine: cannot map shared memory");
        std::exit(EXIT_FAILURE);
    }
    ::close(descriptor);
    return {static_cast<std::uint8_t*>(at), size};
}

/// Reads the keys of the engine's files from standard input. Exits on failure.
void read_data_keys(std::size_t size_bytes) {
    if (size_bytes == 0) return;
    std::vector<std::uint8_t> bytes(size_bytes);
    const bool is_read = ::read(STDIN_FILENO, bytes.data(), size_bytes) == std::ssize(bytes);
    const auto keys = envelope::DataKeys::decode(bytes);
    if (!is_read || !keys) {
        std::fputs("dlog-engine: cannot read the data keys\n", stderr);
        std::exit(EXIT_FAILURE);
    }
    datafile::set_keys(std::make_shared<const envelope::DataKeys>(*keys));
}

void make_dir(const std::string& dir) {
    if (dir.empty()) return;
    std::error_code ignored;  // DuckDB reports a bad directory when it first needs it.
    std::filesystem::create_directories(dir, ignored);
    std::filesystem::permissions(dir, std::filesystem::perms::others_all,
                                 std::filesystem::perm_options::remove, ignored);
}

/// Drops the privileges that statements do not need, and opens the engine. Exits on failure.
std::unique_ptr<contract::Engine> open_engine_in_sandbox(ipc::StartOptions& options) {
    // Table files contain topic data, so they must be as private as the topics.
    ::umask(::umask(0) | S_IWGRP | S_IRWXO);
    read_data_keys(options.key_bytes);
    make_dir(options.engine.spill_dir);
    make_dir(options.engine.tables_dir);
    make_dir(options.engine.columns_dir);
    // Sessions start in UTC regardless of the host's time zone. The zone is read from a file.
    ::setenv("TZ", "UTC", 1);
    ::tzset();
    // The sandbox cannot open it later. Nothing of it runs before a statement calls a function.
    if (!options.engine.is_builder) wasm::load_library();
    fulltext::load_library();  // The builder needs it for generated columns.
    duck::limit_resident_memory(options.engine.memory_bytes);
    bool is_held = sandbox::limit_process(options.process_bytes);
    const bool has_files = sandbox::limit_files(
        {options.engine.spill_dir, options.engine.tables_dir, options.engine.columns_dir});
    if (has_files) {
        is_held = sandbox::limit_calls(sandbox::Files::kAllowed) && is_held;
    } else {
        options.engine.spill_dir.clear();
        options.engine.tables_dir.clear();
        options.engine.columns_dir.clear();
    }
    auto opened = contract::open_engine(options.engine, runner::engine_features());
    if (!has_files) is_held = sandbox::limit_calls(sandbox::Files::kForbidden) && is_held;
    if (!is_held) {
        std::fputs(
            "dlog-engine: the kernel rejected seccomp or resource limits, which the SQL sandbox "
            "requires\n  containers need a profile that allows seccomp\n",
            stderr);
        std::exit(EXIT_FAILURE);
    }
    if (!opened) {
        std::fprintf(stderr, "dlog-engine: %s\n", opened.error().message.c_str());
        std::exit(EXIT_FAILURE);
    }
    return *std::move(opened);
}

/// Returns a function that gives background threads access to the log through a given core. `logs`
/// has one link per core.
runner::TableRefresher::FindLog maintenance_logs(std::deque<remote::NodeLink>& logs,
                                                 remote::NodePages pages) {
    const auto by_core = std::make_shared<std::deque<remote::RemoteLog>>();
    for (remote::NodeLink& link : logs)
        by_core->emplace_back(link, ipc::kMaintenanceSession, pages);
    return [by_core, pages](std::size_t core) -> contract::Log& {
        by_core->at(core).trust_topics(pages.topics_version(core));
        return by_core->at(core);
    };
}

/// Starts the table refresher thread.
std::unique_ptr<runner::TableRefresher> keep_tables(contract::Engine& engine,
                                                    const runner::TableRefresher::FindLog& find_log,
                                                    remote::FrameStream& first_core) {
    const auto report = [&first_core](const contract::TableMemory& memory) {
        ipc::TableUsage usage;
        usage.index_bytes = static_cast<std::int64_t>(memory.index_bytes);
        usage.tail_bytes = static_cast<std::int64_t>(memory.tail_bytes);
        (void)first_core.send({}, usage);
    };
    return std::make_unique<runner::TableRefresher>(engine, find_log, report);
}

void report_columns(remote::FrameStream& first_core, const contract::ColumnUsage& usage) {
    ipc::ColumnUsage message;
    message.file_count = usage.file_count;
    message.bytes = usage.bytes;
    message.segment_count = usage.segment_count;
    message.segment_bytes = usage.segment_bytes;
    message.made_rows = usage.made_rows;
    message.merged_rows = usage.merged_rows;
    message.copied_files = usage.copied_files;
    message.corrupt_files = usage.corrupt_files;
    message.failed_jobs = usage.failed_jobs;
    (void)first_core.send({}, message);
}

/// The CPU limit for building column files.
struct ColumnBudget {
    std::uint32_t cpu_percent = 0;
    runner::Throttle::ReadTimes read_times;
};

/// Starts the thread that maintains column files, if they are enabled. It sends its requests to the
/// same core as `tables`.
std::unique_ptr<runner::ColumnThread> keep_columns(contract::Engine& engine,
                                                   const ColumnBudget& budget,
                                                   const runner::TableRefresher::FindLog& find_log,
                                                   const runner::TableRefresher& tables,
                                                   remote::NodePages pages,
                                                   remote::FrameStream& first_core) {
    if (engine.column_maintainer() == nullptr) return nullptr;
    const auto find_source = [find_log, &tables, pages] {
        const std::size_t core = tables.core();
        const std::int64_t version = pages.topics_version(core);
        return runner::ColumnThread::Source{.log = find_log(core), .topics_version = version};
    };
    const auto complain = [](const contract::Error& error) {
        // SQLSTATE class 57 means that the node is stopping or no session has started yet.
        if (error.sqlstate.starts_with("57")) return;
        std::fprintf(stderr, "dlog-engine: column files: %s. %s\n", error.message.c_str(),
                     error.hint.c_str());
    };
    return std::make_unique<runner::ColumnThread>(
        *engine.column_maintainer(), budget.cpu_percent, budget.read_times,
        runner::ColumnThread::Callbacks{
            .find_source = find_source,
            .report = std::bind_front(report_columns, std::ref(first_core)),
            .complain = complain});
}

/// Returns an empty function unless this process is the column builder.
runner::TableFiles::Build serve_builds(contract::Engine& engine, const ipc::StartOptions& options,
                                       const ColumnBudget& budget,
                                       const runner::TableRefresher::FindLog& find_log) {
    if (!options.engine.is_builder) return {};
    const auto jobs =
        std::make_shared<runner::BuildJobs>(engine, budget.cpu_percent, budget.read_times);
    return [jobs, find_log](std::string_view request, const std::atomic<bool>& is_unwanted) {
        return jobs->run(find_log(0), request, is_unwanted);
    };
}

/// Serves each core on a dedicated thread. Returns when the node disconnects.
void serve(std::deque<runner::Sessions>& cores, runner::QueryThreads& queries,
           runner::TableFiles& files) {
    std::counting_semaphore<> ended(0);
    std::vector<std::jthread> threads;
    for (runner::Sessions& sessions : cores) {
        threads.emplace_back([&] {
            sessions.serve();
            ended.release();
        });
    }
    for (std::size_t left = cores.size(); left > 0;) {
        if (ended.try_acquire_for(kLookInterval)) {
            --left;
            continue;
        }
        files.drop_idle();
        // The allocators retain memory freed by large statements, so return it to the OS.
        if (queries.finish(std::chrono::milliseconds(0))) {
            duck::release_free_memory();
            release_free_memory();
        }
    }
}

}  // namespace

int main(int count, char** arguments) {
    auto options = ipc::parse_arguments({arguments + 1, arguments + count});
    if (!options) {
        std::fprintf(stderr, "dlog-engine: %s\n  only a node should start this program\n",
                     options.error().c_str());
        return 2;
    }
    keep_freed_memory();
    const std::size_t core_count = options->core_count;
    const int first_lender = kFirstStream + 2 * static_cast<int>(core_count);
    const int memory_file = first_lender + static_cast<int>(core_count);
    const int notes_file = memory_file + 1;
    // Close all other descriptors inherited from the node.
    ::closefrom(notes_file + 1);
    const ByteView memory = map_memory(memory_file, core_count * shm::kCoreBytes, PROT_READ);
    const MutableBytes notes =
        map_memory(notes_file, core_count * shm::kCoreNotesBytes, PROT_READ | PROT_WRITE);
    const ColumnBudget budget{options->columns_cpu_percent, runner::process_times()};
    contract::follow_cluster_time(shm::page_in(memory, 0).clock_offset_ns());
    const std::unique_ptr<contract::Engine> engine = open_engine_in_sandbox(*options);

    std::deque<remote::FrameStream> clients;
    std::deque<remote::NodeLink> logs;
    for (std::size_t core = 0; core < core_count; ++core) {
        const int stream = kFirstStream + 2 * static_cast<int>(core);
        clients.emplace_back(stream);
        logs.emplace_back(stream + 1, shm::slots_in(memory, core));
    }
    backend::HttpHandlers http;
    for (const auto& feature : runner::engine_features())
        if (feature.add_http != nullptr) feature.add_http(http, *engine, options->engine);
    runner::QueryThreads queries(options->statements_max);
    runner::Ticker ticker(runner::kShortMax);
    const auto find_log = maintenance_logs(logs, remote::NodePages(memory));
    runner::TableFiles files(*engine, serve_builds(*engine, *options, budget, find_log));
    const auto keeper = keep_tables(*engine, find_log, clients.front());
    const auto columns = keep_columns(*engine, budget, find_log, *keeper, remote::NodePages(memory),
                                      clients.front());
    std::deque<runner::Sessions> cores;
    for (std::size_t core = 0; core < core_count; ++core) {
        const runner::SessionHome home{.core = core,
                                       .clients = clients[core],
                                       .log = logs[core],
                                       .pages = remote::NodePages(memory),
                                       .engine = *engine,
                                       .threads = queries,
                                       .ticker = ticker,
                                       .http = http};
        cores.emplace_back(home, first_lender + static_cast<int>(core), shm::notes_in(notes, core),
                           files, *keeper);
    }
    ipc::Started started;
    started.has_landlock = !options->engine.tables_dir.empty();
    (void)clients.front().send({}, started);
    serve(cores, queries, files);
    // A statement that is still running has lost its client, so do not wait for it.
    if (!queries.finish(std::chrono::milliseconds(100))) ::_exit(EXIT_SUCCESS);
    queries.stop();
    ticker.stop();
    files.stop();
    return EXIT_SUCCESS;
}
