#include "supervisor/gateway/gateway.h"

#include <utility>

#include "base/sqlstate.h"
#include "node/cross_core.h"
#include "objects/cloud_process.h"
#include "objects/foreign.h"
#include "objects/open.h"

namespace dlog::gateway {

namespace {

/// Beyond this number a core closes its idle stores.
constexpr std::size_t kIdleStoresMax = 16;
constexpr std::size_t kStoresMax = 64;
constexpr Duration kAbortGrace = seconds(2);

port::Task<void> await_requests(CoreGateway* gateway, Instant deadline) {
    port::Clock& clock = gateway->core.ports.clock;
    while (gateway->work.held() > 0 && clock.now() < deadline)
        (void)co_await gateway->work.left().wait_until(clock, deadline);
    gateway->cancel_all();
    // The last request resumes this coroutine from inside the gate.
    co_await port::yield(gateway->core.ports.spawn);
}

}  // namespace

contract::Error sql_error(const objects::Error& error) {
    using enum objects::Fault;
    return {.sqlstate = error.fault == kInvalid    ? sqlstate::kInvalidParameterValue
                        : error.fault == kTooLarge ? sqlstate::kProgramLimitExceeded
                        : error.fault == kNoSpace  ? sqlstate::kDiskFull
                                                   : sqlstate::kIoError,
            .message = error.text,
            .hint = error.hint};
}

port::Task<contract::Result<StorePtr>> CoreGateway::open(schema::ObjectUrl url,
                                                         bool is_for_uploads) {
    const bool is_file = url.scheme == "file";
    std::string location = is_file ? std::string(directory_of(settings_, url)) : url.root();
    if (!url.parameters.empty()) location += '?' + url.parameters;
    const std::string key = location + (is_for_uploads ? " uploads" : " reads");
    if (const auto found = stores_.find(key); found != stores_.end()) co_return found->second;
    const auto opened = std::make_shared<OpenStore>();
    if (is_file) {
        opened->store =
            objects::open_foreign_dir(core.ports, std::move(location), settings_.run_blocking);
    } else {
        auto store = co_await objects::open_store(
            core.ports, std::move(location), objects::process_environment(), {.clouds = clouds_});
        if (!store) co_return std::unexpected(sql_error(store.error()));
        opened->store = objects::as_foreign(*std::move(store));
    }
    if (stores_.size() >= kIdleStoresMax)
        std::erase_if(stores_, [](const auto& entry) { return entry.second.use_count() == 1; });
    if (stores_.size() >= kStoresMax) {
        co_return contract::fail(sqlstate::kInsufficientResources,
                                 "too many object stores are in use to open " + url.root(),
                                 "Try again later.");
    }
    co_return stores_.try_emplace(key, opened).first->second;
}

void CoreGateway::cancel(const StorePtr& store) {
    std::erase_if(stores_, [&](const auto& entry) { return entry.second == store; });
    store->store->cancel_requests();
}

void CoreGateway::cancel_all() {
    for (const auto& [key, store] : std::exchange(stores_, {})) store->store->cancel_requests();
}

void CoreGateway::measure(node::MetricSums& sums) const {
    sums.counter("dlog_sql_object_requests_total",
                 "Listings, range reads and upload steps of external tables and COPY.",
                 request_count);
    sums.counter("dlog_sql_object_failures_total",
                 "Requests of external tables and COPY that the object store failed.",
                 failure_count);
    sums.counter("dlog_sql_object_read_bytes_total",
                 "Bytes that external tables and COPY read from object stores.", read_bytes);
    sums.counter("dlog_sql_object_written_bytes_total", "Bytes that COPY sent to object stores.",
                 written_bytes);
}

Gateway::Gateway(const std::vector<node::Core*>& cores, Settings settings)
    : settings_(std::move(settings)) {
    if (settings_.cloud_launcher)
        clouds_ =
            std::make_unique<objects::CloudProcess>(cores[0]->ports, settings_.cloud_launcher);
    for (node::Core* const core : cores)
        cores_.push_back(std::make_unique<CoreGateway>(*core, settings_, clouds_.get()));
}

Gateway::~Gateway() = default;

port::Task<void> Gateway::stop() {
    node::Core* const first = &cores_.front()->core;
    for (const Instant deadline : {first->ports.clock.now() + kAbortGrace, kNever}) {
        for (const auto& gateway : cores_) {
            co_await node::on(first, &gateway->core,
                              [&](node::Core&) { return await_requests(gateway.get(), deadline); });
        }
        if (clouds_ != nullptr) co_await clouds_->stop();
    }
}

}  // namespace dlog::gateway
