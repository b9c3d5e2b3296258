#include "streaming/live_shape.h"

#include <algorithm>
#include <set>

#include "base/ascii.h"
#include "base/quotes.h"
#include "base/sql_words.h"
#include "ddl/dependents.h"
#include "ddl/recorded_columns.h"
#include "serde/cdc/table_format.h"
#include "statements/parser/fragments.h"
#include "translate/dependencies.h"

namespace dlog::duck {
namespace {

/// Returns the column's definition, with members in place of names.
std::string describe_column(const contract::Topic& topic, const contract::Field& field) {
    std::string expression = field.generation;
    std::string inputs;
    for (const contract::Field& input : topic.fields) {
        if (!field.is_generated()) break;
        const auto tokens = column_tokens(field.generation, topic.name, input.name);
        expression =
            parser::with_tokens_replaced(expression, tokens, sql_identifier(input.member()));
        if (!tokens.empty()) inputs += ' ' + input.type + input.domain;
    }
    return '\t' + field.member() + ' ' + field.type + field.domain + ' ' + expression + inputs +
           (field.is_key ? " key" : "");
}

}  // namespace

std::int64_t plan_shape(const LivePlan& plan, std::vector<contract::TopicPtr> topics,
                        const std::string& sql) {
    // A mirrored view may be ahead of its mirrored inputs, so it is recomputed. A windowed view
    // keeps its progress instead, because recomputation would lose the windows whose records have
    // been deleted.
    const LivePlan& first = plan.first_stage();
    const bool follows_copies = first.window && first.way != LivePlan::Strategy::kWhole;
    const auto id_of = [&](const contract::TopicPtr& topic) {
        return follows_copies ? topic->first_id() : topic->id;
    };
    std::ranges::sort(topics, {}, id_of);
    auto objects = plan.dependencies.value_or(std::vector<schema::Dependency>());
    bool is_recorded = plan.dependencies.has_value();
    for (const contract::TopicPtr& topic : topics) {
        if (topic->view.empty()) continue;
        const auto* const recorded = ddl::recorded_dependencies(*topic);
        is_recorded &= recorded != nullptr;
        if (recorded != nullptr) objects.append_range(*recorded);
    }
    const std::set<std::string> words = identifiers_in(sql);
    std::string described = live::query_text(plan.definition) + (plan.state ? "\nstate" : "");
    for (const contract::TopicPtr& topic : topics) {
        described += '\n' + id_of(topic) + '\t' + topic->secrecy + '\t' + topic->view +
                     topic->subjects.digest + (topic->has_row_ids() ? "\trow ids" : "");
        if (topic->cdc)
            described += topic->cdc->key_format + (topic->cdc->has_events ? "\tevents" : "");
        std::set<std::string> used;
        for (const schema::Dependency& object : objects) {
            if (object.topic != topic->name) continue;
            described += '\t' + object.written;
            for (const auto& [written, member] : object.columns)
                described += ' ' + written + '=' + *used.insert(member).first;
        }
        for (const contract::Field& field : topic->fields) {
            const bool is_named = !is_recorded && words.contains(lower_ascii(field.name));
            // For a windowed view, changes to unused columns must not trigger a rebuild.
            if (!first.clock || field.is_key || is_named || used.contains(field.member()) ||
                words.contains(lower_ascii(field.member())))
                described += describe_column(*topic, field) + (is_named ? ' ' + field.name : "");
        }
    }
    return 1 + std::stoll(ddl::query_digest(described).substr(0, 15), nullptr, 16);
}

std::string view_hash_of(const contract::Topic& topic) {
    return topic.view.empty() ? "" : ddl::query_digest(topic.view).substr(0, 32);
}

}  // namespace dlog::duck
