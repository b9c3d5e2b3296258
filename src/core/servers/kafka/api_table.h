/// The table of the Kafka APIs that a node serves. It drives ApiVersions responses and request
/// dispatch, and docs/reference/kafka-compatibility.md is generated from it.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "access/rule.h"
#include "kafka/request.h"
#include "node/metrics.h"
#include "port/task.h"

namespace dlog::kafka {

class ReplyTo;

/// Handles a request. The connection waits for the response.
using Handler = port::Task<Response> (*)(Request request);
/// Responds later through `reply`. The connection continues as soon as the handler first suspends.
using PipelinedHandler = port::Task<void> (*)(Request request, ReplyTo reply);

/// The byte-rate quota that an API counts against.
enum class ByteQuota : std::uint8_t {
    kNone,
    kProducer,  ///< the bytes of its requests
    kConsumer,  ///< the bytes of its responses
};

struct ApiEntry {
    std::int16_t key = -1;
    std::string_view name;
    std::int16_t version_min = 0;
    std::int16_t version_max = -1;
    /// The lowest version that ApiVersions advertises when that is not version_min.
    std::int16_t version_min_advertised = -1;
    /// From this version on, headers and messages have tagged fields (KIP-482).
    std::int16_t flexible_from = 0;
    Handler handler = nullptr;
    PipelinedHandler pipelined = nullptr;
    ByteQuota byte_quota = ByteQuota::kNone;
    /// In a cluster, the request is forwarded to the controller.
    bool is_for_controller = false;
    /// The change can take something away, so the response waits until it holds on all nodes.
    bool revokes = false;
    /// The request is audited as a change, even if it needs no ACL.
    bool is_always_audited = false;
    /// The ACL operation that a client needs on the topics, groups and transactional ids in the
    /// request, and on the cluster. kAny: the API does not use that resource type, or the handler
    /// does its own check.
    access::Operation on_topics = access::Operation::kAny;
    access::Operation on_groups = access::Operation::kAny;
    access::Operation on_transactional_ids = access::Operation::kAny;
    access::Operation on_cluster = access::Operation::kAny;
    /// Differences from Kafka's behaviour, for the documentation.
    std::string_view limits;

    [[nodiscard]] bool serves(std::int16_t version) const {
        return version >= version_min && version <= version_max;
    }
    [[nodiscard]] bool is_flexible(std::int16_t version) const { return version >= flexible_from; }
    [[nodiscard]] std::int16_t advertised_min() const {
        return version_min_advertised >= 0 ? version_min_advertised : version_min;
    }
};

inline constexpr std::int16_t kProduceKey = 0;
inline constexpr std::int16_t kApiVersionsKey = 18;

/// Sorted by API key.
[[nodiscard]] std::span<const ApiEntry> api_table();

/// Returns the API names that label the metrics.
[[nodiscard]] node::ApiNames api_names();

/// False if the API belongs to a feature that this build lacks.
[[nodiscard]] bool is_served(const ApiEntry& api, const Gateway& gateway);

/// Null when the API is not served.
[[nodiscard]] const ApiEntry* find_api(std::int16_t key);

}  // namespace dlog::kafka
