/// The schema registry as the rest of the node sees it.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "node/subjects/schema_source.h"
#include "port/task.h"

namespace dlog::registry {

using subjects::CompiledSchema;
using subjects::CompiledSchemaPtr;
using subjects::LookupError;
using subjects::LookupResult;
using subjects::SubjectVersion;

class Service;
struct KafkaAccess;

class Lookup final : public subjects::SchemaSource {
  public:
    /// Add the part to core 0 first. Only that core uses `access`.
    Lookup(node::Core& core, KafkaAccess access);
    ~Lookup() override;

    [[nodiscard]] CompiledSchemaPtr cached_schema(std::int32_t id) const override;
    [[nodiscard]] port::Task<LookupResult<CompiledSchemaPtr>> schema(std::int32_t id) override;
    [[nodiscard]] port::Task<LookupResult<void>> catch_up() override;
    /// See `SchemaLog::propagate`.
    [[nodiscard]] port::Task<LookupResult<void>> catch_up_all_cores() override;
    [[nodiscard]] std::vector<SubjectVersion> cached_versions(
        std::string_view subject) const override;
    [[nodiscard]] port::Task<LookupResult<void>> delete_subjects(std::string tenant) override;
    [[nodiscard]] bool is_loaded() const override;
    [[nodiscard]] std::uint64_t generation() const override;

    /// Belongs to core 0.
    [[nodiscard]] Service& service() const { return service_; }

    [[nodiscard]] port::Task<std::expected<void, std::string>> start() override;
    [[nodiscard]] port::Task<void> stop() override;
    void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) override;
    void measure(node::MetricSums& sums) const override;

  private:
    node::Core& core_;
    const std::unique_ptr<Service> owned_;  ///< Null except on core 0.
    Service& service_;
    bool is_started_ = false;
};

}  // namespace dlog::registry
