/// The test fixture of this module: two simulated clusters, mirror processes between them, and an
/// application.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/cluster.h"
#include "client/producer/producer.h"
#include "mirror/clusters.h"
#include "mirror/mirror.h"
#include "port/task.h"
#include "sim/world.h"

namespace dlog::mirror::testing {

using port::Task;
using Values = std::vector<std::string>;
using Configs = std::vector<std::pair<std::string, std::string>>;

struct Site {
    std::vector<sim::Host*> hosts = {};
    client::ClusterConfig config = {};
    /// The application's client.
    std::unique_ptr<client::Cluster> client = nullptr;
};

/// A partition as a consumer sees it.
struct Contents {
    Range range;
    Values committed = {};
    /// Each batch with records: its offset and its CRC.
    std::vector<std::pair<std::int64_t, std::uint32_t>> batches = {};
};

/// An idempotent producer that notes which values were acknowledged.
struct Application final : client::DeliveryListener {
    Application(Site& site, std::string transactional_id = {});
    void delivered(const client::Delivery& delivery) override;
    /// Returns once all values are delivered or have failed.
    Task<bool> send(std::string topic, std::int32_t partition, Values values);

    client::Producer producer;
    Values sent;
    Values acknowledged;
};

class ClusterPair {
  public:
    using Work = std::function<Task<void>(Sites&)>;

    explicit ClusterPair(std::uint64_t seed = 1, std::int32_t nodes = 1);
    ~ClusterPair();

    /// Runs a task of the application to its end.
    template <class T>
    T run(Task<T> task) {
        std::optional<T> result;
        run(keep(std::move(task), &result));
        return *std::move(result);
    }
    void run(Task<void> task);
    /// Starts a process on a host of its own, which `world.restart` starts again.
    sim::Host& start(Site& from, Site& to, Work work);
    /// Runs a process to completion, or kills it after `calls_max` reads and writes and returns
    /// false.
    bool run_process(Site& from, Site& to, Work work, std::uint64_t calls_max = UINT64_MAX);
    /// Starts a mirror that runs until it is killed.
    sim::Host& start_mirror(Site& from, Site& to);
    /// The status of the mirror on this host.
    [[nodiscard]] Status status_of(sim::Host& host);
    Status mirror_once(Site& from, Site& to, MirrorConfig config = {});
    Status read_status(Site& from, Site& to);
    /// Runs the world until the condition holds. The condition may run tasks.
    [[nodiscard]] bool eventually(const std::function<bool()>& condition);

    /// Boots a further cluster. Reset its `client` before this object is destroyed.
    void add_site(Site& site, const std::string& name, std::int32_t nodes);
    Application& add_application(Site& site, std::string transactional_id = {});
    void create(Site& site, std::string topic, std::int32_t partitions = 1, Configs configs = {});
    /// Returns false if the values were rejected.
    bool write(Site& site, std::string topic, Values values, std::int32_t partition = 0);
    /// Empty if there is no such partition.
    Contents read(Site& site, std::string topic, std::int32_t partition = 0);
    [[nodiscard]] bool are_same(const std::string& topic, std::int32_t partition = 0);
    void commit(Site& site, std::string group, std::string topic, std::int64_t offset);
    /// Returns -1 if the group has no committed offset.
    std::int64_t committed(Site& site, std::string group);
    [[nodiscard]] bool has_said(std::string_view part) const;

    /// If set, `start_mirror` and `mirror_once` copy all topics like tables.
    bool uses_rounds = false;
    Values said;
    sim::World world;
    sim::Host& application_host;
    Site east;
    Site west;

  private:
    template <class T>
    static Task<void> keep(Task<T> task, std::optional<T>* result) {
        result->emplace(co_await std::move(task));
    }

    std::vector<std::unique_ptr<Application>> applications_;
    int process_count_ = 0;
};

}  // namespace dlog::mirror::testing
