#include "kafka/share/share_settings.h"

#include "metadata/group_config.h"
#include "node/broker_config.h"
#include "node/metadata_snapshot.h"

namespace dlog::kafka {

ShareSettings share_settings_of(const node::MetadataSnapshot& view, std::string_view group_id) {
    const metadata::ConfigMap& own = view.state().group_configs(group_id);
    const auto text = [&](std::string_view name) {
        return metadata::group_config_value(own, view.broker_effective(), node::broker_settings(),
                                            name);
    };
    // The controller has validated the values.
    const auto number = [&](std::string_view name) {
        return metadata::parse_integer(text(name)).value_or(1);
    };
    const auto is_on = [&](std::string_view name) {
        return metadata::parse_boolean(text(name)).value_or(false);
    };
    const bool is_committed = text(metadata::kShareIsolationLevel).contains("read_committed");
    return {.limits = {.lock_duration = milliseconds(number(metadata::kShareLockDuration)),
                       .delivery_count_max =
                           static_cast<std::int16_t>(number(metadata::kShareDeliveryLimit)),
                       .locks_max = static_cast<std::int32_t>(number(metadata::kShareLocksMax)),
                       .allows_renewal = is_on(metadata::kShareRenewals)},
            .isolation = is_committed ? partition::Isolation::kCommitted
                                      : partition::Isolation::kUncommitted,
            .starts_earliest = text(metadata::kShareOffsetReset) == "earliest",
            .start_age = metadata::reset_duration_of(text(metadata::kShareOffsetReset)),
            .dead_letter_topic = std::string(text(metadata::kDeadLetterTopic)),
            .copies_dead_letters = is_on(metadata::kDeadLetterCopies)};
}

}  // namespace dlog::kafka
