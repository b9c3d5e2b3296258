/// Runs seeds of the simulation, one in ten of them twice, and says which failed and how to replay
/// it.
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <iterator>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "run.h"

namespace dlog::simtest {
namespace {

struct Arguments {
    std::uint64_t first_seed = 0;
    std::uint64_t seed_count = 500;
    std::uint64_t jobs = 2;
    std::string level = "node";
    bool is_traced = false;
    bool is_single = false;
    bool is_always_twice = false;
    std::uint64_t stride = 1;
    bool expects_failure = false;
    Canary canary = Canary::kNone;
    /// The bug is in the product: it takes another program.
    std::string_view other_program;
};

std::uint64_t current_seed = 0;
std::string_view current_level;

/// Names the seed in which an assertion has failed, or which has reached its CPU limit.
void tell_seed(int signal_number) {
    char text[160];
    const int length = std::snprintf(
        text, sizeof text,
        "\nseed %llu of level %.*s aborted; replay: ./dev sim %llu --level %.*s\n",
        static_cast<unsigned long long>(current_seed), static_cast<int>(current_level.size()),
        current_level.data(), static_cast<unsigned long long>(current_seed),
        static_cast<int>(current_level.size()), current_level.data());
    if (length > 0) (void)!write(2, text, static_cast<std::size_t>(length));
    std::signal(signal_number, SIG_DFL);
    std::raise(signal_number);
}

RunResult run_level(std::string_view level, const RunOptions& options) {
    if (level == "partitions") return run_partitions(options);
    if (level == "cluster") return run_cluster(options);
    if (level == "tiers") return run_tiers(options);
    if (level == "sql") return run_sql(options);
    if (level == "encrypted") {
        return run_level(
            options.seed % 2 == 0 ? "node" : "brokers",
            {.seed = options.seed, .is_traced = options.is_traced, .is_encrypted = true});
    }
    return level == "brokers" ? run_brokers(options) : run_node(options);
}

struct Totals {
    std::uint64_t failed_seeds = 0;
    std::uint64_t acknowledged = 0;
    std::uint64_t seen = 0;
    std::uint64_t crashes = 0;
    std::uint64_t rejections = 0;
    std::uint64_t compacted = 0;
    std::uint64_t commits = 0;
    std::uint64_t migrations = 0;
    std::uint64_t transactions = 0;
    std::uint64_t cut_checks = 0;
    std::uint64_t snapshots = 0;
    std::uint64_t increments = 0;
    std::uint64_t receipts = 0;
    std::uint64_t sql_commits = 0;
    std::uint64_t leases = 0;
    std::uint64_t remote_reads = 0;
    std::uint64_t installs = 0;
};

void report(const Arguments& arguments, std::uint64_t seed, const RunResult& result) {
    std::printf("seed %llu of level %s failed\n", static_cast<unsigned long long>(seed),
                arguments.level.c_str());
    for (const std::string& failure : result.failures) std::printf("  %s\n", failure.c_str());
    if (!result.last_lines.empty())
        std::printf("the last log lines:\n%s", result.last_lines.c_str());
    std::printf("replay: ./dev sim %llu --level %s\n", static_cast<unsigned long long>(seed),
                arguments.level.c_str());
    std::fflush(stdout);
}

void run_seed(const Arguments& arguments, std::uint64_t seed, Totals& totals) {
    current_seed = seed;
    // A coroutine that loops without suspending stops the simulated time too.
    const itimerval limit{.it_interval = {}, .it_value = {.tv_sec = 400, .tv_usec = 0}};
    setitimer(ITIMER_VIRTUAL, &limit, nullptr);
    const RunOptions options{
        .seed = seed, .is_traced = arguments.is_traced, .canary = arguments.canary};
    RunResult result = run_level(arguments.level, options);
    if (arguments.is_always_twice) std::fputs("---- the second run\n", stderr);
    // A fault that makes two runs of a seed differ shows in few seeds as well as in all.
    const bool is_chosen = arguments.is_single || seed % 10 == 0;
    const bool is_twice = arguments.is_always_twice || (is_chosen && !arguments.is_traced);
    if (result.failures.empty() && is_twice) {
        const RunResult again = run_level(arguments.level, options);
        if (again.hash != result.hash || again.effects != result.effects) {
            result.failures.push_back(
                "two runs of the seed differ: " + std::to_string(result.effects) + " and " +
                std::to_string(again.effects) + " effects");
        }
    }
    totals.acknowledged += result.acknowledged_records;
    totals.seen += result.seen_records;
    totals.crashes += result.crashes;
    totals.rejections += result.corrupt_rejections;
    totals.compacted += result.compacted_records;
    totals.commits += result.commits;
    totals.migrations += result.migrations;
    totals.transactions += result.transactions;
    totals.cut_checks += result.cut_checks;
    totals.snapshots += result.snapshots;
    totals.increments += result.increments;
    totals.receipts += result.receipts;
    totals.sql_commits += result.sql_commits;
    totals.leases += result.leases;
    totals.remote_reads += result.remote_reads;
    totals.installs += result.installs;
    if (result.failures.empty()) {
        if (arguments.is_single) {
            std::printf("seed %llu: no failure, %llu effects, hash %016llx\n",
                        static_cast<unsigned long long>(seed),
                        static_cast<unsigned long long>(result.effects),
                        static_cast<unsigned long long>(result.hash));
        }
        return;
    }
    ++totals.failed_seeds;
    if (!arguments.expects_failure) report(arguments, seed, result);
}

/// Runs every `jobs`-th seed from `job` on.
Totals run_share(const Arguments& arguments, std::uint64_t job) {
    Totals totals;
    for (std::uint64_t at = job; at < arguments.seed_count; at += arguments.jobs) {
        run_seed(arguments, arguments.first_seed + at * arguments.stride, totals);
        if (arguments.expects_failure && totals.failed_seeds > 0) break;
    }
    return totals;
}

/// True when a child counted its totals and ended well.
bool collect(int pipe_end, int status, Totals& sum) {
    Totals totals;
    const bool is_whole = read(pipe_end, &totals, sizeof totals) == sizeof totals;
    close(pipe_end);
    if (is_whole) {
        sum.failed_seeds += totals.failed_seeds;
        sum.acknowledged += totals.acknowledged;
        sum.seen += totals.seen;
        sum.crashes += totals.crashes;
        sum.rejections += totals.rejections;
        sum.compacted += totals.compacted;
        sum.commits += totals.commits;
        sum.migrations += totals.migrations;
        sum.transactions += totals.transactions;
        sum.cut_checks += totals.cut_checks;
        sum.snapshots += totals.snapshots;
        sum.increments += totals.increments;
        sum.receipts += totals.receipts;
        sum.sql_commits += totals.sql_commits;
        sum.leases += totals.leases;
        sum.remote_reads += totals.remote_reads;
        sum.installs += totals.installs;
    }
    return is_whole && WIFEXITED(status) && WEXITSTATUS(status) == 0;
}

int run_all(const Arguments& arguments) {
    Totals sum;
    bool has_crashed = false;
    if (arguments.jobs == 1) {
        sum = run_share(arguments, 0);
    } else {
        std::map<pid_t, int> children;  // with the ends of their pipes
        for (std::uint64_t job = 0; job < arguments.jobs; ++job) {
            int ends[2];
            if (pipe(ends) != 0) return 2;
            std::fflush(stdout);
            const pid_t child = fork();
            if (child == 0) {
                const Totals totals = run_share(arguments, job);
                const bool is_written = write(ends[1], &totals, sizeof totals) == sizeof totals;
                std::fflush(stdout);
                _exit(is_written ? 0 : 2);
            }
            close(ends[1]);
            children.emplace(child, ends[0]);
        }
        while (!children.empty()) {
            int status = 0;
            const auto ended = children.find(wait(&status));
            if (ended == children.end()) return 2;
            has_crashed = !collect(ended->second, status, sum) || has_crashed;
            children.erase(ended);
            if (!arguments.expects_failure || (sum.failed_seeds == 0 && !has_crashed)) continue;
            for (const auto& [child, pipe_end] : children) kill(child, SIGKILL);
        }
    }
    std::printf(
        "level %s: %llu seeds, %llu failed; %llu records acknowledged, %llu read, %llu crashes, "
        "%llu reads refused as damaged, %llu records compacted away, %llu commits of groups, %llu "
        "changes of a "
        "group's protocol, %llu transactions, %llu checks of cuts, %llu snapshots, "
        "%llu increments, %llu receipts, %llu SQL commits, %llu leases, "
        "%llu remote reads, %llu installs\n",
        arguments.level.c_str(), static_cast<unsigned long long>(arguments.seed_count),
        static_cast<unsigned long long>(sum.failed_seeds),
        static_cast<unsigned long long>(sum.acknowledged),
        static_cast<unsigned long long>(sum.seen), static_cast<unsigned long long>(sum.crashes),
        static_cast<unsigned long long>(sum.rejections),
        static_cast<unsigned long long>(sum.compacted),
        static_cast<unsigned long long>(sum.commits),
        static_cast<unsigned long long>(sum.migrations),
        static_cast<unsigned long long>(sum.transactions),
        static_cast<unsigned long long>(sum.cut_checks),
        static_cast<unsigned long long>(sum.snapshots),
        static_cast<unsigned long long>(sum.increments),
        static_cast<unsigned long long>(sum.receipts),
        static_cast<unsigned long long>(sum.sql_commits),
        static_cast<unsigned long long>(sum.leases),
        static_cast<unsigned long long>(sum.remote_reads),
        static_cast<unsigned long long>(sum.installs));
    if (arguments.expects_failure) {
        const bool is_caught = has_crashed || sum.failed_seeds > 0;
        std::printf("%s\n", is_caught ? "the canary was caught" : "THE CANARY WAS NOT CAUGHT");
        return is_caught ? 0 : 1;
    }
    return has_crashed || sum.failed_seeds > 0 ? 1 : 0;
}

constexpr std::string_view kUsage =
    "usage: sim_seeds [--seed N | --seeds FIRST COUNT [--stride N]]\n"
    "                 [--level node|partitions|cluster|brokers|sql|tiers|encrypted]\n"
    "                 [--jobs N] [--trace [--twice]] [--expect-failure]\n"
    "                 [--canary "
    "none|flush|tail|keys|tombstones|start|end|middle|revoked|epochs|commits|replicas|alone|quorum|"
    "undo|persisted|stable|aborted|zombie|marker|bump|unmet|early|poll|hasty|"
    "unlisted|trimmed|stateless|boundary|undecided|skipped|torn|guessed|epoch|clock|cached|"
    "stale|unawaited|unlocked|roles|outlived]\n";

struct NamedCanary {
    std::string_view name;
    Canary canary;
    bool is_program = false;  ///< beside this one, with the name behind its own
};
constexpr NamedCanary kCanaries[] = {
    {"none", Canary::kNone},
    {"flush", Canary::kAcknowledgesBeforeFlush},
    {"tail", Canary::kNone, true},
    {"keys", Canary::kKeysCollide},
    {"tombstones", Canary::kDropsTombstones},
    {"start", Canary::kStartGoesBack},
    {"end", Canary::kStaleEnd},
    {"middle", Canary::kLosesMiddle},
    {"revoked", Canary::kKeepsRevoked},
    {"epochs", Canary::kEpochsGoBack},
    {"commits", Canary::kCommitsLess},
    {"replicas", Canary::kAcknowledgesBeforeFlush},
    {"alone", Canary::kCommitsAlone},
    {"quorum", Canary::kNone, true},
    {"undo", Canary::kNone, true},
    {"persisted", Canary::kNone, true},
    {"stable", Canary::kNone, true},
    {"aborted", Canary::kNone, true},
    {"zombie", Canary::kNone, true},
    {"marker", Canary::kNone, true},
    {"bump", Canary::kNone, true},
    {"unmet", Canary::kNone, true},
    {"early", Canary::kNone, true},
    {"poll", Canary::kNone, true},
    {"hasty", Canary::kNone, true},
    {"unlisted", Canary::kNone, true},
    {"trimmed", Canary::kNone, true},
    {"stateless", Canary::kNone, true},
    {"boundary", Canary::kNone, true},
    {"undecided", Canary::kNone, true},
    {"skipped", Canary::kNone, true},
    {"torn", Canary::kNone, true},
    {"guessed", Canary::kNone, true},
    {"epoch", Canary::kNone, true},
    {"clock", Canary::kNone, true},
    {"slow", Canary::kNone, true},
    {"cached", Canary::kNone, true},
    {"stale", Canary::kNone, true},
    {"unawaited", Canary::kNone, true},
    {"unlocked", Canary::kNone, true},
    {"roles", Canary::kNone, true},
    {"outlived", Canary::kOutlivesLock},
};

bool parse(int count, char** words, Arguments& arguments) {
    for (int at = 1; at < count; ++at) {
        const std::string_view word = words[at];
        const auto number = [&] { return std::strtoull(words[++at], nullptr, 10); };
        if (word == "--trace") {
            arguments.is_traced = true;
        } else if (word == "--twice") {
            arguments.is_always_twice = true;
        } else if (word == "--expect-failure") {
            arguments.expects_failure = true;
        } else if (at + 1 >= count) {
            return false;
        } else if (word == "--seed") {
            arguments.first_seed = number();
            arguments.seed_count = 1;
            arguments.jobs = 1;
            arguments.is_single = true;
        } else if (word == "--seeds" && at + 2 < count) {
            arguments.first_seed = number();
            arguments.seed_count = number();
        } else if (word == "--stride") {
            arguments.stride = number();
        } else if (word == "--jobs") {
            arguments.jobs = number();
        } else if (word == "--level") {
            arguments.level = words[++at];
        } else if (word == "--canary") {
            const std::string_view name = words[++at];
            const auto found = std::ranges::find(kCanaries, name, &NamedCanary::name);
            if (found == std::end(kCanaries)) return false;
            arguments.canary = found->canary;
            if (found->is_program) arguments.other_program = found->name;
        } else {
            return false;
        }
    }
    constexpr std::string_view kLevels[] = {"node", "partitions", "cluster",  "brokers",
                                            "sql",  "tiers",      "encrypted"};
    return arguments.jobs > 0 && std::ranges::find(kLevels, arguments.level) != std::end(kLevels);
}

/// Returns only when the program cannot be started, or when this is it.
bool become(std::string_view canary, char** words) {
    const std::string suffix = "_" + std::string(canary);
    std::string path = words[0];
    if (path.ends_with(suffix)) return true;
    path += suffix;
    words[0] = path.data();
    execv(path.c_str(), words);
    std::fprintf(stderr, "cannot start %s\n", path.c_str());
    return false;
}

}  // namespace
}  // namespace dlog::simtest

int main(int count, char** words) {
    using namespace dlog::simtest;
    Arguments arguments;
    if (!parse(count, words, arguments)) {
        std::fputs(kUsage.data(), stderr);
        return 2;
    }
    if (!arguments.other_program.empty() && !become(arguments.other_program, words)) return 2;
    current_level = arguments.level;
    std::signal(SIGABRT, tell_seed);
    std::signal(SIGSEGV, tell_seed);
    std::signal(SIGVTALRM, tell_seed);
    return run_all(arguments);
}
