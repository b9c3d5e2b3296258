#include <cstdint>
#include <cstdio>
#include <string>
#include <utility>

#include "base/text.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/progress.h"
#include "cli/session.h"
#include "mirror/cli/handlers.h"
#include "mirror/repartition/repartition.h"
#include "port/clock.h"

namespace dlog::cli {

namespace {

constexpr Duration kProgressInterval = seconds(1);

std::string report_of(const repartition::Plan& plan, const repartition::Copied& copied) {
    std::string text = "copied " + plural(copied.records, "record") + " to " + plan.to + "\n";
    if (copied.left_out > 0) {
        text += "skipped " + plural(copied.left_out, "record") + " in the wrong partition\n";
    }
    if (!plan.takes_over) {
        return text + plan.from + " still accepts writes: run this again without --no-takeover\n";
    }
    text += plan.to + " is now active, and " + plan.from + " rejects writes\n" + "  give " +
            plan.to + " its ACLs, and point the clients at it\n";
    for (const std::string& sequence : copied.sequences) {
        text += "  keep the sequence that both use: ALTER SEQUENCE " + printable(sequence) +
                " OWNED BY NONE\n";
    }
    return text + "  then delete " + plan.from + "\n";
}

port::Task<int> run_repartition(Session& session, repartition::Plan plan) {
    port::Clock& clock = session.ports.clock;
    Instant next_line = clock.now() + kProgressInterval;
    const auto show = [&](const repartition::Copied& copied, std::int64_t behind) {
        if (clock.now() < next_line) return;
        next_line = clock.now() + kProgressInterval;
        const std::string line = plural(copied.records, "record") + ", " + size_text(copied.bytes) +
                                 " copied, " + std::to_string(behind) + " behind\n";
        std::fputs(line.c_str(), stderr);
    };
    const auto copied = co_await repartition::repartition(session.cluster, plan, show);
    if (!copied && copied.error().kind == client::ErrorKind::kRefused) {
        co_return tell(kFailed, copied.error().detail);
    }
    if (!copied) co_return tell(copied.error());
    co_return write_out(report_of(plan, *copied)) ? kOk : kFailed;
}

}  // namespace

int topic_repartition(const Invocation& invocation) {
    if (!invocation.is_given("partitions")) return tell(kUsage, "--partitions is required");
    const auto count = whole_number("partitions", invocation.option("partitions"), 1, INT32_MAX);
    if (!count) return tell(kUsage, count.error());
    repartition::Plan plan{.from = invocation.arguments.at(0),
                           .to = invocation.arguments.at(1),
                           .partition_count = static_cast<std::int32_t>(*count),
                           .takes_over = invocation.is_on("takeover"),
                           .assumes_retention = invocation.is_on("assume-retention")};
    if (plan.from == plan.to) return tell(kUsage, "the new topic needs a different name");
    return run_session(invocation,
                       [&](Session& session) { return run_repartition(session, std::move(plan)); });
}

}  // namespace dlog::cli
