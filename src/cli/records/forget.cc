#include <unistd.h>

#include <cstdio>
#include <fstream>
#include <istream>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/joined.h"
#include "base/json.h"
#include "base/sorted.h"
#include "base/text.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/records/handlers.h"
#include "cli/session.h"
#include "cli/text_files.h"
#include "client/admin/forget_keys.h"

namespace dlog::cli {

namespace {

struct ForgetPlan {
    std::string topic;
    /// Without duplicates.
    std::vector<std::string> keys;
    bool is_json = false;
};

/// Prints progress if standard error is a terminal.
void show_progress(std::size_t done, std::size_t total) {
    if (isatty(STDERR_FILENO) == 0 || done == total) return;
    std::fprintf(stderr, "%zu of %zu keys are forgotten\n", done, total);
}

/// `done` keys were forgotten despite the failure.
int report_forget_failure(const client::Error& error, std::size_t done, std::size_t total) {
    const int exit_code = tell(error);
    if (total == 1) return exit_code;
    return tell(exit_code, "of " + std::to_string(total) + " keys only " + std::to_string(done) +
                               " are confirmed forgotten; run the command again for the rest");
}

int print_forgotten(const ForgetPlan& plan, const std::vector<NodeId>& pending) {
    if (plan.is_json) {
        const std::string nodes = "[" + joined(pending) + "]";
        return write_out(json_object({{"forgotten", std::to_string(plan.keys.size())},
                                      {"pending_nodes", nodes}}) +
                         '\n')
                   ? kOk
                   : kFailed;
    }
    // Nodes keep no list of keys, so a key that was never written is also reported as forgotten.
    std::string text = "Forgotten: any value that " +
                       (plan.keys.size() == 1 ? "\"" + printable(plan.keys.front()) + "\""
                                              : std::to_string(plan.keys.size()) + " keys") +
                       " may have had in " + plan.topic + " so far is unreadable.\n";
    if (!pending.empty()) {
        text += "Pending on node " + joined(pending) +
                ", which is not responding: it forgets them when it returns, before serving the "
                "topic.\n";
    }
    return write_out(text) ? kOk : kFailed;
}

port::Task<int> forget_all(Session& session, ForgetPlan plan) {
    std::set<NodeId> pending;
    std::size_t done = 0;
    std::optional<client::Error> failure;
    for (std::span<const std::string> left(plan.keys); !left.empty();) {
        const auto part = left.first(client::keys_in_one_request(left));
        left = left.subspan(part.size());
        const auto silent =
            co_await client::forget_keys(session.cluster, plan.topic, part, session.deadline());
        if (silent) {
            pending.insert(silent->begin(), silent->end());
            done += part.size();
            show_progress(done, plan.keys.size());
            continue;
        }
        failure = silent.error();
        // If a dropped table keeps its values, every request fails, but erases those of the others.
        if (failure->kind != client::ErrorKind::kRefused) break;
    }
    if (failure) co_return report_forget_failure(*failure, done, plan.keys.size());
    co_return print_forgotten(plan, {pending.begin(), pending.end()});
}

/// Reads keys from the file, one per line. Skips empty lines and strips a byte order mark and
/// carriage returns, which would otherwise silently cause the wrong key to be forgotten.
void add_keys(std::istream& file, std::vector<std::string>& keys) {
    bool is_first = true;
    for (std::string line; std::getline(file, line); is_first = false) {
        std::string_view key = line;
        if (is_first && key.starts_with(kByteOrderMark)) key.remove_prefix(kByteOrderMark.size());
        if (key.ends_with('\r')) key.remove_suffix(1);
        if (!key.empty()) keys.emplace_back(key);
    }
}

}  // namespace

int forget(const Invocation& invocation) {
    std::vector<std::string> keys = invocation.all("key");
    if (const std::string path = invocation.option("keys-from"); !path.empty()) {
        std::ifstream file(path == "-" ? "/dev/stdin" : path);
        add_keys(file, keys);
        if (!file.eof()) return tell(kFailed, "cannot read " + printable(path));
        if (keys.empty()) return tell(kUsage, "there is no key in " + printable(path));
    }
    if (keys.empty()) return tell(kUsage, "specify the keys to forget: --key KEY");
    // Forgetting a key twice would waste memory on the nodes.
    sort_unique(keys);
    ForgetPlan plan{.topic = invocation.arguments.front(),
                    .keys = std::move(keys),
                    .is_json = invocation.is_on("json")};
    return run_session(invocation,
                       [&](Session& session) { return forget_all(session, std::move(plan)); });
}

}  // namespace dlog::cli
