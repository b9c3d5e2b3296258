#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "base/joined.h"
#include "base/json.h"
#include "base/result.h"
#include "base/text.h"
#include "base/time_text.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/progress.h"
#include "cli/prompt.h"
#include "cli/records/handlers.h"
#include "cli/records/rewinder.h"
#include "cli/session.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "record/expectation.h"

namespace dlog::cli {

namespace {

constexpr std::size_t kKeysShownMax = 10;
/// Indexed by KeyChange::Kind.
constexpr std::array<std::string_view, 3> kVerbs = {"restore ", "undelete", "delete  "};
using Counts = std::array<std::size_t, kVerbs.size()>;

std::expected<RewindPoint, std::string> read_point(const Invocation& invocation, Timestamp now) {
    if (invocation.is_given("to") == invocation.is_given("to-offset")) {
        return unexpected("specify either --to TIME or --to-offset OFFSET");
    }
    RewindPoint point;
    point.uses_record_time = invocation.is_on("record-time");
    if (invocation.is_given("partition")) {
        DLOG_TRY_ASSIGN(const std::int64_t partition,
                        whole_number("partition", invocation.option("partition"), 0, INT32_MAX));
        point.partition = static_cast<std::int32_t>(partition);
    }
    if (invocation.is_given("to")) {
        DLOG_TRY_ASSIGN(point.time, parse_time(invocation.option("to"), now));
        if (*point.time <= now) return point;
        return unexpected(utc_text(*point.time) + " is in the future: now it is " + utc_text(now));
    }
    if (point.uses_record_time) return unexpected("--record-time needs --to");
    if (invocation.arguments.size() > 1) {
        return unexpected("--to-offset applies to one topic; use --to for several");
    }
    DLOG_TRY_ASSIGN(const std::int64_t offset,
                    whole_number("to-offset", invocation.option("to-offset"), 0, INT64_MAX));
    point.offset = Offset(offset);
    return point;
}

Counts counts_of(const TopicRewind& topic) {
    Counts counts{};
    for (const PartitionRewind& partition : topic.partitions) {
        for (const KeyChange& change : partition.changes)
            ++counts.at(std::to_underlying(change.kind));
    }
    return counts;
}

std::size_t total_of(const Counts& counts) {
    return counts[0] + counts[1] + counts[2];
}

std::string rewind_plan_text(const TopicRewind& topic, const RewindPoint& point) {
    const Counts counts = counts_of(topic);
    std::string text =
        topic.topic + " as of " +
        (point.time ? utc_text(*point.time) : "offset " + std::to_string(point.offset.value));
    if (total_of(counts) == 0) return text + ": no key differs\n";
    text += ": " + plural(counts[0], "key") + " to restore, " + std::to_string(counts[1]) +
            " to undelete, " + std::to_string(counts[2]) + " to delete\n";
    std::size_t shown = 0;
    for (const PartitionRewind& partition : topic.partitions) {
        for (const KeyChange& change : partition.changes) {
            if (shown++ == kKeysShownMax) {
                return text + "  and " + std::to_string(total_of(counts) - kKeysShownMax) +
                       " more\n";
            }
            text.append("  ").append(kVerbs.at(std::to_underlying(change.kind)));
            text += "  " + record::short_key(as_bytes(change.key)) + '\n';
        }
    }
    return text;
}

std::vector<std::string> rewind_warnings(const Rewind& rewind) {
    std::vector<std::string> warnings;
    for (const TopicRewind& topic : rewind.topics) {
        if (topic.partitions.empty()) continue;
        std::vector<std::string> others = related_tables(topic.topic, topic.settings);
        std::erase_if(others, [&](const std::string& table) {
            return std::ranges::count(rewind.topics, table, &TopicRewind::topic) > 0;
        });
        if (!others.empty()) {
            warnings.push_back("foreign keys link " + topic.topic + " with " + joined(others) +
                               ", and a rewind does not check them: name all these tables to "
                               "rewind them together");
        }
        if (!topic.had_records) {
            warnings.push_back(topic.topic +
                               " had no records at that point, so the rewind deletes every key: is "
                               "that too far back?");
        }
        if (topic.lacks_commit_times) {
            warnings.push_back(topic.topic +
                               " has no commit timestamps of that time, so record timestamps are "
                               "used, which can divide a transaction");
        }
        if (topic.trusts_start) {
            warnings.push_back(topic.topic +
                               " has lost its oldest records to retention or TRUNCATE: a key to "
                               "delete may have had its old value among them");
        }
        if (topic.trusts_lag) {
            warnings.push_back(topic.topic +
                               " has been compacted: if min.compaction.lag.ms was raised since "
                               "then, a key to delete may have lost its old value");
        }
    }
    return warnings;
}

std::string json_of(const Rewind& rewind, bool is_written) {
    const auto json_of_topic = [](const TopicRewind& topic) {
        const Counts counts = counts_of(topic);
        return json_object({{"topic", json_string(topic.topic)},
                            {"restored", std::to_string(counts[0])},
                            {"undeleted", std::to_string(counts[1])},
                            {"deleted", std::to_string(counts[2])}});
    };
    return json_object({{"written", json_bool(is_written)},
                        {"topics", json_array(rewind.topics, json_of_topic)},
                        {"warnings", json_array(rewind_warnings(rewind), json_string)}}) +
           '\n';
}

/// Shows the number of bytes read on a terminal, starting after one second.
class ReadProgress {
  public:
    explicit ReadProgress(const port::Clock& clock)
        : clock_(clock), next_(isatty(STDERR_FILENO) == 0 ? kNever : clock.now() + seconds(1)) {}

