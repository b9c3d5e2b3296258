#include "graphs/engine/fact_json.h"

#include <algorithm>
#include <array>
#include <span>

#include "base/json_text.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/types/json_document.h"
#include "schema/triples.h"

namespace dlog::duck {
namespace {

using duckdb_yyjson::yyjson_val;

/// The members of a change. Those of a period come last.
constexpr std::array<std::string_view, 7> kChangeMembers = {
    "op", "subject", "predicate", "object", "valid_from", "valid_to", "source"};
constexpr auto kPeriodMembers = std::span(kChangeMembers).last<3>();
constexpr std::array<std::string_view, 3> kChangeKinds = {"add", "set", "remove"};

/// Reads an array of objects whose members are strings or null.
class FactObjects {
  public:
    /// `what` names the array in errors.
    FactObjects(std::string_view json, std::string what, std::span<const std::string_view> members)
        : what_(std::move(what)), members_(members), document_(reader_.read(json, error_)) {
        if (!document_ || !yyjson_arr_iter_init(yyjson_doc_get_root(document_.get()), &elements_))
            fail("expected a JSON array");
    }

    /// Moves to the next object. Returns false at the end.
    bool next() {
        object_ = yyjson_arr_iter_next(&elements_);
        if (object_ == nullptr) return false;
        duckdb_yyjson::yyjson_obj_iter members;
        if (!yyjson_obj_iter_init(object_, &members)) fail("expected an object");
        while (yyjson_val* const key = yyjson_obj_iter_next(&members)) {
            const std::string name(yyjson_get_str(key), yyjson_get_len(key));
            yyjson_val* const value = yyjson_obj_iter_get_val(key);
            if (!std::ranges::contains(members_, name))
                fail("unknown member \"" + name.substr(0, 100) + '"');
            if (!yyjson_is_str(value) && !yyjson_is_null(value)) fail(name + " must be a string");
        }
        return true;
    }

    [[nodiscard]] std::size_t size() const { return elements_.max; }

    [[nodiscard]] std::optional<std::string> text(const char* name) const {
        yyjson_val* const value = yyjson_obj_get(object_, name);
        if (!yyjson_is_str(value)) return std::nullopt;
        return std::string(yyjson_get_str(value), yyjson_get_len(value));
    }

    [[nodiscard]] std::string term(const char* name) const {
        const auto given = text(name);
        if (!given || !schema::view_term(*given))
            fail(std::string(name) + R"( must be an RDF term, such as <ann> or "text")");
        return schema::stored_term(*given);
    }

    [[nodiscard]] facts::Period period() const {
        facts::Period period{.from = time("valid_from").value_or(facts::kEarliest),
                             .to = time("valid_to").value_or(facts::kLatest),
                             .source = text("source")};
        if (period.from >= period.to) fail("valid_from must be before valid_to");
        if (period.source && period.source->size() > kSourceBytesMax)
            fail("source can have at most " + std::to_string(kSourceBytesMax) + " bytes");
        return period;
    }

    [[noreturn]] void fail(const std::string& problem) const {
        const std::string place =
            object_ == nullptr ? "" : " in element " + std::to_string(elements_.idx);
        raise(sqlstate::kInvalidParameterValue, "invalid " + what_ + place + ": " + problem);
    }

  private:
    [[nodiscard]] std::optional<facts::ValidTime> time(const char* name) const {
        const auto given = text(name);
        if (!given) return std::nullopt;
        duckdb::timestamp_t time;
        bool has_offset = false;
        duckdb::string_t zone(nullptr, 0);
        const bool is_valid = duckdb::Timestamp::TryConvertTimestampTZ(
                                  given->data(), given->size(), time, true, has_offset, zone) ==
                              duckdb::TimestampCastResult::SUCCESS;
        if (!is_valid || !has_offset || !zone.Empty())
            fail(std::string(name) + " must be a time with an offset, as in 2020-01-31T12:00:00Z");
        return time.value;
    }

    const std::string what_;
    const std::span<const std::string_view> members_;
    JsonReader reader_;
    duckdb_yyjson::yyjson_read_err error_{};
    const JsonDocument document_;
    duckdb_yyjson::yyjson_arr_iter elements_{};
    yyjson_val* object_ = nullptr;
};

/// RFC 3339, for the years that it covers.
std::string valid_time_text(facts::ValidTime time) {
    std::string text = duckdb::Timestamp::ToString(duckdb::timestamp_t(time));
    text[text.rfind(' ')] = 'T';
    return text + 'Z';
}

}  // namespace

std::vector<facts::Period> read_periods(const PeriodColumns& columns) {
    if (!columns.periods) return {facts::Period{.source = columns.source}};
    facts::Timeline timeline;
    for (FactObjects periods(*columns.periods, "periods of a fact", kPeriodMembers);
         periods.next();)
        timeline.assign(periods.period());
    return timeline.periods();
}

PeriodColumns period_columns(const std::vector<facts::Period>& periods) {
    if (periods.size() == 1 && periods[0].is_unbounded()) return {.source = periods[0].source};
    std::string json = "[";
    for (const facts::Period& period : periods) {
        json += json.size() == 1 ? "{" : ",{";
        const auto add = [&](std::string_view name, std::string_view text) {
            if (!json.ends_with('{')) json += ',';
            append_json_string(json, name);
            json += ':';
            append_json_string(json, text);
        };
        if (period.from != facts::kEarliest) add("valid_from", valid_time_text(period.from));
        if (period.to != facts::kLatest) add("valid_to", valid_time_text(period.to));
        if (period.source) add("source", *period.source);
        json += '}';
    }
    return {.periods = json + ']'};
}

FactChanges read_fact_changes(std::string_view json, std::size_t count_max) {
    FactObjects given(json, "changes of facts", kChangeMembers);
    if (given.size() > count_max)
        raise(sqlstate::kProgramLimitExceeded,
              "one call can have at most " + std::to_string(count_max) + " changes of facts",
              "Make several calls between BEGIN and COMMIT.");
    FactChanges changes;
    while (given.next()) {
        const auto* const kind = std::ranges::find(kChangeKinds, given.text("op").value_or(""));
        if (kind == kChangeKinds.end()) given.fail("op must be add, set or remove");
        changes[{given.term("subject"), given.term("predicate")}].push_back(
            {.kind = static_cast<facts::Change::Kind>(kind - kChangeKinds.begin()),
             .value = given.term("object"),
             .period = given.period()});
    }
    return changes;
}

}  // namespace dlog::duck
