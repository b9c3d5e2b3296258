/// The schemas of the registry, which the feature `registry` provides to the core.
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

namespace dlog::subjects {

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
/// On a node without the feature, those that wait fail.
class SchemaSource : public node::Part {
  public:
    /// Returns null if the schema is not in the node's cache. Any thread may call it. It takes a
    /// lock, so keep the result for a whole batch.
    [[nodiscard]] virtual CompiledSchemaPtr cached_schema(std::int32_t /*id*/) const { return {}; }
    /// Compiles the schema if necessary. Finds every id whose registration was acknowledged before
    /// the call, on any node.
    [[nodiscard]] virtual port::Task<LookupResult<CompiledSchemaPtr>> schema(std::int32_t /*id*/) {
        co_return absent();
    }

    /// Waits until the node's copy has every acknowledged change, which costs a request to the
    /// leader of `_schemas`.
    [[nodiscard]] virtual port::Task<LookupResult<void>> catch_up() { co_return absent(); }
    /// Also waits until each core has learned of those changes.
    [[nodiscard]] virtual port::Task<LookupResult<void>> catch_up_all_cores() { return catch_up(); }
    /// Returns a subject's versions in the node's copy, in ascending order. Any thread may call it.
    [[nodiscard]] virtual std::vector<SubjectVersion> cached_versions(std::string_view) const {
        return {};
    }
    /// Deletes all subjects of a tenant.
    [[nodiscard]] virtual port::Task<LookupResult<void>> delete_subjects(std::string /*tenant*/) {
        co_return absent();
    }

    /// False while `_schemas` is absent or new, or while this core knows of a change that the copy
    /// lacks. A restore can replace that topic at any time.
    [[nodiscard]] virtual bool is_loaded() const { return false; }

    /// Increases when the node's copy changes. Any thread may call it.
    [[nodiscard]] virtual std::uint64_t generation() const { return 0; }
    /// Notified on this core after `generation` has increased.
    [[nodiscard]] port::Notifier& changed() { return changed_; }

  private:
    static std::unexpected<LookupError> absent() {
        return std::unexpected(LookupError{.message = "this build lacks the feature registry"});
    }

    port::Notifier changed_;
};

}  // namespace dlog::subjects
