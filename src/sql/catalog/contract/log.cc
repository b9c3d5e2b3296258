#include "contract/log.h"

#include "base/parse_number.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "base/trim.h"

namespace dlog::contract {
namespace {

constexpr const char* kOutdatedDetail = "The statement was bound to an outdated definition.";

std::unexpected<Error> no_catalog() {
    return fail(sqlstate::kFeatureNotSupported, "this log has no versioned catalog");
}

}  // namespace

Error outdated_definition(std::string_view topic) {
    return {.sqlstate = sqlstate::kSerializationFailure,
            .message = "could not serialize access: another transaction has altered or dropped \"" +
                       std::string(topic) + '"',
            .detail = kOutdatedDetail,
            .hint = "Run the transaction again."};
}

bool is_outdated_definition(const Error& error) {
    return error.sqlstate == sqlstate::kSerializationFailure && error.detail == kOutdatedDetail;
}

Topic changed_topic(Topic topic, const TopicChange& change) {
    if (change.fields) {
        topic.fields = *change.fields;
        topic.dropped = change.dropped;
    }
    for (const auto& [name, value] : change.settings) {
        if (name == "model") topic.model = value;
        if (name == "encryption" && trim(value) == "per-key" && topic.secrecy.empty())
            topic.secrecy = "0";
        if (name == "kind") topic.kind = trim(value);
        if (name == "schema.undeclared.members") topic.undeclared_members = trim(value);
        if (name == "schema.validation")
            topic.allows_validation = !equal_ignoring_case(trim(value), "false");
        if (name == "view") topic.view = value;
        if (name == "external.definition") topic.external = value;
        if (name == "sql.authors") topic.authors = value;
        if (name == "sql.object") topic.object = value;
        if (name == "indexes") topic.indexes = value;
        if (name == "clustering.columns") topic.clustering = value;
        if (name == "constraints") topic.constraints = value;
        if (name == "comments") topic.comments = value;
        if (name == "sequence") topic.sequence = value;
        if (name == "live.query") topic.live.query = value;
        if (name == "live.inputs") topic.live.inputs = value;
        if (name == "live.error") topic.live.error = value;
        if (name == "min.compaction.lag.ms") topic.history_ms = parse_prefix<std::int64_t>(value);
    }
    return topic;
}

Result<void> Writer::commit_if_unchanged(std::span<const TopicEnds> /*read*/) {
    return fail(sqlstate::kFeatureNotSupported, "this log cannot detect concurrent writes");
}

Result<void> Writer::change_catalog(std::vector<CatalogChange> /*changes*/) {
    return no_catalog();
}

Result<void> Writer::change_access(std::int32_t /*count*/) {
    return no_catalog();
}

Result<TopicPtr> Log::create_hidden(NewTopic /*topic*/) {
    return no_catalog();
}

Result<TopicPtr> Log::find_at(std::string_view name, std::int64_t /*time_ns*/) {
    return find(name);
}

Result<std::vector<TopicPtr>> Log::dropped_topics() {
    return std::vector<TopicPtr>();
}

Result<OffsetRange> Log::range_of(const TopicPtr& topic, std::int32_t partition) {
    DLOG_TRY_ASSIGN(const auto all, ranges({&topic, 1}));
    return all.at(0).at(static_cast<std::size_t>(partition));
}

Result<bool> Log::is_granted(std::string_view /*user*/, Privilege /*privilege*/,
                             std::string_view /*topic*/) {
    return true;
}

Result<void> Log::check_truncation(Log& log, const TopicPtr& topic,
                                   std::span<const OffsetRange> cuts) {
    for (std::size_t i = 0; i < cuts.size(); ++i) {
        const OffsetRange& cut = cuts[i];
        if (cut.excluded.empty()) continue;
        const auto cursor = log.read({.topic = topic,
                                      .partition = static_cast<std::int32_t>(i),
                                      .range = cut.part(cut.stable_end(), cut.end)});
        DLOG_TRY_ASSIGN(const RecordsPtr records, cursor->next());
        if (records)
            return fail(sqlstate::kSerializationFailure,
                        "could not truncate \"" + topic->name +
                            "\": a concurrent transaction has written between its rows",
                        "Retry when that transaction has ended. dlog txn list shows it.");
    }
    return {};
}

Result<void> Log::truncate(const TopicPtr& topic) {
    DLOG_TRY_ASSIGN(const TopicCuts seen, ranges({&topic, 1}));
    DLOG_TRY(check_truncation(*this, topic, seen.at(0)));
    return delete_before({.topic = topic, .ends = stable_ends(seen.at(0))});
}

}  // namespace dlog::contract
