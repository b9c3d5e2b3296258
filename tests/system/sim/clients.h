/// The clients of a simulated node: producers, consumers and one who makes and deletes a topic
/// again and again. They live on a host of their own, retry for ever, and tell the history
/// everything.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/random.h"
#include "base/time.h"
#include "history.h"
#include "port/net.h"
#include "port/ports.h"
#include "port/task.h"
#include "protocol/error_code.h"
#include "run.h"
#include "wire.h"

namespace dlog::simtest {

inline constexpr Duration kRetryPause = milliseconds(100);

inline constexpr Duration kShortRetryPause = milliseconds(50);

/// A partition that clients write to and read from.
struct Target {
    std::string topic;
    std::int32_t partition = 0;
    LogId log = 0;
    /// The topic's id if another topic had the name before; otherwise zero.
    TopicId topic_id = {};
    std::uint32_t key_count = 0;  ///< above 0: records have keys, of which so many are frequent
};

/// The state that the clients share.
struct Clients {
    Clients(const port::Ports& client_ports, History& run_history, Nodes served_nodes)
        : ports(client_ports), history(run_history), nodes(std::move(served_nodes)) {}

    const port::Ports& ports;
    History& history;
    Nodes nodes;
    Canary canary = Canary::kNone;
    bool is_producing = true;
    /// The longest pause of a producer between two rounds of requests.
    Duration produce_pause_max = milliseconds(20);
    /// All nodes have come: until then they have the program that the cluster began with.
    bool may_upgrade = false;
    /// All nodes have the newest program.
    bool is_upgraded = true;
    /// Ends loops that would go on for ever.
    bool is_ending = false;
    std::uint32_t busy_producers = 0;
    std::uint32_t readings_missing = 0;
    std::uint32_t next_producer = 1;
    std::uint64_t topics_made = 0;
    std::uint64_t repeated_batches = 0;          ///< The acknowledgements that `repeat_batch` got.
    std::uint64_t tail_probes = 0;               ///< The calls of `probe_tail` that have finished.
    std::map<LogId, std::int64_t> first_bounds;  ///< for a canary
};

/// Whether a request for a partition that is there is tried again after the error: a node may lead
/// it before its cores have heard of the topic, as with Kafka.
[[nodiscard]] bool is_passing(const Clients& clients, protocol::ErrorCode code);

using TopicConfigs = std::vector<std::pair<std::string, std::string>>;
struct TopicToMake {
    std::string name;
    std::int32_t partitions = 1;
    std::int16_t replicas = -1;
    TopicConfigs configs;
};
/// Tries until the topic is there.
port::Task<void> make_topic(Clients& clients, TopicToMake topic);
/// Finds the id of a topic that is there.
port::Task<TopicId> find_topic_id(Clients& clients, std::string name);

struct ProducerPlan {
    Target target;
    bool is_idempotent = false;
    int codec = 0;
    std::uint64_t seed = 0;
    /// Ends after so many records; 0: when the clients stop producing.
    std::uint64_t records = 0;
};
/// Writes batches in order, several at a time, until all that it wrote is acknowledged.
port::Task<void> produce(Clients& clients, ProducerPlan plan);

/// Writes one idempotent batch, and retries it until the run ends. It must stay a duplicate.
port::Task<void> repeat_batch(Clients& clients, Target target, std::uint64_t seed);
/// Lists the log end offset, writes a batch, and fetches from that offset.
port::Task<void> probe_tail(Clients& clients, Target target, std::uint64_t seed);

/// Reads a partition again and again, from changing offsets on.
port::Task<void> consume(Clients& clients, Target target, std::uint64_t seed);

/// Reads a partition whole and checks it; one of the readings that are missing.
port::Task<void> read_whole(Clients& clients, Target target);
/// Does so again and again, while others write and nodes come and go.
port::Task<void> audit(Clients& clients, Target target, std::uint64_t seed);

/// Makes a topic, writes to it, reads it, deletes it, and begins anew under the same name. The
/// topic also gets `configs`, and is kept for `linger` between the writes and the read.
port::Task<void> churn(Clients& clients, std::string name, std::uint64_t seed,
                       TopicConfigs configs = {}, Duration linger = {});

}  // namespace dlog::simtest
