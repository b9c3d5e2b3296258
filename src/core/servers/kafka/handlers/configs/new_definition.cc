#include "kafka/handlers/configs/new_definition.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/lookup.h"
#include "kafka/authorization.h"
#include "metadata/copy_origin.h"
#include "metadata/mirror_source.h"
#include "metadata/topic_name.h"
#include "metadata/topic_spec.h"
#include "node/core.h"
#include "schema/value_type.h"
#include "snapshots/definitions/sql_alterations.h"

namespace dlog::kafka {

namespace {

/// This function is recursive, and `value_types_of` limits the depth.
bool is_opaque(const schema::ValueType& type) {
    return type.kind == schema::ValueType::Kind::kOpaque ||
           std::ranges::any_of(type.parts, is_opaque);
}

bool has_sql(const schema::Descriptor& topic) {
    const auto has_clause = [](const schema::Column& column) {
        return !column.default_value.empty() || !column.domain.empty();
    };
    return !topic.constraints.empty() || !topic.indexes.empty() || !topic.view.empty() ||
           std::ranges::any_of(topic.schema.columns, has_clause) ||
           std::ranges::any_of(schema::value_types_of(topic.schema.columns), is_opaque);
}

}  // namespace

port::Task<metadata::Rejection> check_new_definition(const Request* request,
                                                     const metadata::NewTopic* topic) {
    const auto& check = request->core->part<definitions::SqlAlterations>().check_new;
    if (!check || !metadata::check_topic_name(topic->name) ||
        request->core->view->find(topic->name) != nullptr)
        co_return {};
    metadata::TopicDraft draft;
    for (const auto& [name, value] : topic->configs)
        if (!value || !draft.set(name, *value)) co_return {};
    const bool is_copy = !metadata::mirror_source_of(draft.configs).empty() ||
                         (!value_or_empty(draft.configs, metadata::kMirrorWriterSetting).empty() &&
                          author_of(*request).is_operator());
    const schema::Descriptor& table = draft.descriptor;
    if (is_copy || table.external || table.is_live() || !has_sql(table)) co_return {};
    // The other settings could depend on the topic's partitions and replicas.
    metadata::ConfigMap settings;
    for (const char* const name :
         {"schema", "constraints", "indexes", "view", "kind", "model", "cleanup.policy"}) {
        if (auto value = metadata::TopicSpec(draft).find(name)) settings[name] = *std::move(value);
    }
    metadata::Rejection fault = co_await check(*request->caller, topic->name, std::move(settings));
    // Clients rely on the controller's error if another one has created the topic meanwhile.
    co_return request->core->view->find(topic->name) == nullptr ? fault : metadata::Rejection{};
}

}  // namespace dlog::kafka
