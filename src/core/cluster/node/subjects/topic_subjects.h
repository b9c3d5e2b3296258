/// The registry's schemas by topic: `core.part<subjects::TopicSubjects>()`.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/metadata_snapshot.h"
#include "node/part.h"
#include "node/subjects/schema_source.h"
#include "port/task.h"
#include "serde/decoding/topic_schemas.h"

namespace dlog::subjects {

enum class Freshness : std::uint8_t {
    /// The node's copy of the registry. It has every acknowledged change of a topic whose
    /// current definition the node knows. Waits only for its first load, and after a fence.
    kLocal,
    /// Includes every acknowledged change, which costs a request to the leader of `_schemas`.
    kCurrent,
};

/// Returns the name from which the topic's subjects are derived. It is empty for a topic that
/// cannot have any, because DLog defines its records: an internal topic, a view, a graph and so on.
[[nodiscard]] std::string_view subject_stem(const node::TopicView& topic);

/// One per core. Each `topic` parameter is the result of `subject_stem`.
class TopicSubjects final : public node::Part {
  public:
    explicit TopicSubjects(node::Core& core) : core_(core) {}

    /// False until the first schema is registered in the cluster.
    [[nodiscard]] bool has_registry() const;
    /// Increases with each change of this core's metadata or of the node's copy of the registry. It
    /// is 0 until the metadata is loaded. With a tenant, it ignores the metadata of other tenants.
    [[nodiscard]] std::int64_t definitions_version(std::string_view tenant = {}) const;
    /// Brings the node's copy up to date.
    [[nodiscard]] port::Task<LookupResult<void>> catch_up(Freshness freshness);
    /// True if `catch_up` would return at once with `Freshness::kLocal`.
    [[nodiscard]] bool is_loaded() const;

    // These read the node's copy, so `catch_up` must have succeeded before.

    [[nodiscard]] bool has_subjects(std::string_view topic) const;
    /// Returns a subject of `topic` that has a version which the same subject of `other` lacks.
    [[nodiscard]] std::optional<std::string> find_uncovered(std::string_view topic,
                                                            std::string_view other) const;

    /// Returns nothing if `find` would have to wait with `Freshness::kLocal`.
    [[nodiscard]] std::optional<decoding::TopicSchemasPtr> cached(std::string_view topic);
    /// The result is null if the topic has no subject. The error message is complete.
    [[nodiscard]] port::Task<LookupResult<decoding::TopicSchemasPtr>> find(std::string topic,
                                                                           Freshness freshness);

  private:
    [[nodiscard]] std::uint64_t generation() const;
    /// Returns the distinct ids of the subject's versions, with that of the latest one last.
    [[nodiscard]] std::vector<std::int32_t> ids_of(const std::string& subject) const;
    /// If the node lacks memory, this empties the caches of all cores and tries once more.
    port::Task<LookupResult<CompiledSchemaPtr>> load(std::int32_t id);
    void forget_all();
    decoding::TopicSchemasPtr keep(std::string_view topic, decoding::TopicSchemas schemas,
                                   std::uint64_t generation);

    node::Core& core_;
    /// The results of one generation, by topic.
    std::map<std::string, decoding::TopicSchemasPtr, std::less<>> known_;
    std::uint64_t known_generation_ = 0;
    std::size_t known_bytes_ = 0;
};

}  // namespace dlog::subjects
