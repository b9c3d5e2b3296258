/// Sends one request to a bucket: signs it, repeats it while a failure may pass, and explains a
/// failure that stays.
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

/// Every request may be repeated without harm.
struct S3Request {
    std::string_view action;  ///< For messages: "read", "write".
    std::string method;
    std::string name = {};  ///< Of an object; empty for a request to the bucket.
    Parameters query = {};
    Parameters headers = {};
    Buffer body = {};
    /// Statuses of failures that the caller handles. A bucket that is missing is always an error.
    std::vector<int> expected_failures = {};
    std::size_t reply_bytes_max = 16 << 20;
    /// For cleaning up after a failure, which should not take as long again.
    bool gives_up_early = false;
};

/// Belongs to one core. Several requests may be under way.
class S3Client {
  public:
    /// `net` is null if the endpoint is not encrypted.
    S3Client(const port::Ports& ports, S3Settings settings, std::shared_ptr<tls::SecureNet> net);

    [[nodiscard]] const port::Ports& ports() const { return ports_; }
    [[nodiscard]] const S3Settings& settings() const { return settings_; }
    [[nodiscard]] const std::string& location() const { return location_; }

    /// Returns a reply with a status of 2xx, or one of the expected failures.
    [[nodiscard]] port::Task<Result<http::Reply>> send(S3Request request);
    /// "cannot ACTION s3://…/NAME: REASON"
    [[nodiscard]] Error error(Fault fault, std::string_view action, std::string_view name,
                              std::string_view reason, std::string hint = "") const;

  private:
    [[nodiscard]] http::Call call_of(const S3Request& request, const std::string& body_hash) const;
    [[nodiscard]] Error explain(const S3Request& request, const http::CallFailure& failure) const;
    [[nodiscard]] Error explain(const S3Request& request, int status, const Refusal& refusal) const;

    const port::Ports ports_;
    S3Settings settings_;  ///< The region changes if the server names another one.
    const std::string location_;
    const std::shared_ptr<tls::SecureNet> net_;
    http::Client http_;
    bool has_reached_ = false;
};

}  // namespace dlog::objects
