#include "supervisor/requests/row_id_checks.h"

#include <algorithm>

#include "access/tenant.h"
#include "base/ascii.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "client/admin/groups.h"
#include "metadata/topic_config.h"
#include "schema/columns.h"
#include "schema/live.h"
#include "schema/pipeline.h"
#include "schema/sql_parts.h"
#include "supervisor/topic_settings.h"

namespace dlog::supervisor {
namespace {

contract::Result<void> used_as_log(const std::string& topic, const std::string& user) {
    return contract::fail(
        sqlstate::kObjectInUse,
        "cannot change rows of \"" + topic + "\", which has no PRIMARY KEY: " + user +
            " uses it as an append-only topic",
        "Remove that, or add a PRIMARY KEY. Either way, all rows are written to the topic again, "
        "and it becomes compacted.");
}

bool live_query_uses(const node::TopicView& view, const std::string& topic) {
    SqlReader query(schema::split_live_query(setting_of(view, schema::kLiveQuerySetting)).query);
    return schema::has_input(setting_of(view, schema::kLiveInputsSetting), topic) ||
           (query.take({"into"}) &&
            equal_ignoring_case(schema::take_relation(query).value_or(""), topic));
}

bool pipeline_uses(const node::TopicView& view, const std::string& topic) {
    const std::string_view text = setting_of(view, schema::kPipelineSetting);
    if (text.empty()) return false;
    const auto pipeline = schema::parse_pipeline(text);
    return pipeline && (pipeline->input == topic || std::ranges::count(pipeline->outputs, topic));
}

port::Task<client::Result<bool>> group_reads(client::Cluster* cluster, client::GroupSummary group,
                                             std::string topic, Instant deadline) {
    DLOG_CO_TRY_ASSIGN(const auto offsets,
                       co_await client::committed_offsets(*cluster, group.id, deadline));
    if (std::ranges::count(offsets, topic, &client::CommittedOffset::topic) > 0) co_return true;
    if (group.state == "Empty") co_return false;
    // A new member has no offsets yet.
    DLOG_CO_TRY_ASSIGN(const auto described,
                       co_await client::describe_group(*cluster, group.id, deadline));
    co_return std::ranges::any_of(described.members, [&](const client::MemberDescription& member) {
        return member.assigned.contains(topic);
    });
}

}  // namespace

bool adds_row_ids(const node::Core& core, const std::string& topic,
                  std::span<const client::SettingChange> changes) {
    const node::TopicView* const view = core.view->find(std::string_view(topic));
    if (view == nullptr || metadata::model_of(view->topic->configs) != "log") return false;
    bool becomes_table = false;
    for (const auto& [name, value] : changes) {
        becomes_table = becomes_table || (name == "model" && value == "table");
        if (name != schema::kSetting || !value) continue;
        const auto columns = schema::parse_columns(*value);
        if (columns && schema::has_key(*columns)) return false;
    }
    return becomes_table;
}

port::Task<contract::Result<void>> check_unused_as_log(InternalClient* client, std::string topic) {
    // Outside the existing tenants, a consumer with such a name may really read the topic.
    const auto is_foreign = [&](std::string_view name) {
        return !access::may_depend_on(name, topic) &&
               client->core().view->state().tenants().contains(access::tenant_of(name));
    };
    for (const auto& [id, view] : client->core().view->topics()) {
        if (view->is_hidden() || is_foreign(view->topic->name)) continue;
        if (live_query_uses(*view, topic))
            co_return used_as_log(topic, "a materialized view or continuous query");
        if (pipeline_uses(*view, topic)) co_return used_as_log(topic, "a function or trigger");
    }
    const port::Gate::Hold hold = client->users().enter();
    const EndAtInterrupt watch(*client);
    const Instant deadline = client->cluster().default_deadline();
    const auto groups = co_await client::list_groups(client->cluster(), {}, deadline);
    if (!groups) co_return std::unexpected(client->error_of(groups.error()));
    for (const client::GroupSummary& group : *groups) {
        // The group that shows a view's lag may outlive the view.
        if (group.id.starts_with(schema::lag_group_of("")) || is_foreign(group.id)) continue;
        const auto reads = co_await group_reads(&client->cluster(), group, topic, deadline);
        if (!reads && reads.error().code != protocol::ErrorCode::kGroupIdNotFound)
            co_return std::unexpected(client->error_of(reads.error()));
        if (reads.value_or(false)) co_return used_as_log(topic, "a consumer group");
    }
    co_return {};
}

}  // namespace dlog::supervisor
