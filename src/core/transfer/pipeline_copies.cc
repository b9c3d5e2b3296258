#include "transfer/pipeline_copies.h"

#include <algorithm>

#include "schema/pipeline.h"
#include "transfer/describe_configs.h"

namespace dlog::transfer {

std::vector<std::string> unaligned_pipelines(const std::vector<TopicDefinition>& copies,
                                             const CopySnapshots& snapshots) {
    std::map<std::string, schema::Pipeline> pipelines;
    for (const TopicDefinition& copy : copies) {
        if (auto parsed = schema::parse_pipeline(value_in(copy.settings, schema::kPipelineSetting)))
            pipelines.emplace(copy.name, *std::move(parsed));
    }
    std::vector<std::string> names;
    for (const auto& [name, pipeline] : pipelines) {
        // A function that only others call has no progress.
        if (pipeline.input.empty()) continue;
        const auto own = snapshots.find(name);
        const auto is_aligned = [&](const std::string& topic) {
            const auto found = snapshots.find(topic);
            return own != snapshots.end() && found != snapshots.end() &&
                   found->second == own->second;
        };
        const auto writer = pipelines.find(
            pipeline.function.empty() ? name : schema::function_topic_of(pipeline.function));
        if (writer == pipelines.end() || !is_aligned(pipeline.input) ||
            !std::ranges::all_of(writer->second.outputs, is_aligned))
            names.push_back(name);
    }
    return names;
}

std::string unaligned_note(const std::string& pipeline) {
    return pipeline +
           " is not at one snapshot with its input and outputs, so it may repeat or skip records, "
           "and resuming it needs --force";
}

}  // namespace dlog::transfer
