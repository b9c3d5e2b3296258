/// A client's metadata cache (brokers and partition leaders) and its connections to the brokers.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <numeric>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "base/backoff.h"
#include "base/hash_ranges.h"
#include "base/ids.h"
#include "base/random.h"
#include "base/time.h"
#include "client/connection.h"
#include "client/error.h"
#include "port/net.h"
#include "port/ports.h"
#include "port/sync.h"
#include "port/task.h"
#include "protocol/error_code.h"

namespace dlog::client {

struct ClusterConfig {
    std::vector<port::Endpoint> bootstrap;
    ConnectionConfig connection;
    Duration request_timeout = seconds(30);
    /// The retry backoff doubles from `backoff_min` to `backoff_max`. Half of each wait is jitter.
    Duration backoff_min = milliseconds(50);
    Duration backoff_max = seconds(1);
    /// Cached topic metadata is refreshed when it is older than this.
    Duration metadata_age_max = seconds(300);
    /// Some brokers may not know a new topic yet. A topic that is still unknown after this many
    /// attempts is reported as missing.
    int unknown_topic_tries = 4;
};

/// Parses a non-empty list "host:port,host:port". The error names the invalid entry.
[[nodiscard]] std::expected<std::vector<port::Endpoint>, std::string> parse_bootstrap(
    std::string_view text);

struct PartitionInfo {
    NodeId leader{-1};  ///< -1: no leader
    LeaderEpoch leader_epoch = kNoEpoch;
    std::vector<NodeId> replicas = {};  ///< the preferred leader first
    std::vector<NodeId> in_sync = {};
};

struct TopicInfo {
    std::string name;
    TopicId id;
    bool is_internal = false;
    std::vector<PartitionInfo> partitions;  ///< by partition number
    /// Null unless the topic has partitioning=range. Its metadata then expires quickly, so that
    /// readers find new partitions. In a mirror, it may have more or fewer partitions.
    HashRangesPtr ranges;
    Instant learned_at;
    /// Some partition has no leader, so this metadata expires quickly.
    bool lacks_leaders = false;

    [[nodiscard]] std::vector<std::int32_t> partition_numbers() const {
        std::vector<std::int32_t> numbers(partitions.size());
        std::iota(numbers.begin(), numbers.end(), 0);
        return numbers;
    }
    /// Returns the partitions whose start and end a reader of the whole topic may look up now. The
    /// children of a change in progress come later: their parent may still grow past its end.
    [[nodiscard]] std::vector<std::int32_t> opened_partitions() const;
};
using TopicInfoPtr = std::shared_ptr<const TopicInfo>;
using TopicNames = std::map<TopicId, std::string>;

/// Converts `span` to whole milliseconds for a request field, clamped to [`least`, INT32_MAX].
[[nodiscard]] std::int32_t wire_ms(Duration span, std::int32_t least = 1);

/// Responses on a connection arrive in order, so requests that a broker may delay, such as
/// long-polling fetches, use a separate connection.
enum class Lane : std::uint8_t { kCalls, kWaits };

/// Belongs to one core. Calls may overlap, and the cluster must outlive them: close it and end the
/// coroutines that use it before destroying it.
class Cluster {
  public:
    Cluster(const port::Ports& ports, ClusterConfig config);
    Cluster(const Cluster&) = delete;
    Cluster& operator=(const Cluster&) = delete;
    ~Cluster() { close(); }

    [[nodiscard]] const port::Ports& ports() const { return ports_; }
    [[nodiscard]] const ClusterConfig& config() const { return config_; }
    [[nodiscard]] Random& random() { return random_; }
    [[nodiscard]] Instant default_deadline() const;

    /// Returns the topic's metadata, and fetches it if the cached copy is missing or stale. Retries
    /// until the deadline if no partition has a leader, and a few times if the topic is unknown.
    /// `may_create` lets the broker create it (auto.create.topics.enable).
    [[nodiscard]] port::Task<Result<TopicInfoPtr>> topic(std::string name, bool may_create,
                                                         Instant deadline);
    /// Like `topic`, for callers that need only its id and its number of partitions. Any of the
    /// leaders may be missing.
    [[nodiscard]] port::Task<Result<TopicInfoPtr>> shape_of(std::string name, Instant deadline);
    /// Returns the cached metadata, or nullptr if there is none or no partition has a leader.
    [[nodiscard]] TopicInfoPtr known_topic(std::string_view name) const;
    /// Evicts the topic's cached metadata. Call it when a leader may have changed.
    void forget_topic(std::string_view name);
    /// Returns all topics. Sends one request; retries it only after transport failures.
    [[nodiscard]] port::Task<Result<std::vector<TopicInfoPtr>>> all_topics(Instant deadline);
    /// Returns the names of the topics with these ids, omitting ids that do not exist. Looks up all
    /// uncached ids in one request, which is retried only after transport failures.
    [[nodiscard]] port::Task<Result<TopicNames>> names_of(std::vector<TopicId> ids,
                                                          Instant deadline);

