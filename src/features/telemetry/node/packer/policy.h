/// Decides whether `dlog_metrics` may be packed, and which settings its pack topic needs.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "client/admin/admin.h"
#include "node/metadata_snapshot.h"

namespace dlog::packer {

/// Returns nothing if packing is off. A mirror, or a topic that is being restored, is never packed.
[[nodiscard]] std::optional<Duration> pack_age_of(const node::TopicView& topic);
/// Returns the id by which packs name the topic. Its mirrors and restored copies have the same.
[[nodiscard]] std::string source_id_of(const node::TopicView& topic);
/// Returns the setting `metrics.pack.source` of either topic, or an empty string.
[[nodiscard]] std::string packed_id_of(const node::TopicView& topic);

/// Returns the settings that the pack topic lacks. If `packs` is null, that is all of them.
[[nodiscard]] std::vector<client::SettingChange> missing_settings(const node::TopicView& topic,
                                                                  const node::TopicView* packs);
/// Returns why the topic's records must not be replaced by packs, or an empty string.
[[nodiscard]] std::string obstacle_of(const node::MetadataSnapshot& view,
                                      const node::TopicView& topic, const node::TopicView* packs);

}  // namespace dlog::packer
