#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/json.h"
#include "base/result.h"
#include "base/text.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "http/client.h"
#include "merkle/keys.h"
#include "port/entropy.h"
#include "port/net.h"
#include "proofs/cli/audit_directory.h"
#include "proofs/cli/auditor.h"
#include "proofs/cli/handlers.h"
#include "proofs/cli/log_keys.h"
#include "proofs/cli/state_files.h"
#include "proofs/cli/trust.h"
#include "reactor/reactor.h"

namespace dlog::cli {

namespace {

constexpr Duration kTimeout = seconds(30);
constexpr std::string_view kProofs = "/v1/proofs/";

/// The URL of a log's proofs on a node: "http://HOST:PORT/v1/proofs/TOPIC/PARTITION".
struct LogAddress {
    port::Endpoint node;
    std::string path;  ///< ends with "/"

    /// Returns the end of the path, "TOPIC/PARTITION/".
    [[nodiscard]] std::string log() const {
        return path.substr(path.find(kProofs) + kProofs.size());
    }
};

AuditInput<LogAddress> parse_address(std::string_view text) {
    constexpr std::string_view kScheme = "http://";
    const auto refused = [&] {
        return unexpected(printable(text) +
                          " is neither an existing directory nor a log URL such as "
                          "http://HOST:PORT/v1/proofs/TOPIC/PARTITION");
    };
    if (!text.starts_with(kScheme)) return refused();
    const std::string_view place = text.substr(kScheme.size());
    const std::size_t slash = std::min(place.find('/'), place.size());
    LogAddress log{.path = std::string(place.substr(slash))};
    if (!port::parse_endpoint(place.substr(0, slash), log.node)) {
        return unexpected("missing HOST:PORT in " + printable(text));
    }
    if (!log.path.ends_with('/')) log.path += '/';
    if (!log.path.contains(kProofs)) return refused();
    return log;
}

struct AuditPlan {
    std::vector<LogAddress> nodes;
    merkle::Trust trust;
    AuditReading reading;
    AuditState state;
    Audited<AuditReport> report = std::unexpected(AuditFailure{});
};

AuditInput<AuditPlan> audit_plan(const Invocation& invocation) {
    AuditPlan plan{.reading = {.has_records = invocation.is_on("records")}};
    plan.reading.has_all_old = invocation.option("again") == "all";
    for (const std::string& text : invocation.arguments) {
        DLOG_TRY_ASSIGN(LogAddress node, parse_address(text));
        plan.nodes.push_back(std::move(node));
        if (plan.nodes.back().log() == plan.nodes.front().log()) continue;
        return unexpected(printable(text) +
                          " is a different log from the first: all URLs must name the same log, so "
                          "audit each log separately");
    }
    // The cluster metadata contains secrets, so nodes serve only the hashes of its records.
    if (plan.nodes.front().path.ends_with("/__cluster_metadata/0/"))
        plan.reading.has_records = false;
    DLOG_TRY_ASSIGN(plan.trust, trust_of(invocation));
    return plan;
}

/// Fetches the node's verification key. Without an explicit key, the auditor trusts the first key
/// it sees and pins it (trust on first use).
port::Task<AuditInput<merkle::VerifierKey>> first_key(const Fetch* node) {
    auto text = co_await (*node)("key");
    if (!text) co_return unexpected(std::move(text).error());
    const auto key = merkle::VerifierKey::parse(text->substr(0, text->find('\n')));
    if (!key)
        co_return unexpected("the node returned an invalid verification key: " +
                             key.error().reason);
    co_return *key;
}

port::Task<void> run_audit(const port::Ports* ports, AuditPlan* plan) {
    std::vector<Fetch> nodes;
    for (const LogAddress& node : plan->nodes) {
        nodes.emplace_back([ports, &node](std::string path) {
            return http::get_body(*ports, nullptr,
                                  {.endpoint = node.node, .path = node.path + path}, kTimeout);
        });
    }
    if (plan->trust.logs.empty()) {
        const auto key = co_await first_key(&nodes.front());
        if (!key) {
            plan->report = std::unexpected(AuditFailure{.text = key.error()});
            co_return;
        }
        plan->trust.logs.push_back(*key);
    }
    co_await follow_keys(&nodes, &plan->trust);
    plan->reading.chance = ports->entropy.next();
    plan->report = co_await audit_log(std::move(nodes), plan->trust, plan->reading, &plan->state);
}

/// Summarizes the records verified. Only records read in this run are reported as verified.
std::string text_of_reading(const AuditReport& report) {
    if (report.hashed + report.again == 0) return "No record was read";
    std::string text = std::to_string(report.hashed) + " new";
    if (report.old_size > 0) {
        text += " and " + std::to_string(report.again) + " of the old";
    }
    return text + " records were read, and are as signed";
}

int print_audit_report(const AuditReport& report, bool is_json) {
    std::string text;
    if (is_json) {
        text = json_object({{"ok", "true"},
                            {"log", json_string(report.origin)},
                            {"records", std::to_string(report.size)},
                            {"records_before", std::to_string(report.old_size)},
                            {"hashed", std::to_string(report.hashed)},
                            {"hashed_again", std::to_string(report.again)},
                            {"deleted", std::to_string(report.deleted)}});
    } else {
        text = printable(report.origin) + " has " + std::to_string(report.size) +
               " records, and begins with the " + std::to_string(report.old_size) +
               " of the last audit. " + text_of_reading(report);
        if (report.deleted > 0) text += "; " + std::to_string(report.deleted) + " were deleted";
        text += ".";
    }
    int exit_code = write_out(text + "\n") ? kOk : kFailed;
    for (const std::string& reason : report.silent) exit_code = tell(kUnreachable, reason);
    return exit_code;
}

}  // namespace

int audit(const Invocation& invocation) {
    if (are_dirs(invocation)) return audit_dirs(invocation);
    auto plan = audit_plan(invocation);
    if (!plan) return tell(kUsage, plan.error());
    const StateFiles files(invocation.option("state"), plan->nodes.front().path);
    auto state = files.load();
    if (!state) return tell(kFailed, state.error());
    plan->state = *std::move(state);
    const auto alarm = files.alarm();
    if (!alarm) return tell(kFailed, alarm.error());
    if (!alarm->empty()) {
        return print_failure({.is_proven = true, .text = *alarm}, invocation.is_on("json"));
    }
    if (const auto added = files.add_pinned_keys(plan->trust); !added)
        return tell(kFailed, added.error());
    reactor::Reactor reactor({.core_count = 1, .io_threads = 1, .compute_threads = 1});
    reactor.run_and_wait(CoreId(0), [&](port::Ports& ports) { return run_audit(&ports, &*plan); });
    reactor.stop();
    const bool is_json = invocation.is_on("json");
    if (!plan->report) {
        AuditFailure failure = std::move(plan->report).error();
        if (failure.is_proven) {
            // Save the evidence, because the log may look consistent again at the next audit.
            const auto kept = files.save_alarm(failure);
            failure.text += kept ? "\n  the signed evidence is in " + *kept : "\n  " + kept.error();
        }
        return print_failure(failure, is_json);
    }
    const auto saved = files.save(plan->state, plan->trust);
    if (!saved) return tell(kFailed, saved.error());
    return print_audit_report(*plan->report, is_json);
}

}  // namespace dlog::cli
