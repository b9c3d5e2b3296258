#include "contract/log.h"

#include <utility>
#include "base/parse_number.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "base/trim.h"
#include "schema/descriptor_settings.h"
#include "serde/cdc/table_descriptor.h"

namespace dlog::contract {
namespace {

constexpr const char* kOutdatedDetail = "The statement was bound to an outdated definition.";

void swap_definitions(Topic& topic, schema::Descriptor& other) {
    std::swap(topic.declared_kind, other.declared_kind);
    std::swap(topic.declared_validation, other.declared_validation);
    std::swap(topic.declared_rejection, other.declared_rejection);
    std::swap(topic.fields, other.schema.columns);
    std::swap(topic.dropped, other.schema.dropped);
    std::swap(topic.constraints, other.constraints);
    std::swap(topic.indexes, other.indexes);
    std::swap(topic.comments, other.comments);
    std::swap(topic.clustering, other.clustering);
    std::swap(topic.view, other.view);
    std::swap(topic.view_columns, other.view_columns);
    std::swap(topic.live.query, other.live.query);
    std::swap(topic.live.inputs, other.live.inputs);
    std::swap(topic.live.owner, other.live.owner);
    std::swap(topic.sequence, other.sequence);
    std::swap(topic.external, other.external);
    std::swap(topic.object, other.object);
    std::swap(topic.pipeline, other.pipeline);
    std::swap(topic.authors, other.authors);
    std::swap(topic.dependencies, other.dependencies);
    std::swap(topic.conversion, other.conversion);
}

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

void set_descriptor(Topic& topic, schema::Descriptor descriptor) {
    topic.model = schema::kModelNames[std::to_underlying(descriptor.model())];
    swap_definitions(topic, descriptor);
}

Result<void> check_setting_sizes(const TopicChange& change) {
    const auto check = [](const std::string& name, std::size_t size_bytes) -> Result<void> {
        if (size_bytes <= INT16_MAX) return {};
        return fail(sqlstate::kProgramLimitExceeded,
                    "the text of the table's " + name + " has " + std::to_string(size_bytes) +
                        " bytes, but at most 32767 are allowed",
                    "Use fewer or shorter ones.");
    };
    if (change.fields)
        DLOG_TRY(check("columns", schema::schema_text({*change.fields, change.dropped}).size()));
    for (const auto& [name, value] : change.settings) DLOG_TRY(check(name, value.size()));
    return {};
}

Result<void> check_no_definition(const std::map<std::string, std::string>& settings) {
    for (const char* const name :
         {"schema", "constraints", "indexes", "view", "sequence", "sql.object"}) {
        if (!settings.contains(name)) continue;
        return fail(
            sqlstate::kInvalidParameterValue,
            std::string("a new table cannot have the setting ") + name,
            "Declare columns and constraints in the statement, and other objects with their own.");
    }
    return {};
}

Topic changed_topic(Topic topic, const TopicChange& change) {
    schema::Descriptor descriptor;
    swap_definitions(topic, descriptor);
    if (change.fields) descriptor.schema = {*change.fields, change.dropped};
    const schema::Conversion before = descriptor.conversion;
    for (const auto& [name, value] : change.settings) {
        // The log rejects an invalid value.
        if (schema::is_descriptor_setting(name)) (void)schema::set_setting(descriptor, name, value);
        if (name == "model") topic.model = value;
        if (name == "encryption" && trim(value) == "per-key" && topic.secrecy.empty())
            topic.secrecy = "0";
        if (name == "live.error") topic.live.error = value;
        if (name == "min.compaction.lag.ms") topic.history_ms = parse_prefix<std::int64_t>(value);
    }
    if (descriptor.conversion != before)
        topic.cdc = cdc::table_format_of(descriptor).value_or(nullptr);
    swap_definitions(topic, descriptor);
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
