#include "registry/compiler.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/result.h"

namespace dlog::registry {

using confluent::AnalysisPtr;
using confluent::Code;

namespace {

constexpr Duration kAnalysisTimeout = seconds(10);
constexpr std::size_t kAnalysisCacheBytes = 32 << 20;
constexpr std::size_t kProcessBytes = 512 << 20;

std::unexpected<confluent::Error> queue_timeout() {
    return fail(Code::kStoreError, "The request timed out behind other schemas. Retry it.");
}

}  // namespace

port::Task<confluent::Result<void>> UserTurns::take(std::string user, Instant deadline) {
    while (busy_.size() >= users_max_ || !busy_.insert(user).second) {
        if (!co_await released_.wait_until(clock_, deadline)) co_return queue_timeout();
    }
    co_return {};
}

void UserTurns::release(const std::string& user) {
    busy_.erase(user);
    released_.notify_all();
}

Compiler::Compiler(const port::Ports& ports)
    : clock_(ports.clock),
      workers_{make_worker(ports), make_worker(ports)},
      turns_(ports.clock),
      cache_(kAnalysisCacheBytes) {}

Compiler::Worker Compiler::make_worker(const port::Ports& ports) {
    const auto launch = [this](const std::string& program, std::size_t bytes) -> port::StartResult {
        if (!launcher_) return std::unexpected("this node cannot start programs");
        return launcher_(program, bytes);
    };
    return {.process = {ports, launch, {.program = "dlog-schemas", .memory_bytes = kProcessBytes}}};
}

port::Task<void> Compiler::stop() {
    for (Worker& worker : workers_) co_await worker.process.stop();
}

port::Task<confluent::Result<AnalysisPtr>> Compiler::analyze(confluent::Query query,
                                                             std::string user, Instant deadline) {
    if (const AnalysisPtr* const known = cache_.find(query.key())) co_return *known;
    DLOG_CO_TRY(co_await turns_.take(user, deadline));
    auto analysis = co_await run_when_idle(&query, deadline);
    turns_.release(user);
    co_return analysis;
}

port::Task<confluent::Result<AnalysisPtr>> Compiler::run_when_idle(const confluent::Query* query,
                                                                   Instant deadline) {
    do {
        if (const AnalysisPtr* const known = cache_.find(query->key())) co_return *known;
        const auto worker = std::ranges::find(workers_, false, &Worker::is_busy);
        if (worker == workers_.end()) continue;
        worker->is_busy = true;
        auto analysis = co_await run(&worker->process, query);
        worker->is_busy = false;
        finished_.notify_all();
        co_return analysis;
    } while (co_await finished_.wait_until(clock_, deadline));
    co_return queue_timeout();
}

port::Task<confluent::Result<AnalysisPtr>> Compiler::run(subprocess::Subprocess* process,
                                                         const confluent::Query* query) {
    using enum subprocess::Error::Kind;
    const Buffer request = Buffer::copy_of(as_bytes(encode_query(*query)));
    auto response = co_await process->call(request, kAnalysisTimeout);
    // The process may have been killed while it was idle, and clients do not retry a rejection.
    if (!response && response.error().kind == kExited) {
        response = co_await process->call(request, kAnalysisTimeout);
    }
    if (!response) {
        const auto& [kind, message] = response.error();
        if (kind == kCannotStart || kind == kStopping) {
            co_return fail(Code::kStoreError, "The schema cannot be parsed: " + message + ".");
        }
        co_return fail(Code::kTooLarge, "The schema is probably too complex: " + message + ".");
    }
    auto decoded = confluent::decode_analysis(as_text(response->view()));
    if (!decoded) co_return fail(Code::kStoreError, "dlog-schemas sent a malformed response.");
    const auto analysis = std::make_shared<const confluent::Analysis>(*std::move(decoded));
    std::string key = query->key();
    const std::size_t cost = key.size() + analysis->size_bytes();
    cache_.put(std::move(key), analysis, cost);
    co_return analysis;
}

}  // namespace dlog::registry
