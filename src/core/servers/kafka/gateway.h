/// Serves the Kafka protocol on one core.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "control/messages/node_calls.h"
#include "guard/acceptor.h"
#include "guard/core_guard.h"
#include "guard/open_connections.h"
#include "kafka/api_table.h"
#include "kafka/connection.h"
#include "kafka/fetch_session.h"
#include "node/part.h"
#include "port/task.h"
#include "protocol/messages/api_key.h"

namespace dlog::protocol {
struct ListRangesResponse;
}

namespace dlog::kafka {

/// Holds one core's Kafka connections and their shared state. Belongs to its core.
class Gateway final : public node::Part {
  public:
    explicit Gateway(node::Core& core);

    void close() override;
    /// Closes the connections of deleted users.
    void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) override;
    void release() override { acceptor_.reset(); }
    [[nodiscard]] std::vector<node::Call> calls() override;
    void measure(node::MetricSums& sums) const override;

    [[nodiscard]] node::Core& core() { return guard_.core; }
    [[nodiscard]] guard::CoreGuard& guard() { return guard_; }
    [[nodiscard]] FetchSessionCache& sessions() { return sessions_; }
    /// Limits concurrent jobs in the compute pool, and thus the memory for compression. A batch
    /// holds one slot while it is processed, and each user may hold one slot at a time.
    [[nodiscard]] guard::MemoryBudget& compute_slots() { return compute_slots_; }
    /// Valid until the core has stopped.
    [[nodiscard]] guard::Acceptor& acceptor() { return *acceptor_; }

    /// Serves a connection that an acceptor admitted.
    void receive(guard::AcceptedClient accepted_client);
    /// Sets the callback that receives connections which switch to SQL.
    void set_sql_acceptor(std::function<void(guard::AcceptedClient)> acceptor) {
        sql_acceptor_ = std::move(acceptor);
    }
    [[nodiscard]] bool has_sql() const { return sql_acceptor_ != nullptr; }
    /// Sets the handler of an API that the table assigns to a feature. Call it before the node
    /// starts.
    void set_feature_handler(protocol::ApiKey key, Handler handler) {
        feature_handlers_[std::to_underlying(key)] = handler;
    }
    /// Returns null if no feature has set one.
    [[nodiscard]] Handler feature_handler(std::int16_t key) const {
        const auto found = feature_handlers_.find(key);
        return found == feature_handlers_.end() ? nullptr : found->second;
    }
    /// Adds the counts of SQL's column files to a ListRanges response.
    using ColumnFileCounter = port::Task<void> (*)(node::Core*, protocol::ListRangesResponse*);
    void set_column_file_counter(ColumnFileCounter counter) { column_file_counter_ = counter; }
    /// Null on a node without SQL.
    [[nodiscard]] ColumnFileCounter column_file_counter() const { return column_file_counter_; }
    /// Call before the first connection. `tracer` belongs to this core and must outlive all
    /// connections.
    void trace_by(Tracer& tracer) { tracer_ = &tracer; }
    /// Null if self-monitoring is off.
    [[nodiscard]] Tracer* tracer() const { return tracer_; }

  private:
    /// Handles a client request that another node forwarded to the controller. The data that `call`
    /// points into must stay valid until this returns.
    [[nodiscard]] port::Task<std::optional<Buffer>> answer(control::ClientCall call);
    static port::Task<std::optional<Buffer>> answer_client_call(node::Core* core, Buffer question);
    /// Serves the connection while it stays on this core, then hands it off to the next core or to
    /// SQL.
    static port::Task<void> serve(Gateway* self, Arrival arrival);
    /// Authenticates the client, then serves it.
    static port::Task<void> meet(Gateway* self, Arrival arrival);
    [[nodiscard]] static port::Task<void> hand_on(Gateway* self, CoreId next, Arrival departure);

    guard::CoreGuard& guard_;
    std::optional<guard::Acceptor> acceptor_;
    FetchSessionCache sessions_;
    guard::MemoryBudget compute_slots_{4};
    guard::OpenConnections<ClientConnection> connections_;
    std::function<void(guard::AcceptedClient)> sql_acceptor_;
    std::map<std::int16_t, Handler> feature_handlers_;
    ColumnFileCounter column_file_counter_ = nullptr;
    Tracer* tracer_ = nullptr;
};

}  // namespace dlog::kafka
