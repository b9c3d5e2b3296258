#include "wire/api/failure.h"

#include <utility>

#include "base/assert.h"
#include "base/json.h"
#include "base/sqlstate.h"
#include "base/text.h"

namespace dlog::api {

namespace {

constexpr std::string_view kInvalidParameter = sqlstate::kInvalidParameterValue;
constexpr std::string_view kLimitExceeded = sqlstate::kProgramLimitExceeded;

/// https://prometheus.io/docs/prometheus/latest/querying/api/#format-overview
std::string_view prometheus_type(int status) {
    if (status == 403) return "forbidden";
    if (status == 404) return "not_found";
    if (status == 422) return "execution";
    if (status == 503) return "unavailable";
    return status < 500 ? "bad_data" : "internal";
}

std::string prometheus_error(std::string_view type, std::string_view message) {
    return json_object({{"status", json_string("error")},
                        {"errorType", json_string(type)},
                        {"error", json_string(message)}});
}

std::string jaeger_error(std::string_view path, int status, std::string_view message) {
    const std::string code = std::to_string(status);
    if (path.starts_with("/api/v3/")) {
        return json_object(
            {{"error", json_object({{"httpCode", code}, {"message", json_string(message)}})}});
    }
    return R"({"data":null,"total":0,"limit":0,"offset":0,"errors":[)" +
           json_object({{"code", code}, {"msg", json_string(message)}}) + "]}";
}

int status_of(Product product, std::string_view sqlstate) {
    if (sqlstate == kInvalidParameter) return 400;
    if (sqlstate == sqlstate::kInsufficientPrivilege) return 403;
    if (sqlstate == sqlstate::kQueryCanceled) return product == Product::kLoki ? 504 : 503;
    // These SQLSTATE classes indicate a node failure or operator intervention.
    for (const std::string_view group : {"08", "53", "57", "58"}) {
        if (sqlstate.starts_with(group)) return 503;
    }
    if (sqlstate.starts_with("XX")) return 500;
    return product == Product::kPrometheus ? 422 : 400;
}

}  // namespace

Product product_of(std::string_view path) {
    if (path.starts_with("/loki/")) return Product::kLoki;
    return path.starts_with("/api/v1/") ? Product::kPrometheus : Product::kJaeger;
}

contract::Error bad_request(std::string message) {
    return {.sqlstate = std::string(kInvalidParameter), .message = std::move(message)};
}

contract::Error over_limit(std::string message) {
    return {.sqlstate = std::string(kLimitExceeded), .message = std::move(message)};
}

Response rejection(std::string_view path, int status, std::string_view message) {
    DLOG_ASSERT(status >= 400 && status < 600, status);
    const Product product = product_of(path);
    if (product == Product::kLoki) return {status, printable(message) + '\n'};
    if (product == Product::kJaeger) return {status, jaeger_error(path, status, message)};
    return {status, prometheus_error(prometheus_type(status), message)};
}

Response failure(std::string_view path, const contract::Error& error) {
    const Product product = product_of(path);
    const int status = status_of(product, error.sqlstate);
    const std::string text = error.hint.empty() ? error.message : error.message + ". " + error.hint;
    if (product == Product::kPrometheus && error.sqlstate == sqlstate::kQueryCanceled) {
        return {status, prometheus_error("timeout", text)};
    }
    return rejection(path, status, text);
}

}  // namespace dlog::api
