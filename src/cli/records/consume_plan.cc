#include "cli/records/consume_plan.h"

#include "base/assert.h"
#include "base/result.h"
#include "cli/exit_code.h"
#include "client/admin/admin.h"
#include "client/partition_text.h"
#include "strings/pattern/topic_pattern.h"

namespace dlog::cli {

namespace {

/// Reads the topics, the pattern and the group from the command line.
std::expected<void, std::string> plan_topics(const Invocation& invocation, ConsumePlan& plan) {
    plan.topics = invocation.arguments;
    plan.pattern = invocation.option("pattern");
    plan.group = invocation.option("group");
    if (plan.topics.empty() == plan.pattern.empty()) {
        return unexpected("specify either topics or --pattern REGEX");
    }
    if (invocation.is_given("group") && plan.group.empty()) {
        return unexpected("--group needs a name");
    }
    if (!plan.pattern.empty()) {
        const auto checked = pattern::check_pattern(plan.pattern);
        if (!checked) return unexpected("invalid --pattern: " + checked.error());
    }
    for (const std::string& text : invocation.all("partition")) {
        DLOG_TRY_ASSIGN(const std::int64_t partition,
                        whole_number("partition", text, 0, INT32_MAX));
        plan.partitions.push_back(static_cast<std::int32_t>(partition));
    }
    if (plan.partitions.empty()) return {};
    if (plan.topics.size() != 1) return unexpected("--partition needs exactly one topic");
    if (!plan.group.empty()) {
        return unexpected(
            "--partition and --group are mutually exclusive: the group assigns partitions");
    }
    return {};
}

/// Warns if the requested offset is out of range. Reading then starts at the nearest valid offset.
void note_if_outside(const client::StartPoint& start, const std::string& topic,
                     const client::ListedOffset& first, const client::ListedOffset& last) {
    const Offset wanted{start.number};
    if (start.kind != client::StartPoint::Kind::kOffset) return;
    if (wanted >= first.offset && wanted <= last.offset) return;
    static_cast<void>(tell(kOk, client::partition_text(topic, first.partition) + " has offsets " +
                                    std::to_string(first.offset.value) + " up to, not including, " +
                                    std::to_string(last.offset.value) +
                                    "; starting at the nearest"));
}

}  // namespace

std::expected<ConsumePlan, std::string> plan_consume(const Invocation& invocation, Timestamp now) {
    ConsumePlan plan;
    DLOG_TRY(plan_topics(invocation, plan));
    DLOG_TRY_ASSIGN(plan.format, RecordFormat::parse(invocation.option("format"),
                                                     invocation.option("null-marker")));
    DLOG_TRY_ASSIGN(plan.start, client::parse_start_point(invocation.option("from"), now));
    plan.follows = invocation.is_on("follow");
    plan.is_json = invocation.is_on("json");
    plan.is_raw = invocation.is_on("raw");
    if (invocation.option("isolation") == "read_committed") {
        plan.isolation = client::Isolation::kReadCommitted;
    }
    plan.orders_by_vlsn = invocation.is_on("vlsn");
    if (plan.orders_by_vlsn &&
        (plan.topics.size() != 1 || !plan.group.empty() || !plan.partitions.empty() ||
         invocation.option("from") != "beginning")) {
        return unexpected<std::string>(
            "--vlsn reads all of one topic, so it excludes --group, --partition and --from");
    }
    if (plan.is_json && invocation.is_given("format")) {
        return unexpected<std::string>("--json and --format are mutually exclusive");
    }
    if (invocation.is_given("count")) {
        DLOG_TRY_ASSIGN(const std::int64_t count,
                        whole_number("count", invocation.option("count"), 0, INT64_MAX));
        plan.count_max = static_cast<std::uint64_t>(count);
    }
    return plan;
}

port::Task<client::Result<std::map<TopicPartition, PartitionRange>>> find_ranges(
    Session& session, const ConsumePlan* plan, std::string topic,
    std::vector<std::int32_t> partitions) {
    const client::StartPoint start = plan->start;
    client::Cluster& cluster = session.cluster;
    const Instant deadline = session.deadline();
    if (partitions.empty()) {
        DLOG_CO_TRY_ASSIGN(const auto info, co_await cluster.topic(topic, false, deadline));
        partitions = info->opened_partitions();
    }
    const auto offsets_at = [&](Timestamp time) {
        return client::list_offsets(cluster, topic, partitions, time, deadline, plan->isolation);
    };
    DLOG_CO_TRY_ASSIGN(const auto first, co_await offsets_at(client::kEarliestOffset));
    DLOG_CO_TRY_ASSIGN(const auto last, co_await offsets_at(client::kLatestOffset));
    std::vector<client::ListedOffset> at_time = last;
    if (start.kind == client::StartPoint::Kind::kTime) {
        DLOG_CO_TRY_ASSIGN(at_time, co_await offsets_at(Timestamp{start.number}));
    }
    if (first.size() != last.size() || last.size() != at_time.size()) {
        co_return unexpected(
            client::Error{.kind = client::ErrorKind::kBadResponse, .detail = "ListOffsets"});
    }
    std::map<TopicPartition, PartitionRange> ranges;
    for (std::size_t i = 0; i < first.size(); ++i) {
        note_if_outside(start, topic, first[i], last[i]);
        ranges[{topic, first[i].partition}] = {
            .begin = start.within(first[i].offset, last[i].offset, at_time[i].offset),
            .end = last[i].offset,
            .first = first[i].offset};
    }
    co_return ranges;
}

}  // namespace dlog::cli
