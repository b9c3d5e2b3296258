#include "registry/compiler.h"

#include <memory>
#include <utility>

#include "base/buffer.h"
#include "base/bytes.h"

namespace dlog::registry {

using confluent::AnalysisPtr;
using confluent::Code;

namespace {

constexpr Duration kAnalysisTimeout = seconds(10);
constexpr std::size_t kAnalysisCacheBytes = 32 << 20;
constexpr std::size_t kProcessBytes = 512 << 20;

}  // namespace

Compiler::Compiler(const port::Ports& ports)
    : process_(ports,
               [this](const std::string& program, std::size_t memory_bytes) -> port::StartResult {
                   if (!launcher_) return std::unexpected("this node cannot start programs");
                   return launcher_(program, memory_bytes);
               },
               {.program = "dlog-schemas", .memory_bytes = kProcessBytes}),
      cache_(kAnalysisCacheBytes) {}

port::Task<confluent::Result<AnalysisPtr>> Compiler::analyze(confluent::Query query,
                                                             std::string user) {
    for (const std::string key = query.key();; co_await finished_.wait()) {
        if (const AnalysisPtr* const known = cache_.find(key)) co_return *known;
        if (busy_users_.insert(user).second) break;
    }
    auto analysis = co_await run(&query);
    busy_users_.erase(user);
    finished_.notify_all();
    co_return analysis;
}

port::Task<confluent::Result<AnalysisPtr>> Compiler::run(const confluent::Query* query) {
    using enum subprocess::Error::Kind;
    const Buffer request = Buffer::copy_of(as_bytes(encode_query(*query)));
    auto response = co_await process_.call(request, kAnalysisTimeout);
    // The process may have been killed while it was idle, and clients do not retry a rejection.
    if (!response && response.error().kind == kExited) {
        response = co_await process_.call(request, kAnalysisTimeout);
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
    const std::size_t cost = sizeof(*analysis) + key.size() + response->size();
    cache_.put(std::move(key), analysis, cost);
    co_return analysis;
}

}  // namespace dlog::registry
