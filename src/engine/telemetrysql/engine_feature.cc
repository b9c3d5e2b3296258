#include "backend/apis.h"

#include "api/failure.h"
#include "base/assert.h"
#include "jaeger/http_api.h"
#include "logql/http_api.h"
#include "promql/http_api.h"

namespace dlog::backend {

api::Response Apis::answer(contract::Log& log, const api::Request& request, api::Source& source) {
    switch (api::product_of(request.path)) {
        case api::Product::kPrometheus:
            return promql::answer(request, source, {log, &metrics_, memory_bytes_ / 4});
        case api::Product::kJaeger:
            return jaeger::answer(request, source);
        case api::Product::kLoki:
            return logql::answer(request, source);
    }
    DLOG_UNREACHABLE();
}

}  // namespace dlog::backend
