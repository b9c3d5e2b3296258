// The requests of the SQL functions for ids, timestamps and leases.
#include <utility>

#include "base/result.h"
#include "client/coordination/requests.h"
#include "supervisor/engine_lane.h"
#include "supervisor/requests/node_calls.h"

namespace dlog::supervisor {

namespace {

contract::Result<ipc::ToEngine> number_or_error(const primitives::Result<std::int64_t>& decided) {
    if (!decided) {
        return contract::fail(primitives::sqlstate_of(decided.error().kind),
                              decided.error().message);
    }
    ipc::Number number;
    number.value = *decided;
    return number;
}

}  // namespace

NodeCalls::ReplyTask NodeCalls::answer(ipc::GenerateValues request) {
    InternalClient& client = log_.client();
    const port::Gate::Hold hold = client.users().enter();
    const EndAtInterrupt watch(client);
    const NodeId self = log_.core().config.node_id;
    // A session's values increase only if they all come from this node.
    client.cluster().learn_broker(self, lane_.access().address_of(self));
    const auto first = co_await client::generate_ids(
        client.cluster(),
        request.is_timestamp ? primitives::Series::kTimestamp : primitives::Series::kSnowflake,
        request.count, request.after, client.cluster().default_deadline(), self);
    if (!first) co_return std::unexpected(client.error_of(first.error()));
    co_return number_or_error(*first);
}

NodeCalls::ReplyTask NodeCalls::answer(ipc::ChangeLease request) {
    const auto operation = static_cast<primitives::Operation>(request.operation);
    if (operation == primitives::Operation::kDescribe)
        co_return contract::fail(sqlstate::kProtocolViolation, "the lease operation is unknown");
    DLOG_CO_TRY(log_.check_write(request.table));
    InternalClient& client = log_.client();
    const port::Gate::Hold hold = client.users().enter();
    const EndAtInterrupt watch(client);
    const bool may_create = log_.check_create(request.table).has_value();
    const auto lease =
        co_await client::update_lease(client.cluster(), request.table,
                                      {.operation = operation,
                                       .name = std::move(request.name),
                                       .holder = std::move(request.holder),
                                       .value = std::move(request.value),
                                       .ttl = milliseconds(request.ttl_ms),
                                       .token = request.token},
                                      client.cluster().default_deadline(), may_create);
    if (!lease) co_return std::unexpected(client.error_of(lease.error()));
    if (*lease) {
        co_return number_or_error(operation == primitives::Operation::kAcquire ? (*lease)->token
                                                                               : request.token);
    }
    if (lease->error().kind == primitives::ErrorKind::kLeaseHeld) co_return number_or_error(0);
    co_return number_or_error(std::unexpected(lease->error()));
}

}  // namespace dlog::supervisor
