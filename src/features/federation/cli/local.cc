// `dlog federation local`: a federation on one machine, with a node and a member for each firm.
#include <filesystem>
#include <string>
#include <vector>

#include "base/hex.h"
#include "base/result.h"
#include "base/text.h"
#include "cli/exit_code.h"
#include "cli/local_processes.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "cli/table.h"
#include "daemon/executable.h"
#include "federation/cli/handlers.h"
#include "federation/cli/identity_files.h"

namespace dlog::cli {

namespace {

constexpr int kLocalMembersMax = 26;

/// The ports of one kind are consecutive, and 100 above those of the kind before.
enum LocalPort : int {
    kKafkaPort = 0,
    kPeerPort = 100,
    kRpcPort = 200,
    kPostgresPort = 300,
    kConsolePort = 400
};

struct LocalFederation {
    std::string topic;
    std::string dir;
    int members = 0;
    int first_port = 0;

    [[nodiscard]] static std::string name(int member) { return {static_cast<char>('a' + member)}; }
    [[nodiscard]] std::string path(int member, std::string_view suffix) const {
        return dir + '/' + name(member) + std::string(suffix);
    }
    [[nodiscard]] std::string genesis() const { return dir + '/' + topic + ".genesis"; }
    [[nodiscard]] int port(LocalPort kind, int member) const { return first_port + kind + member; }
    [[nodiscard]] std::string address(LocalPort kind, int member) const {
        return loopback(port(kind, member));
    }
};

/// Creates the keys and the genesis, unless an earlier run has.
chain::Result<void> prepare_files(const Invocation& invocation, const LocalFederation& plan) {
    std::error_code error;
    std::filesystem::create_directories(plan.dir, error);
    if (std::filesystem::exists(plan.genesis(), error)) {
        DLOG_TRY_ASSIGN(const chain::CharterPtr genesis, read_genesis(plan.genesis()));
        const bool is_other_consensus =
            invocation.is_given("consensus") &&
            invocation.option("consensus") != chain::name_of(genesis->mechanism);
        bool is_same = !is_other_consensus && std::ssize(genesis->members) == plan.members;
        for (const std::string& change : invocation.all("set")) {
            const auto setting = genesis->settings.find(change.substr(0, change.find('=')));
            is_same = is_same && setting != genesis->settings.end() &&
                      setting->first + '=' + setting->second == change;
        }
        if (is_same) return {};
        return unexpected(plan.dir +
                          " has a federation with other settings: choose another --data-dir");
    }
    // The members' addresses are not agreed, so that a later run may use other ports.
    chain::Settings settings = {{"topic", plan.topic}, {"governance.delay.ms", "10000"}};
    for (int member = 0; member < plan.members; ++member) {
        DLOG_TRY_ASSIGN(const auto key, ensure_federation_key(plan.path(member, ".key")));
        settings["member." + plan.name(member) + ".key"] = hex(key.public_key());
    }
    DLOG_TRY_ASSIGN(const chain::CharterPtr genesis, make_genesis(invocation, std::move(settings)));
    return write_genesis(plan.genesis(), *genesis);
}

chain::Result<void> start_members(const LocalFederation& plan, LocalProcesses& processes) {
    for (int i = 0; i < plan.members; ++i) {
        DLOG_TRY(
            processes.start("the node of " + plan.name(i),
                            {"serve", "--data-dir", plan.path(i, ""), "--listen",
                             plan.address(kKafkaPort, i), "--http", plan.address(kConsolePort, i),
                             "--postgres", plan.address(kPostgresPort, i), "--cores", "1"},
                            plan.path(i, ".node.log")));
    }
    for (int i = 0; i < plan.members; ++i) {
        DLOG_TRY(processes.await_listener(plan.port(kKafkaPort, i)));
        std::vector<std::string> words = {"federation",
                                          "run",
                                          plan.genesis(),
                                          "--key",
                                          plan.path(i, ".key"),
                                          "--bootstrap",
                                          plan.address(kKafkaPort, i),
                                          "--listen",
                                          plan.address(kPeerPort, i),
                                          "--rpc",
                                          plan.address(kRpcPort, i)};
        for (int other = 0; other < i; ++other)
            words.insert(words.end(), {"--seed", plan.address(kPeerPort, other)});
        DLOG_TRY(
            processes.start("the member " + plan.name(i), std::move(words), plan.path(i, ".log")));
    }
    for (int i = 0; i < plan.members; ++i)
        DLOG_TRY(processes.await_listener(plan.port(kRpcPort, i)));
    return {};
}

std::string local_summary(const LocalFederation& plan) {
    std::vector<std::vector<std::string>> rows = {
        {"member", "kafka", "postgres", "console", "rpc", "key"}};
    for (int i = 0; i < plan.members; ++i) {
        rows.push_back({plan.name(i), plan.address(kKafkaPort, i), plan.address(kPostgresPort, i),
                        "http://" + plan.address(kConsolePort, i), plan.address(kRpcPort, i),
                        plan.path(i, ".key")});
    }
    return table_text(std::move(rows)) + "Write to " + plan.topic +
           ".out at any member, and read " + plan.topic + " at all. The genesis is " +
           printable(plan.genesis()) + ". Ctrl-C stops them.\n";
}

chain::Result<LocalFederation> local_federation(const Invocation& invocation) {
    DLOG_TRY_ASSIGN(const auto members,
                    whole_number("members", invocation.option("members"), 1, kLocalMembersMax));
    DLOG_TRY_ASSIGN(const auto port, whole_number("port", invocation.option("port"), 1, 65'000));
    const LocalFederation plan{invocation.arguments.front(), invocation.option("data-dir"),
                               static_cast<int>(members), static_cast<int>(port)};
    for (const LocalPort kind : {kKafkaPort, kPeerPort, kRpcPort, kPostgresPort, kConsolePort}) {
        for (int member = 0; member < plan.members; ++member) {
            if (is_free_port(plan.port(kind, member))) continue;
            return unexpected(plan.address(kind, member) +
                              " is in use: choose other ports with --port");
        }
    }
    DLOG_TRY(prepare_files(invocation, plan));
    return plan;
}

/// `dlog` is next to this program in a build and in the tarball, and otherwise in bin/.
std::string find_dlog() {
    const std::string beside = daemon::program_dir() + "/dlog";
    std::error_code error;
    return std::filesystem::exists(beside, error) ? beside
                                                  : daemon::program_dir() + "/../../bin/dlog";
}

}  // namespace

int federation_local(const Invocation& invocation) {
    const auto plan = local_federation(invocation);
    if (!plan) return tell(kUsage, plan.error());
    LocalProcesses processes(find_dlog());
    if (const auto started = start_members(*plan, processes); !started) {
        processes.stop();
        return tell(kFailed, started.error());
    }
    static_cast<void>(write_out(local_summary(*plan)));
    processes.await_end();
    return kOk;
}

}  // namespace dlog::cli
