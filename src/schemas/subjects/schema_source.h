/// The schema registry as the rest of the node sees it: `core.part<registry::Lookup>()`.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "node/part.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::serde {
class Codec;
}

namespace dlog::registry {

class Service;
struct KafkaAccess;

struct LookupError {
    /// False if the id is unknown or its schema is invalid. True if `_schemas` or `dlog-schemas` is
    /// unavailable.
    bool is_retriable = false;
    std::string message;
    /// The node has too many compiled schemas in use. The caller should free those that it caches.
    bool lacks_memory = false;
};
template <class T>
using LookupResult = std::expected<T, LookupError>;

/// A schema in the form that encodes and decodes records. Immutable, so any thread may use it.
struct CompiledSchema {
    std::int32_t id = 0;
    /// The bytes from which `codec` was loaded, for another process.
    std::string bytes;
    std::shared_ptr<const serde::Codec> codec;
    /// Serializers run rules when they write with this schema, for example to encrypt a field.
    /// The node does not, so it must not write with it.
    bool has_write_rules = false;
};
using CompiledSchemaPtr = std::shared_ptr<const CompiledSchema>;

struct SubjectVersion {
    std::int32_t version = 0;
    std::int32_t id = 0;
    /// A soft-deleted version. Existing records may still have its id.
    bool is_deleted = false;

    bool operator==(const SubjectVersion&) const = default;
};

/// One per core. The lookups check no privilege, and cost nothing while `_schemas` does not exist.
class Lookup final : public node::Part {
  public:
    /// Add the part to core 0 first. Only that core uses `access`.
    Lookup(node::Core& core, KafkaAccess access);
    ~Lookup() override;

    /// Returns null if the schema is not in the node's cache. Any thread may call it. It takes a
    /// lock, so keep the result for a whole batch.
    [[nodiscard]] CompiledSchemaPtr cached_schema(std::int32_t id) const;
    /// Compiles the schema if necessary. Finds every id whose registration was acknowledged before
    /// the call, on any node.
    [[nodiscard]] port::Task<LookupResult<CompiledSchemaPtr>> schema(std::int32_t id);

    /// Waits until the node's copy has every acknowledged change, which costs a request to the
    /// leader of `_schemas`.
    [[nodiscard]] port::Task<LookupResult<void>> catch_up();
    /// Also waits until each core has learned of those changes. See `SchemaLog::propagate`.
    [[nodiscard]] port::Task<LookupResult<void>> catch_up_all_cores();
    /// Returns the subject's versions in the node's copy, in ascending order. Any thread may call
    /// it.
    [[nodiscard]] std::vector<SubjectVersion> cached_versions(std::string_view subject) const;

    /// False while `_schemas` is absent or new, or while this core knows a fence
    /// (`SchemaLog::propagate`) that the copy has not passed. A restore can replace that topic at
    /// any time.
    [[nodiscard]] bool is_loaded() const;

    /// Increases when the node's copy changes. Any thread may call it.
    [[nodiscard]] std::uint64_t generation() const;
    /// Notified on this core after `generation` has increased.
    [[nodiscard]] port::Notifier& changed() { return changed_; }

    /// Belongs to core 0.
    [[nodiscard]] Service& service() const { return service_; }

    [[nodiscard]] port::Task<std::expected<void, std::string>> start() override;
    [[nodiscard]] port::Task<void> stop() override;
    void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) override;
    void measure(node::MetricSums& sums) const override;

  private:
    node::Core& core_;
    port::Notifier changed_;
    const std::unique_ptr<Service> owned_;  ///< Null except on core 0.
    Service& service_;
    bool is_started_ = false;
};

}  // namespace dlog::registry
