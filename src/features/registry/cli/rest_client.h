/// A client of the schema registry's REST API, for commands.
#pragma once

#include <expected>
#include <string>

#include "cli/session.h"
#include "http/client.h"
#include "port/task.h"
#include "registry/confluent/schema_json.h"

namespace dlog::cli {

/// The error is the exit code. Its message has been printed.
template <class T>
using RestResult = std::expected<T, int>;

class RestClient {
  public:
    explicit RestClient(Session& session) : session_(session), http_(session.ports, nullptr) {}

    /// Call it first. If `url` is empty, discovers the address (decision 0049).
    [[nodiscard]] port::Task<RestResult<void>> connect(std::string url);
    /// `target` is an encoded path and query, without the leading slash.
    [[nodiscard]] port::Task<RestResult<confluent::Json>> call(std::string method,
                                                               std::string target,
                                                               confluent::Json body = {});

  private:
    port::Task<RestResult<http::Reply>> send(std::string method, std::string target,
                                             std::string body);
    port::Task<RestResult<std::string>> discover_url();
    port::Task<RestResult<void>> verify_cluster();
    [[nodiscard]] RestResult<void> prepare_credentials();
    [[nodiscard]] bool uses_tls() const;

    Session& session_;
    http::Client http_;
    http::Url url_;
    std::string authorization_;
};

}  // namespace dlog::cli
