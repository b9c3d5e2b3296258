#include "supervisor/column_policy.h"

#include <string_view>

#include "base/trim.h"
#include "metadata/column_settings.h"
#include "metadata/topic_config.h"
#include "schema/indexes.h"
#include "supervisor/topic_settings.h"

namespace dlog::supervisor {

contract::ColumnPolicy column_policy_of(const node::TopicView& view) {
    const std::string_view setting = trim(setting_of(view, metadata::kColumnsSetting));
    // A table's column files hold its current rows, and are replaced when the rows change.
    const bool may_have = !view.config.encrypts_values && !view.is_internal &&
                          (view.descriptor().is_keyed() || !view.config.cleanup_compact);
    if (!may_have || setting == "never") return contract::ColumnPolicy::kNever;
    return setting == "always" ? contract::ColumnPolicy::kAlways : contract::ColumnPolicy::kAuto;
}

bool always_has_columns(const node::TopicView& view) {
    // A tenant's own engines build its files, while they run.
    if (!view.tenant.empty()) return false;
    const contract::ColumnPolicy policy = column_policy_of(view);
    if (policy != contract::ColumnPolicy::kAuto) return policy == contract::ColumnPolicy::kAlways;
    return !view.descriptor().is_keyed() &&
           (!view.descriptor().indexes.empty() || !view.descriptor().clustering.empty());
}

bool is_iceberg_table(const node::TopicView& view) {
    return column_policy_of(view) == contract::ColumnPolicy::kAlways && view.tenant.empty() &&
           view.descriptor().view.empty();
}

bool is_remote_iceberg_table(const node::TopicView& view) {
    const storage::TierConfig& tier = view.log_config.tier;
    // A topic that follows another cluster's objects may have no privilege to write to the store.
    return tier.is_enabled && !(view.config.is_copy && tier.has_source) && is_iceberg_table(view);
}

}  // namespace dlog::supervisor
