#include "streaming/error_table.h"

#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "base/json_text.h"
#include "base/quotes.h"
#include "base/row_key.h"
#include "base/sqlstate.h"
#include "ddl/syntax.h"
#include "ddl/table.h"
#include "ddl/views.h"
#include "duck/errors.h"
#include "schema/live.h"
#include "streaming/live_originals.h"
#include "streaming/live_rows.h"

namespace dlog::duck {
namespace {

/// A batch has at most 1 MiB, and must also hold the progress of the refresh.
constexpr std::size_t kLiveRecordBytesMax = (std::size_t{1} << 20) - 8192;

std::vector<contract::Field> error_fields() {
    return {{.name = "source_topic", .type = "VARCHAR", .is_key = true},
            {.name = "source_partition", .type = "INTEGER", .is_key = true},
            {.name = "source_offset", .type = "BIGINT", .is_key = true},
            {.name = "sqlstate", .type = "VARCHAR"},
            {.name = "reason", .type = "VARCHAR"}};
}

/// The condition names of PostgreSQL's appendix A, where they are clear enough.
std::string_view failure_reason(std::string_view state) {
    static constexpr std::array<std::pair<std::string_view, std::string_view>, 14> kReasons = {{
        {sqlstate::kStringDataRightTruncation, "value too long for its type"},
        {sqlstate::kNumericValueOutOfRange, "numeric value out of range"},
        {sqlstate::kNullValueNotAllowed, "null value not allowed"},
        {sqlstate::kInvalidDatetimeFormat, "invalid date or time format"},
        {sqlstate::kDatetimeFieldOverflow, "date or time out of range"},
        {sqlstate::kDivisionByZero, "division by zero"},
        {sqlstate::kInvalidRegularExpression, "invalid regular expression"},
        {sqlstate::kInvalidArgumentForLog, "invalid argument for logarithm"},
        {sqlstate::kInvalidArgumentForPowerFunction, "invalid argument for power function"},
        {sqlstate::kCharacterNotInRepertoire, "invalid byte sequence"},
        {sqlstate::kInvalidParameterValue, "invalid argument of a function"},
        {sqlstate::kInvalidTextRepresentation, "invalid input syntax for a type"},
        {sqlstate::kNotNullViolation, "null value in a key column"},
        {sqlstate::kProgramLimitExceeded, "row or value too large"},
    }};
    for (const auto& [known, reason] : kReasons)
        if (known == state) return reason;
    return "invalid value";
}

contract::TopicPtr open_error_table(contract::Log& log, const contract::Topic& view) {
    const std::string name = schema::errors_topic_of(view.name);
    contract::TopicPtr table = value_or_raise(log.find(name));
    if (table == nullptr) {
        auto created =
            log.create({.name = name, .fields = error_fields(), .settings = ddl::keyed_settings()});
        if (!created && created.error().sqlstate != sqlstate::kDuplicateTable) {
            created.error().message = "cannot create " + ddl::quoted(name) +
                                      " for a failed record: " + created.error().message;
            raise(created.error());
        }
        log.forget_topics();
        table = value_or_raise(log.find(name));
    }
    if (table == nullptr || table->name != name || table->fields != error_fields() ||
        table->partition_count != 1 || !ddl::has_owner_of(view, *table))
        raise(sqlstate::kObjectNotInPrerequisiteState,
              "cannot list a failed record, because " + ddl::quoted(name) + " is another table",
              "Drop or rename that table.");
    return table;
}

std::string error_key(const SourceRecord& record) {
    std::string key;
    append_key_column(key, record.topic, false);
    append_key_column(key, std::to_string(record.partition), true);
    append_key_column(key, std::to_string(record.offset), true);
    return key + ']';
}

std::string error_value(const SourceRecord& record, const std::string& state) {
    std::string value = R"({"source_topic":)";
    append_json_string(value, record.topic);
    value += R"(,"source_partition":)" + std::to_string(record.partition) + R"(,"source_offset":)" +
             std::to_string(record.offset) + R"(,"sqlstate":)";
    append_json_string(value, state);
    value += R"(,"reason":)";
    append_json_string(value, failure_reason(state));
    return value + '}';
}

std::size_t record_bytes(const contract::NewRecord& record) {
    const auto size = [](const std::optional<std::string>& text) {
        return text ? text->size() : 0;
    };
    std::size_t bytes = size(record.key) + size(record.value);
    // Each header also has two lengths.
    for (const auto& [name, value] : record.headers) bytes += name.size() + size(value) + 4;
    return bytes;
}

}  // namespace

std::set<std::string> skippable_inputs(const LivePlan& plan) {
    const bool has_final_rows = plan.is_continuous() || plan.definition.closes_windows();
    std::set<std::string> names;
    for (const contract::TopicPtr& input : plan.inputs)
        if (!has_final_rows || !input->is_keyed()) names.insert(input->name);
    return names;
}

void check_record_sizes(const std::vector<contract::NewRecord>& records) {
    for (const contract::NewRecord& record : records)
        if (record_bytes(record) > kLiveRecordBytesMax)
            raise(sqlstate::kProgramLimitExceeded,
                  "a row of the result does not fit into a record of 1 MiB",
                  "Select fewer or shorter values, for example with left(value, 1000).");
}

ResultCheck storable_rows_check(LiveSession& session, const LivePlan& plan) {
    auto types = session.types_of(*plan.rows);
    if (!types) return {};
    return {.types = *std::move(types), .run = [&session, &plan](duckdb::DataChunk& rows) {
                auto records = RowEncoder(plan).encode(session.context(), rows);
                if (plan.is_continuous()) restore_bytes(session.pinned(), plan, rows, records);
                check_record_sizes(records);
            }};
}

ErrorChanges error_changes(LiveSession& session, const contract::Topic& view,
                           const FailedRecords& failed, const std::vector<std::string>& replaced) {
    if (failed.empty() && replaced.empty()) return {};
    const contract::TopicPtr table = open_error_table(session.log(), view);
    session.pinned().pin(table, value_or_raise(session.log().ranges({&table, 1})).at(0));
    std::vector<std::string> keys;
    for (const auto& [record, state] : failed) keys.push_back(error_key(record));
    std::vector<RowImage> listed = session.look_up(table, {&keys, 1});
    std::ranges::sort(listed, {}, &RowImage::key);
    std::set<std::string> outdated;
    for (const std::string& name : replaced) {
        const Collected rows =
            session.run(select_of("SELECT _key FROM public." + ddl::quoted(table->name) +
                                  " WHERE source_topic = " + in_quotes(name, '\'')));
        for (const duckdb::ColumnDataRow& row : rows->Rows())
            outdated.insert(duckdb::StringValue::Get(row.GetValue(0)));
    }
    ErrorChanges changes;
    for (auto key = keys.begin(); const auto& [record, state] : failed) {
        const bool is_new = !std::ranges::binary_search(listed, *key, {}, &RowImage::key);
        if (outdated.erase(*key) > 0 || is_new)
            changes.records.push_back(
                {.topic = table, .key = *key, .value = error_value(record, state)});
        changes.growth += is_new ? 1 : 0;
        ++key;
    }
    for (const std::string& key : outdated) changes.records.push_back({.topic = table, .key = key});
    changes.growth -= std::ssize(outdated);
    return changes;
}

}  // namespace dlog::duck
