#include "mirror/status.h"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

#include "base/json.h"
#include "base/result.h"
#include "client/partition_text.h"
#include "mirror/partition_copy.h"
#include "mirror/reader.h"
#include "mirror/tombstones.h"
#include "port/clock.h"
#include "transfer/catalog.h"

namespace dlog::mirror {

namespace {

constexpr std::size_t kPartitionsAtOnce = 64;

struct Readers {
    Reader source;
    Reader target;
    TombstoneCheck tombstones;
};

/// Returns the age of the first record that the mirror lacks. It relies on timestamps that
/// producers set.
port::Task<Result<Duration>> age_at(const LogView* log, Offset offset) {
    DLOG_CO_TRY_ASSIGN(const Page page,
                       co_await log->reader->read(log->place, offset, ReadKind::kProbe));
    const Timestamp now = log->reader->cluster().ports().clock.wall_now();
    for (const auto& batch : page.batches) {
        const Timestamp time = batch.header.max_timestamp;
        if (time.ms >= 0) co_return milliseconds(std::max<std::int64_t>(now.ms - time.ms, 0));
    }
    co_return Duration();
}

/// Checks for missed tombstones if the next batches to copy have offset gaps, because a running
/// mirror would stop there.
port::Task<Result<bool>> lacks_tombstones(Readers* readers, const LogView* copy,
                                          const LogView* source) {
    const Offset end = copy->range.end;
    if (end <= std::max(copy->range.start, source->range.start)) co_return false;
    DLOG_CO_TRY_ASSIGN(const Page page, at_source(co_await read_on(source, end)));
    if (!has_gaps(page, end)) co_return false;
    DLOG_CO_TRY_ASSIGN(const auto finding,
                       co_await readers->tombstones.run(source->place, copy->place));
    co_return finding.has_missed;
}

port::Task<Result<void>> inspect_partition(Readers* readers, const TopicPair* pair,
                                           std::int32_t partition, PartitionStatus* status) {
    // Read the mirror's range first, so that it cannot be ahead of the source end offset that is
    // read next.
    LogView copy{.range = {Offset{0}, Offset{0}}};
    if (partition < pair->target.partition_count()) {
        DLOG_CO_TRY_ASSIGN(
            copy, at_target(co_await view_of(readers->target, pair->target.place(partition))));
    }
    status->copy_end = copy.range.end;
    DLOG_CO_TRY_ASSIGN(const LogView source,
                       at_source(co_await view_of(readers->source, pair->source.place(partition))));
    status->source_end = source.range.end;
    DLOG_CO_TRY_ASSIGN(const Comparison comparison,
                       co_await compare(copy, source, Evidence::kNoDifference));
    if (!comparison.is_prefix) {
        status->problem = divergence_text(comparison, copy.range, source.range);
        co_return Result<void>();
    }
    const Offset next = std::max(copy.range.end, source.range.start);
    if (copy.range.end > Offset{0}) status->missed = next.since(copy.range.end);
    if (next < source.range.end) {
        DLOG_CO_TRY_ASSIGN(status->behind, at_source(co_await age_at(&source, next)));
        DLOG_CO_TRY_ASSIGN(const bool is_stale, co_await lacks_tombstones(readers, &copy, &source));
        if (is_stale) status->problem = kMissedTombstones;
    }
    co_return Result<void>();
}

port::Task<void> fill(Readers* readers, const TopicPair* pair, std::int32_t partition,
                      PartitionStatus* status) {
    const auto inspected = co_await inspect_partition(readers, pair, partition, status);
    if (!inspected) status->problem = inspected.error().text();
}

/// Validates the DDL that the next round would apply, because a rejected change stops all tables.
port::Task<Result<void>> validate_ddl(Sites* sites, const Survey* found) {
    transfer::CatalogQuery query;
    for (const Orphan& orphan : found->orphans) query.probed_ids.push_back(orphan.source_id);
    DLOG_CO_TRY_ASSIGN(const transfer::Catalog catalog,
                       at_source(co_await transfer::read_catalog(
                           sites->source, std::move(query), sites->source.default_deadline())));
    std::vector<transfer::CopyChange> changes;
    for (const Orphan& orphan : found->orphans) {
        const TopicId id = orphan.source_id;
        if (!catalog.dropped_ids.contains(id) && catalog.find(id) == nullptr) continue;
        changes.push_back(
            {orphan.target_id, client::MirrorOrigin::of(found->clusters.source, id).text()});
    }
    for (const TopicPair& pair : found->topics) {
        if (pair.relation != Relation::kCopied || !(pair.source.is_table || pair.needs_ddl))
            continue;
        const transfer::TopicHistory* const topic = catalog.find(pair.source.info->id);
        if (topic == nullptr) continue;
        changes.push_back(
            {pair.target.info->id, pair.target.mirror_source, topic->versions.back()});
    }
    co_return at_target(co_await transfer::alter_copies(sites->target, std::move(changes), true,
                                                        sites->target.default_deadline()));
}

/// A monitoring user may lack privileges that the mirror's user has, so a denial is reported only
/// if a DROP or a RENAME is still waiting.
bool stops_rounds(const Error& error, const Survey& found) {
    if (error.code != protocol::ErrorCode::kTopicAuthorizationFailed) {
        return !is_transient_copy_error(error);
    }
    return !found.orphans.empty() || std::ranges::any_of(found.topics, &TopicPair::needs_ddl);
}

std::string offset_json(Offset offset) {
    return offset == kNoOffset ? "null" : std::to_string(offset.value);
}

std::string problem_json(const std::string& problem) {
    return problem.empty() ? "null" : json_string(problem);
}

std::string topic_json(const TopicStatus& topic) {
    std::vector<std::string> partitions;
    for (const PartitionStatus& one : topic.partitions) {
        partitions.push_back(json_object({{"partition", std::to_string(partitions.size())},
                                          {"source_end", offset_json(one.source_end)},
                                          {"copy_end", offset_json(one.copy_end)},
                                          {"lag", std::to_string(one.lag())},
                                          {"behind_ms", std::to_string(one.behind.ms())},
                                          {"missed", std::to_string(one.missed)},
                                          {"problem", problem_json(one.problem)}}));
    }
    return json_object({{"name", json_string(topic.name)},
                        {"state", json_string(name_of(topic.relation))},
                        {"problem", problem_json(topic.problem)},
                        {"partitions", json_array(partitions)}});
}

std::string metric_head(std::string_view name, std::string_view type, std::string_view help) {
    const std::string text(name);
    return "# HELP " + text + ' ' + std::string(help) + "\n# TYPE " + text + ' ' +
           std::string(type) + '\n';
}

struct TopicMetric {
    std::string_view name;
    std::string_view type;
    std::string_view help;
    std::string (*value_of)(const Totals&);
};
constexpr TopicMetric kTopicMetrics[] = {
    {"dlog_mirror_lag_records", "gauge", "Offsets not yet copied to the mirror topic.",
     [](const Totals& totals) { return std::to_string(totals.lag); }},
    {"dlog_mirror_behind_seconds", "gauge", "Time by which the mirror topic lags the source.",
     [](const Totals& totals) { return std::to_string(totals.behind.seconds()); }},
    {"dlog_mirror_missed_records_total", "counter",
     "Offsets that the source deleted before they were copied.",
     [](const Totals& totals) { return std::to_string(totals.missed); }},
};

}  // namespace

std::int64_t PartitionStatus::lag() const {
    if (source_end == kNoOffset || copy_end == kNoOffset) return 0;
    return std::max<std::int64_t>(source_end.since(copy_end), 0);
}

void Totals::add(const TopicStatus& topic) {
    for (const PartitionStatus& one : topic.partitions) {
        partitions += 1;
        lag += one.lag();
        missed += one.missed;
        behind = std::max(behind, one.behind);
    }
}

Totals Status::totals() const {
    Totals all;
    for (const TopicStatus& topic : topics) all.add(topic);
    return all;
}

std::vector<std::string> Status::all_problems() const {
    std::vector<std::string> all = problems;
    for (const TopicStatus& topic : topics) {
        if (!topic.problem.empty()) all.push_back(topic.name + ": " + topic.problem);
        for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
            const std::string& problem = topic.partitions[i].problem;
            if (!problem.empty())
                all.push_back(client::partition_text(topic.name, i) + ": " + problem);
        }
    }
    return all;
}

