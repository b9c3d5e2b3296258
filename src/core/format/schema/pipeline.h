/// The definition of a pipeline: a WebAssembly function or a trigger. It is stored in the settings
/// of the topic `NAME.function` or `NAME.trigger`, whose records hold the module, the progress and
/// the log. See docs/formats/pipelines.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace dlog::schema {

/// The definition, in the format of `pipeline_text`.
inline constexpr std::string_view kPipelineSetting = "pipeline.definition";
/// The user whose privileges the pipeline runs with, in the format of `access::caller_text`.
inline constexpr std::string_view kPipelineOwnerSetting = "pipeline.owner";
/// The pipeline runs only while this is the id of its own topic. Any copy of the topic has another
/// id, so it starts paused, whichever tool has copied the settings.
inline constexpr std::string_view kPipelineEnabledSetting = "pipeline.enabled";

inline constexpr std::string_view kFunctionEnding = ".function";
inline constexpr std::string_view kTriggerEnding = ".trigger";

[[nodiscard]] inline std::string function_topic_of(std::string_view function) {
    return std::string(function) + std::string(kFunctionEnding);
}

/// A definition in a topic with any other name is never run.
[[nodiscard]] inline bool is_pipeline_name(std::string_view topic) {
    return topic.ends_with(kFunctionEnding) || topic.ends_with(kTriggerEnding);
}

/// A pipeline's transactional id is this prefix and its topic's id in hexadecimal.
inline constexpr std::string_view kPipelineIdPrefix = "dlog-pipeline-";

inline constexpr std::size_t kModuleBytesMax = 32 << 20;
inline constexpr std::size_t kModuleChunkBytes = 512 << 10;

/// Identifies a WebAssembly module by its content.
struct ModuleId {
    std::string sha256;  ///< 64 lowercase hexadecimal digits. Empty if there is no module.
    std::size_t bytes = 0;

    [[nodiscard]] std::size_t chunk_count() const {
        return (bytes + kModuleChunkBytes - 1) / kModuleChunkBytes;
    }
    /// The record key of a chunk: `module/SHA256/INDEX`.
    [[nodiscard]] std::string chunk_key(std::size_t index) const;
    bool operator==(const ModuleId&) const = default;
};

struct Pipeline {
    /// The topic that is read. Empty for a function that only triggers or SQL call.
    std::string input = {};
    /// Whether the first run reads the input's existing records too.
    bool starts_at_earliest = false;
    /// A CEL expression that selects the input records. Empty selects all.
    std::string rule = {};
    /// The topics that are written. The first is a function's default output.
    std::vector<std::string> outputs = {};
    /// A function's code, and its environment variables.
    ModuleId module = {};
    std::vector<std::pair<std::string, std::string>> environment = {};
    /// The signature of a scalar SQL function: `(bigint, text) RETURNS text`.
    std::string signature = {};
    /// A trigger's target, unless that is `outputs`: the name of a function, or a URL.
    std::string function = {};
    std::string webhook = {};

    [[nodiscard]] bool is_function() const { return !module.sha256.empty(); }
    bool operator==(const Pipeline&) const = default;
};

/// Returns one `name=value` line per field. A line break within a value is followed by a tab.
[[nodiscard]] std::string pipeline_text(const Pipeline& pipeline);
/// Also rejects combinations of fields that describe neither a function nor a trigger.
[[nodiscard]] std::expected<Pipeline, std::string> parse_pipeline(std::string_view text);

/// Reassembles a module from the committed records of its topic.
class ModuleAssembler {
  public:
    explicit ModuleAssembler(ModuleId id) : id_(std::move(id)) {}

    /// Call it for each record in offset order. It ignores the records of anything else.
    void add(std::string_view key, std::optional<std::string_view> value);
    /// Returns nullopt if a chunk is missing. The caller must compare the SHA-256.
    [[nodiscard]] std::optional<std::string> assemble() const;

  private:
    ModuleId id_;
    std::map<std::size_t, std::string> chunks_;
};

}  // namespace dlog::schema
