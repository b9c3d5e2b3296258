#include "telemetry/engine/engine_feature.h"

#include <memory>

#include "backend/http_handlers.h"
#include "base/assert.h"
#include "contract/column_maintainer.h"
#include "telemetry/engine/jaeger/http_api.h"
#include "telemetry/engine/logql/http_api.h"
#include "telemetry/engine/metric_samples.h"
#include "telemetry/engine/metrics_view.h"
#include "telemetry/promql/http_api.h"
#include "wire/api/failure.h"

namespace dlog::telemetry {
namespace {

/// The sample cache may use 1/8 of the engine's memory, and a query 1/4. Users have different
/// privileges, so cached data is returned only if the requesting user may read its source topic.
void add_apis(backend::HttpHandlers& handlers, contract::Engine& engine,
              const contract::Options& options) {
    const std::size_t bytes = options.memory_bytes;
    const auto metrics = std::make_shared<MetricsView>(
        bytes / 8, dynamic_cast<contract::BlockStore*>(engine.column_maintainer()));
    handlers.answer_api = [bytes, metrics](contract::Log& log, const api::Request& request,
                                           api::Source& source) {
        switch (api::product_of(request.path)) {
            case api::Product::kPrometheus:
                return promql::answer(request, source, {log, metrics.get(), bytes / 4});
            case api::Product::kJaeger:
                return jaeger::answer(request, source);
            case api::Product::kLoki:
                return logql::answer(request, source);
        }
        DLOG_UNREACHABLE();
    };
}

}  // namespace

contract::EngineFeature engine_feature() {
    return {.add_functions = duck::add_metric_samples, .add_http = add_apis};
}

}  // namespace dlog::telemetry