    void add(std::size_t bytes) {
        bytes_ += bytes;
        if (clock_.now() < next_) return;
        next_ = clock_.now() + milliseconds(200);
        is_shown_ = true;
        std::fprintf(stderr, "\r\x1b[K%s read", size_text(bytes_).c_str());
    }
    void clear() {
        if (std::exchange(is_shown_, false)) std::fputs("\r\x1b[K", stderr);
    }

  private:
    const port::Clock& clock_;
    Instant next_;
    std::uint64_t bytes_ = 0;
    bool is_shown_ = false;
};

int report_rewind_failure(const client::Error& error) {
    return error.kind == client::ErrorKind::kRefused ? tell(kFailed, error.detail) : tell(error);
}

port::Task<int> write_changes(Session* session, Rewind* rewind, ReadProgress* progress) {
    session->stop = [rewind] { rewind->is_stopped = true; };
    const client::Result<void> written = co_await write_rewind(rewind);
    session->stop = nullptr;
    progress->clear();
    if (written) co_return kOk;
    co_return tell(
        report_rewind_failure(written.error()),
        rewind->is_in_doubt
            ? "the rewind was either fully written or not at all; rerun with --dry-run to see which"
            : "nothing was changed");
}

port::Task<int> run_rewind(Session* session, const Invocation* invocation,
                           std::size_t memory_bytes_max) {
    const auto point = read_point(*invocation, session->ports.clock.wall_now());
    if (!point) co_return tell(kUsage, point.error());
    ReadProgress progress(session->ports.clock);
    Rewind rewind{.cluster = session->cluster,
                  .on_read = [&](std::size_t bytes) { progress.add(bytes); },
                  .memory_bytes_left = memory_bytes_max,
                  .is_dry = invocation->is_on("dry-run")};
    const auto planned = co_await plan_rewind(&rewind, invocation->arguments, *point);
    progress.clear();
    if (!planned) co_return report_rewind_failure(planned.error());

    std::string text;
    std::size_t total = 0;
    for (const TopicRewind& topic : rewind.topics) {
        text += rewind_plan_text(topic, *point);
        total += total_of(counts_of(topic));
    }
    const bool is_json = invocation->is_on("json");
    const bool writes = total > 0 && !rewind.is_dry;
    const bool asks = writes && !invocation->is_on("yes");
    if (!is_json && !write_out(text)) co_return kFailed;
    if (is_json && asks) std::fputs(text.c_str(), stderr);
    for (const std::string& warning : rewind_warnings(rewind)) tell(kOk, "warning: " + warning);
    if (asks) {
        std::expected<void, std::string> agreed;
        // Prompt on the thread pool, so that the event loop still handles Ctrl-C.
        co_await session->ports.spawn.offload(
            [&] { agreed = confirm("Append " + plural(total, "record") + "?"); });
        if (!agreed) co_return tell(kFailed, agreed.error());
    }
    if (writes) {
        const int exit_code = co_await write_changes(session, &rewind, &progress);
        if (exit_code != kOk) co_return exit_code;
    }
    text = writes ? "rewound by " + plural(total, "record") + '\n' : "";
    co_return write_out(is_json ? json_of(rewind, writes) : text) ? kOk : kFailed;
}

}  // namespace

int topic_rewind(const Invocation& invocation) {
    // Validate the options before connecting, so that usage errors are reported even if no broker
    // is reachable.
    if (const auto point = read_point(invocation, Timestamp{INT64_MAX}); !point) {
        return tell(kUsage, point.error());
    }
    const auto memory_mb =
        whole_number("max-memory-mb", invocation.option("max-memory-mb"), 1, INT32_MAX);
    if (!memory_mb) return tell(kUsage, memory_mb.error());
    const auto memory_bytes = static_cast<std::size_t>(*memory_mb) * 1'000'000;
    return run_session(
        invocation,
        [&](Session& session) { return run_rewind(&session, &invocation, memory_bytes); },
        /*stops_gracefully=*/true);
}

}  // namespace dlog::cli
