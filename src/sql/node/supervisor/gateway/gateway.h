/// The node's connections to the object stores that SQL statements name.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "contract/error.h"
#include "node/core.h"
#include "node/metric_sums.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/gateway/authorization.h"
#include "supervisor/gateway/settings.h"

namespace dlog::objects {
class CloudProcess;
class ForeignStore;
struct Error;
}  // namespace dlog::objects

namespace dlog::gateway {

struct OpenStore {
    std::shared_ptr<objects::ForeignStore> store;
    /// The requests whose statements still wait for them.
    int waiter_count = 0;
};
using StorePtr = std::shared_ptr<OpenStore>;

/// The part of a `Gateway` that belongs to one core.
class CoreGateway {
  public:
    CoreGateway(node::Core& core, const Settings& settings, objects::CloudProcess* clouds)
        : core(core), authorizer(core, settings), settings_(settings), clouds_(clouds) {}

    /// Returns the store of an authorized URL, without contacting it. Uploads have stores of their
    /// own, which `cancel` must not be called for, so that they can still be aborted.
    [[nodiscard]] port::Task<contract::Result<StorePtr>> open(schema::ObjectUrl url,
                                                              bool is_for_uploads);
    /// Fails the store's requests. The next `open` returns a new store.
    void cancel(const StorePtr& store);
    void cancel_all();
    void measure(node::MetricSums& sums) const;

    node::Core& core;
    Authorizer authorizer;
    /// Held by each request to a store, which may outlive its session.
    port::Gate work;
    std::uint64_t request_count = 0;
    std::uint64_t failure_count = 0;
    std::uint64_t read_bytes = 0;
    std::uint64_t written_bytes = 0;

  private:
    const Settings& settings_;
    objects::CloudProcess* const clouds_;
    std::map<std::string, StorePtr> stores_;
};

/// It has no process, connection or timer until a statement names a URL.
class Gateway {
  public:
    Gateway(const std::vector<node::Core*>& cores, Settings settings);
    ~Gateway();

    [[nodiscard]] CoreGateway& on(CoreId core) const { return *cores_[core.value]; }
    /// Gives unfinished uploads a moment to be aborted, and cancels all requests. Call it on the
    /// first core, after all sessions are closed.
    [[nodiscard]] port::Task<void> stop();

  private:
    const Settings settings_;
    std::unique_ptr<objects::CloudProcess> clouds_;
    std::vector<std::unique_ptr<CoreGateway>> cores_;
};

[[nodiscard]] contract::Error sql_error(const objects::Error& error);

}  // namespace dlog::gateway