    /// Returns the connection to a broker, and opens it if there is none.
    [[nodiscard]] port::Task<Result<ConnectionPtr>> connection_to(NodeId node,
                                                                  Lane lane = Lane::kCalls);
    /// Stores a broker address taken from a response.
    void learn_broker(NodeId node, port::Endpoint endpoint);
    /// Returns the open connection to a broker, or nullptr.
    [[nodiscard]] ConnectionPtr open_connection(NodeId node, Lane lane = Lane::kCalls) const;
    /// Returns the brokers listed in the last metadata response.
    [[nodiscard]] std::vector<NodeId> known_brokers() const;
    /// The address of a known broker.
    [[nodiscard]] const port::Endpoint& address_of(NodeId node) const;
    /// Returns a connection to any broker of the cluster.
    [[nodiscard]] port::Task<Result<ConnectionPtr>> any_connection();
    /// Returns the address of a reachable broker.
    [[nodiscard]] port::Task<Result<port::Endpoint>> any_address();

    /// Sends `request` to any broker, and retries after transport failures until the deadline. Only
    /// for requests that are safe to repeat.
    template <class Request>
    [[nodiscard]] port::Task<Result<RawResponse<typename Request::Response>>> call_any(
        Request request, Instant deadline) {
        for (Backoff backoff;;) {
            Result<ConnectionPtr> connection = co_await any_connection();
            if (connection) {
                auto answer = co_await (*connection)->call(request, {.deadline = deadline});
                if (answer || !answer.error().is_retriable()) co_return answer;
                connection = unexpected(std::move(answer).error());
            }
            const bool is_worth_it = connection.error().is_retriable();
            const bool is_in_time = is_worth_it && co_await pause(backoff, deadline);
            if (!is_in_time) co_return unexpected(std::move(connection).error());
        }
    }

    /// Waits for `span`. Returns false at once if that would pass the deadline or the cluster is
    /// closed.
    [[nodiscard]] port::Task<bool> wait(Duration span, Instant deadline);
    /// Counts a failure, and returns the configured pause with jitter.
    [[nodiscard]] Duration next_pause(Backoff& backoff) {
        return with_jitter(backoff.next({config_.backoff_min, config_.backoff_max}), random_);
    }
    /// Like `wait`, for the next pause of `backoff`.
    [[nodiscard]] port::Task<bool> pause(Backoff& backoff, Instant deadline) {
        return wait(next_pause(backoff), deadline);
    }

    /// Ends all pending calls with kClosed.
    void close();
    [[nodiscard]] bool is_closed() const { return is_closed_; }

  private:
    struct Line {
        ConnectionPtr connection;
        bool is_connecting = false;
        port::Notifier connected;
        Error last_error;
    };
    struct Node {
        port::Endpoint endpoint;
        /// False for a broker that left the cluster. It may still be connected, and may rejoin.
        bool is_member = false;
        Line lines[2];  ///< By Lane.

        [[nodiscard]] Line& line(Lane lane) { return lines[static_cast<std::size_t>(lane)]; }
    };

    [[nodiscard]] Node& node_slot(NodeId node);
    port::Task<Result<ConnectionPtr>> connect(NodeId node, Lane lane);
    [[nodiscard]] TopicInfoPtr known_shape(std::string_view name) const;
    port::Task<Result<TopicInfoPtr>> find_topic(std::string name, bool may_create,
                                                bool needs_leader, Instant deadline);
    port::Task<Result<TopicInfoPtr>> ask_topic(std::string name, bool may_create, Instant deadline);
    template <class Response>
    void learn_brokers(const Response& response);
    template <class Topic>
    [[nodiscard]] TopicInfoPtr learn_topic(const Topic& topic);

    const port::Ports& ports_;
    const ClusterConfig config_;
    Random random_;
    bool is_closed_ = false;
    /// By node id; the bootstrap addresses have the ids -1, -2, …
    std::map<NodeId, std::unique_ptr<Node>> nodes_;
    std::map<std::string, TopicInfoPtr, std::less<>> topics_;
};

/// Retries `attempt`, which returns a `Task<Result<T>>`, with backoff while its error is retriable.
/// Evicts the metadata of `topic`, if any, before each retry. Returns the last result once the
/// deadline passes or the cluster is closed.
template <class Attempt>
[[nodiscard]] std::invoke_result_t<Attempt&> retry(Cluster& cluster, Instant deadline,
                                                   Attempt attempt, std::string_view topic = {}) {
    for (Backoff backoff;;) {
        auto result = co_await attempt();
        if (result || !result.error().is_retriable()) co_return result;
        if (!topic.empty()) cluster.forget_topic(topic);
        if (!co_await cluster.pause(backoff, deadline)) co_return result;
    }
}

}  // namespace dlog::client
