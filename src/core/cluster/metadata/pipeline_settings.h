/// Guards the settings of functions and triggers (schema/pipeline.h), so that a definition runs
/// only with the privileges of the user who wrote it.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "access/principal.h"
#include "metadata/authors.h"
#include "metadata/topic_spec.h"

namespace dlog::metadata {

/// False if the topic is not a pipeline. The node's owner has the anonymous principal, but an
/// anonymous client does not own its pipelines.
[[nodiscard]] bool owns_pipeline(const schema::Descriptor& topic, const access::Principal& user);

/// Checks that the pipeline settings are valid, and agree with the topic's other settings.
[[nodiscard]] std::expected<void, std::string> check_pipeline_settings(TopicSpec topic);

/// Authorizes a change of an existing topic, and sets `pipeline.owner` in `next`. An owner who
/// changes or resumes the pipeline is recorded again, so that groups which the owner has left do
/// not apply to the new definition. A super user acts on the owner's behalf.
[[nodiscard]] std::expected<void, std::string> record_pipeline_owner(const Author& author,
                                                                     TopicSpec present,
                                                                     TopicDraft& next);

}  // namespace dlog::metadata
