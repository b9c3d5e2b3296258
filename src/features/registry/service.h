/// The schema registry of one node.
#pragma once

#include <cstdint>
#include <string>

#include "access/principal.h"
#include "port/sync.h"
#include "port/task.h"
#include "registry/codec_cache.h"
#include "registry/compiler.h"
#include "registry/confluent/decide.h"
#include "registry/lookup.h"
#include "registry/schema_log.h"

namespace dlog::registry {

/// Belongs to core 0, except for `cached_schema`.
class Service {
  public:
    Service(node::Core& core, KafkaAccess access);

    /// Returns once the decision's records are committed.
    [[nodiscard]] port::Task<confluent::Result<confluent::Decision>> handle(
        confluent::Request request, access::Caller caller);

    // See `Lookup`.
    [[nodiscard]] CompiledSchemaPtr cached_schema(std::int32_t id);
    /// The result is null if the node has no memory for the schema.
    [[nodiscard]] port::Task<confluent::Result<CompiledSchemaPtr>> schema(std::int32_t id);

    [[nodiscard]] SchemaLog& log() { return log_; }
    [[nodiscard]] Compiler& compiler() { return compiler_; }
    [[nodiscard]] Instant deadline() const;
    [[nodiscard]] port::Task<void> stop();
    void measure(node::MetricSums& sums) const;

  private:
    /// A request's analyses, and whether it has a turn of `large_requests_`.
    struct Analyzed {
        confluent::Analyses analyses;
        std::size_t size_bytes = 0;
        bool is_large = false;
    };

    port::Task<confluent::Result<confluent::Decision>> decide_and_write(confluent::Request request,
                                                                        access::Caller caller,
                                                                        Analyzed* analyzed);
    port::Task<confluent::Result<void>> analyze_missing(Analyzed* analyzed, std::string user,
                                                        Instant end);
    port::Task<confluent::Result<CompiledSchemaPtr>> load(std::int32_t id, std::string owner);

    node::Core& core_;
    SchemaLog log_;
    Compiler compiler_;
    /// By the schema's owner, so that concurrent lookups share one codec, and one tenant's lookups
    /// do not delay another's.
    UserTurns loads_;
    /// The node's writes take turns, because concurrent ones would only conflict.
    bool is_writing_ = false;
    port::Notifier written_;
    /// Limits the requests that keep many analyses.
    UserTurns large_requests_;
    CodecCache codecs_;
    std::uint64_t change_count_ = 0;
    bool is_stopping_ = false;
};

}  // namespace dlog::registry
