#include "streaming/live_replace.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/sql_words.h"
#include "base/sqlstate.h"
#include "ddl/dependents.h"
#include "ddl/errors.h"
#include "ddl/views.h"
#include "duck/errors.h"
#include "schema/dependencies.h"
#include "schema/live.h"
#include "streaming/live_state.h"
#include "streaming/materialized_view.h"

namespace dlog::duck {
namespace {

[[noreturn]] void reject_replacement(const contract::Topic& topic, const std::string& reason) {
    raise(sqlstate::kInvalidTableDefinition,
          "cannot replace " + ddl::quoted(topic.name) + ": " + reason,
          topic.is_materialized()
              ? "Create a view with another name, or drop this one first."
              : "Drop it and create it again. It then starts from the oldest records, which a "
                "condition on _offset or _timestamp can exclude.");
}

/// The query may have become invalid, which is a common reason to replace it.
std::optional<LivePlan> try_plan(LiveSession& session, const live::Definition& definition,
                                 const contract::Topic& topic) {
    try {
        return plan_live(session, definition, {}, ddl::recorded_dependencies(topic));
    } catch (const std::exception&) {
        session.check_interrupt();
        return std::nullopt;
    }
}

/// Describes what the progress of a continuous query refers to: its logs, and the time indexes of
/// an interval join, which are stored by position.
std::vector<std::string> describe_streams(const LivePlan& plan) {
    std::vector<std::string> streams;
    for (std::size_t i = 0; i < plan.sources.size(); ++i) {
        const LiveSource& source = plan.sources[i];
        if (!source.is_log()) continue;
        streams.push_back(source.topic->name);
        if (source.time) streams.back() += ' ' + std::to_string(i) + ' ' + source.time->ToString();
    }
    return streams;
}

void check_new_continuous(ddl::Database& database, const contract::Topic& topic,
                          const std::optional<LivePlan>& old, const LivePlan& plan) {
    std::vector<std::string> streams;
    if (old) {
        streams = describe_streams(*old);
    } else {
        for (const schema::LiveInput& input : topic.live.inputs)
            if (const auto found = value_or_raise(database.find(input.topic));
                found != nullptr && !found->is_keyed())
                streams.push_back(found->name);
    }
    if (streams != describe_streams(plan))
        reject_replacement(topic,
                           "its progress is valid only for the same streams, joined in the same "
                           "order and by the same times");
}

void check_new_view(const contract::Topic& topic, bool had_windows, const LivePlan& plan) {
    if (had_windows || plan.has_windows)
        reject_replacement(topic,
                           "windows outlive their records, so they cannot be computed with "
                           "another query, and only the options can change");
    const std::vector<contract::Field> fields = fields_of(plan);
    for (std::size_t i = 0; i < topic.fields.size(); ++i) {
        const contract::Field& was = topic.fields[i];
        if (i == fields.size() || fields[i].name != was.name || fields[i].type != was.type)
            reject_replacement(topic, "column " + std::to_string(i + 1) + " must remain " +
                                          ddl::quoted(was.name) + " of type " + was.type +
                                          ", and new columns must come last");
    }
}

}  // namespace

std::map<std::string, std::string> live_settings(const LivePlan& plan) {
    const std::string text = live::definition_text(plan.definition);
    return {{std::string(schema::kLiveQuerySetting), text},
            {std::string(schema::kLiveInputsSetting), schema::inputs_text(plan.named)},
            {std::string(schema::kDependenciesSetting),
             schema::dependencies_setting(text, plan.dependencies.value())}};
}

void replace_live_query(ddl::Database& database, LiveSession& session,
                        const contract::TopicPtr& existing, const LivePlan& plan) {
    if (!existing->live.is_own)
        raise(sqlstate::kInsufficientPrivilege, "must be owner of " + ddl::quoted(existing->name));
    if (existing->live.is_copy)
        reject("cannot replace " + ddl::quoted(existing->name) + " while it is a copy",
               "Replace the original, or fail over first.");
    const live::Definition was = value_or_raise(live::read_definition(existing->live.query));
    if (was.options.is_changefeed || plan.definition.options.is_changefeed)
        reject_replacement(*existing, "a changefeed has no other form");
    if (was.target != plan.definition.target)
        reject_replacement(*existing, "its target must remain " + ddl::quoted(was.target));
    if (std::set(was.options.key.begin(), was.options.key.end()) !=
        std::set(plan.definition.options.key.begin(), plan.definition.options.key.end()))
        reject_replacement(*existing, "its key cannot change");
    contract::TopicChange change{.settings = live_settings(plan)};
    change.settings.emplace(schema::kLiveErrorSetting, "");
    const auto* const recorded = ddl::recorded_dependencies(*existing);
    if (query_text(was) != query_text(plan.definition) ||
        !std::ranges::is_permutation(plan.named, existing->live.inputs) ||
        (recorded != nullptr && *recorded != plan.dependencies)) {
        const std::optional<LivePlan> old = try_plan(session, was, *existing);
        if (plan.is_continuous()) {
            check_new_continuous(database, *existing, old, plan);
        } else {
            const auto has = [&](const char* word) { return mentions(was.query, word); };
            const bool names_window = has("tumble") || has("hop") || has("session");
            check_new_view(*existing, old ? old->has_windows : names_window, plan);
            if (fields_of(plan) != existing->fields) change.fields = fields_of(plan);
            value_or_raise(ddl::drop_view_state(database, *existing));
            value_or_raise(create_view_state(database, plan));
        }
    }
    value_or_raise(database.alter(existing, std::move(change)));
}

}  // namespace dlog::duck
