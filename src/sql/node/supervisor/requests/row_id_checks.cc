#include "supervisor/requests/row_id_checks.h"

#include "access/tenant.h"
#include "base/ascii.h"
#include "base/sql_words.h"
#include "base/sqlstate.h"
#include "schema/columns.h"
#include "schema/live.h"

namespace dlog::supervisor {
namespace {

bool declares_key(std::string_view schema_text) {
    const auto columns = schema::parse_columns(schema_text);
    return columns && schema::has_key(*columns);
}

/// Whether the query closes windows, or reads the parts of a record that a row store lacks.
bool relies_on_records(std::string_view query) {
    const std::set<std::string> names = identifiers_in(query, true);
    return names.contains("_key") || names.contains("_value") || names.contains("_headers") ||
           has_keywords(query, {"emit", "final"}) ||
           has_keywords(query, {"emit", "changes", "within"});
}

/// A materialized view can compute its rows again, but a continuous query cannot. A new PRIMARY KEY
/// also writes all rows again, which gives them new timestamps.
bool cannot_follow(const node::TopicView& view, const std::string& topic, bool adds_key) {
    const std::string_view text = view.descriptor().live.query;
    const std::string target = schema::live_target_of(text);
    if (adds_key && equal_ignoring_case(target, topic)) return true;
    if (!schema::has_input(view.descriptor().live.inputs, topic)) return false;
    return !target.empty() || relies_on_records(schema::split_live_query(text).query) ||
           (adds_key && lower_ascii(text).contains("timestamp"));
}

}  // namespace

bool only_gives_row_ids(const node::TopicView& topic, std::string_view setting,
                        std::string_view value) {
    return topic.uses_row_ids() && setting == "model" && value == "table";
}

contract::Result<void> check_live_queries(const node::Core& core, const node::TopicView& topic,
                                          std::span<const client::SettingChange> changes) {
    bool adds_key = false;
    bool adds_row_ids = false;
    for (const auto& [name, value] : changes) {
        adds_key |= name == schema::kSetting && declares_key(value.value_or(""));
        adds_row_ids |= name == "model" && value == "table" && !topic.descriptor().is_keyed();
    }
    if ((!adds_key && !adds_row_ids) || topic.descriptor().has_primary_key()) return {};
    const std::string& name = topic.topic->name;
    for (const auto& [id, view] : core.view->topics()) {
        // Outside the existing tenants, a query with such a name may really read the topic.
        const bool is_foreign =
            !view->tenant.empty() && !access::may_depend_on(view->topic->name, name);
        if (view->is_hidden() || is_foreign || !cannot_follow(*view, name, adds_key)) continue;
        return contract::fail(
            sqlstate::kObjectInUse,
            (adds_key ? "cannot add a PRIMARY KEY to \"" : "cannot change rows of \"") + name +
                "\": a live query relies on the order, times, keys or headers of its records",
            "Drop that continuous query or materialized view first. `dlog view list` shows them.");
    }
    return {};
}

}  // namespace dlog::supervisor