std::string divergence_text(const Comparison& comparison, Range copy, Range source) {
    const std::string fact =
        comparison.difference   ? "the source and the mirror differ at offset " +
                                      std::to_string(comparison.difference->value)
        : copy.end > source.end ? "the source ends at offset " + std::to_string(source.end.value) +
                                      " and the mirror at " + std::to_string(copy.end.value)
                                : "the source no longer has the mirror's last records";
    return fact +
           ", so the source has lost records; the mirror keeps them and has stopped; `dlog mirror "
           "failback --save` saves them and copies the topic again";
}

Error explain_ddl_error(Error error) {
    if (is_transient_copy_error(error)) return error;
    error.detail +=
        " (no table advances until the target accepts the source's DDL: remove the cause there, "
        "or detach that table with `dlog mirror failover --force --topics TABLE`, and --exclude "
        "it)";
    return error;
}

port::Task<Result<Status>> read_status(Sites& sites, Selection selection) {
    DLOG_CO_TRY_ASSIGN(const Survey found, co_await survey(sites, selection));
    Status status{.problems = found.problems};
    status.topics.reserve(found.topics.size());
    Readers readers{Reader(sites.source), Reader(sites.target), TombstoneCheck(sites)};
    std::vector<port::Task<void>> tasks;
    for (const TopicPair& pair : found.topics) {
        TopicStatus& topic = status.topics.emplace_back();
        topic = {pair.name, pair.relation, std::string(problem_of(pair.relation))};
        if (pair.relation != Relation::kCopied && pair.relation != Relation::kNew) continue;
        topic.partitions.resize(pair.source.info->partitions.size());
        std::int32_t partition = 0;
        for (PartitionStatus& one : topic.partitions) {
            tasks.push_back(fill(&readers, &pair, partition++, &one));
        }
    }
    co_await run_together(sites.ports().spawn, std::move(tasks), kPartitionsAtOnce);
    co_await readers.source.close();
    co_await readers.target.close();
    if (!found.is_by_id) co_return status;
    const Result<void> valid = co_await validate_ddl(&sites, &found);
    if (!valid && stops_rounds(valid.error(), found)) {
        status.problems.push_back(explain_ddl_error(valid.error()).text());
    }
    co_return status;
}

