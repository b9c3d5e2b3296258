#include <algorithm>
#include <string>
#include <vector>

#include "base/joined.h"
#include "base/json.h"
#include "base/time_text.h"
#include "cli/administration/handlers.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "cli/table.h"
#include "console/assessment/findings.h"
#include "metadata/compliance/controls.h"
#include "port/clock.h"

namespace dlog::cli {

namespace {

constexpr std::string_view kDisclaimer =
    "This report checks technical settings only. It is not a certification or legal advice.";

int print_compliance(const Invocation& invocation, const assessment::Findings& findings,
                     Timestamp now) {
    std::string text;
    std::vector<std::string> results;
    std::size_t failed = 0;
    for (std::size_t i = 0; i < compliance::kFrameworks.size(); ++i) {
        const compliance::Framework& framework = compliance::kFrameworks[i];
        if (invocation.is_given("framework") &&
            std::ranges::count(invocation.all("framework"), framework.id) == 0)
            continue;
        std::vector<std::vector<std::string>> rows{{"result", "control", "clause", "finding"}};
        for (const auto& [control, clauses] : compliance::kControls) {
            if (clauses[i].empty()) continue;
            const std::string& finding = findings.at(std::string(control));
            if (!finding.empty()) ++failed;
            rows.push_back({finding.empty() ? "pass" : "FAIL", std::string(control),
                            std::string(clauses[i]), finding.empty() ? "-" : finding});
            results.push_back(json_object({{"framework", json_string(framework.id)},
                                           {"control", json_string(control)},
                                           {"clause", json_string(clauses[i])},
                                           {"passed", json_bool(finding.empty())},
                                           {"finding", json_string(finding)}}));
        }
        text += std::string(framework.title) + '\n' + table_text(std::move(rows)) + '\n';
    }
    text += std::to_string(failed) + " of " + std::to_string(results.size()) +
            " checks failed at " + utc_text(now) + ".\n" + std::string(kDisclaimer);
    if (invocation.is_on("json")) {
        text = json_object({{"time", json_string(utc_text(now))},
                            {"topic_prefix", json_string(invocation.option("topic-prefix"))},
                            {"disclaimer", json_string(kDisclaimer)},
                            {"results", '[' + joined(results, ",") + ']'}});
    }
    return write_out(text + '\n') && failed == 0 ? kOk : kFailed;
}

port::Task<int> report_compliance(Session* session, const Invocation* invocation) {
    const auto findings = co_await assessment::collect_findings(
        session->cluster, invocation->option("topic-prefix"), session->timeout);
    if (!findings) co_return tell(findings.error());
    co_return print_compliance(*invocation, *findings, session->ports.clock.wall_now());
}

}  // namespace

int compliance_report(const Invocation& invocation) {
    return run_session(invocation,
                       [&](Session& session) { return report_compliance(&session, &invocation); });
}

}  // namespace dlog::cli
