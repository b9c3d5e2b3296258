/// Sends S3 requests: signs them, retries transient failures, and explains permanent ones.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/buffer.h"
#include "http/client.h"
#include "objects/s3_settings.h"
#include "objects/s3_xml.h"
#include "objects/store.h"
#include "port/ports.h"
#include "port/task.h"
#include "tls/secure_net.h"

namespace dlog::objects {

/// Every request must be safe to retry.
struct S3Request {
    std::string_view action;  ///< The verb for error messages: "read", "write".
    std::string method;
    std::string name = {};  ///< The object name. Empty for a bucket request.
    Parameters query = {};
    Parameters headers = {};
    Buffer body = {};
    /// Error statuses that the caller handles. A missing bucket is always an error.
    std::vector<int> expected_failures = {};
    std::size_t reply_bytes_max = 16 << 20;
    /// Limits retries, so that cleanup after a failure does not repeat the whole backoff.
    bool limits_retries = false;
};

/// Belongs to one core. Requests may run concurrently.
class S3Client {
  public:
    /// `net` is null if the endpoint does not use TLS.
    S3Client(const port::Ports& ports, S3Settings settings, std::shared_ptr<tls::SecureNet> net);

    [[nodiscard]] const port::Ports& ports() const { return ports_; }
    [[nodiscard]] const S3Settings& settings() const { return settings_; }
    [[nodiscard]] const std::string& location() const { return location_; }

    /// Returns a response whose status is 2xx or one of `expected_failures`.
    [[nodiscard]] port::Task<Result<http::Reply>> send(S3Request request);
    /// Fails all current and later requests.
    void cancel() { stopping_.raise(); }
    /// Builds an error of the form "cannot ACTION s3://…/NAME: REASON".
    [[nodiscard]] Error error(Fault fault, std::string_view action, std::string_view name,
                              std::string_view reason, std::string hint = "") const;

  private:
    [[nodiscard]] http::Call call_of(const S3Request& request, const std::string& body_hash) const;
    [[nodiscard]] Error explain(const S3Request& request, const http::CallFailure& failure) const;
    [[nodiscard]] Error explain(const S3Request& request, int status,
                                const Rejection& rejection) const;

    const port::Ports ports_;
    S3Settings settings_;  ///< The region is updated if the server redirects to another one.
    const std::string location_;
    const std::shared_ptr<tls::SecureNet> net_;
    http::Client http_;
    port::StopSignal stopping_;
    bool has_reached_ = false;
};

}  // namespace dlog::objects