std::string status_json(const Status& status) {
    const Totals totals = status.totals();
    return json_object({{"lag", std::to_string(totals.lag)},
                        {"behind_ms", std::to_string(totals.behind.ms())},
                        {"missed", std::to_string(totals.missed)},
                        {"problems", json_array(status.all_problems(), json_string)},
                        {"topics", json_array(status.topics, topic_json)}});
}

std::string status_metrics(const Status& status) {
    std::string text;
    for (const TopicMetric& metric : kTopicMetrics) {
        text += metric_head(metric.name, metric.type, metric.help);
        for (const TopicStatus& topic : status.topics) {
            if (topic.partitions.empty()) continue;
            Totals totals;
            totals.add(topic);
            text += std::string(metric.name) + "{topic=" + json_string(topic.name) + "} " +
                    metric.value_of(totals) + '\n';
        }
    }
    text += metric_head("dlog_mirror_problems", "gauge", "Current problems that prevent copying.");
    text += "dlog_mirror_problems " + std::to_string(status.all_problems().size()) + '\n';
    text += metric_head("dlog_mirror_copied_bytes_total", "counter", "Bytes of copied batches.");
    return text + "dlog_mirror_copied_bytes_total " + std::to_string(status.copied_bytes) + '\n';
}

}  // namespace dlog::mirror
