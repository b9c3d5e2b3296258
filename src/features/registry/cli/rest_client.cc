#include "registry/cli/rest_client.h"

#include <utility>

#include "base/result.h"
#include "base/split.h"
#include "base/trim.h"
#include "cli/exit_code.h"
#include "client/admin/admin.h"
#include "crypto/digest/base64.h"
#include "node/hosts.h"
#include "protocol/messages/metadata.h"

namespace dlog::cli {

namespace {

constexpr std::size_t kRegistryReplyBytesMax = 64 << 20;

std::unexpected<int> rest_failure(int exit_code, std::string_view message) {
    return std::unexpected(tell(exit_code, message));
}

}  // namespace

bool RestClient::uses_tls() const {
    return session_.cluster.config().connection.why_denied != nullptr;
}

port::Task<RestResult<std::string>> RestClient::discover_url() {
    const auto listeners = co_await client::describe_settings(
        session_.cluster, {.name = "dlog:listeners"}, session_.deadline());
    if (!listeners) co_return std::unexpected(tell(listeners.error()));
    const std::string scheme = uses_tls() ? "https" : "http";
    std::string reason = "it has none";
    for (const client::Setting& setting : *listeners) {
        if (setting.value.value_or("").empty()) continue;
        if (setting.name == scheme) {
            co_return scheme + "://" + std::string(split_at(*setting.value, ',').front());
        }
        if (setting.name == scheme + ".error") reason = *setting.value;
    }
    co_return rest_failure(kFailed, "cannot find the cluster's " + scheme + " port: " + reason +
                                        "\n  give its address with --url");
}

RestResult<void> RestClient::prepare_credentials() {
    const client::AuthenticatorPtr& user = session_.cluster.config().connection.sign_in;
    if (user == nullptr) return {};
    if (!url_.is_secure && !node::is_loopback(url_.endpoint.host)) {
        return rest_failure(kFailed, "HTTP would send your credentials unencrypted to " +
                                         url_.endpoint.text() + "\n  connect with TLS");
    }
    const auto secret = user->secret();
    if (!secret) return rest_failure(kFailed, secret.error());
    authorization_ = user->mechanism == sasl::Mechanism::kOauthBearer
                         ? "Bearer " + *secret
                         : "Basic " + digest::to_base64(as_bytes(user->user + ':' + *secret));
    return {};
}

/// Behind a tunnel or a port mapping, the advertised address may be that of another cluster.
port::Task<RestResult<void>> RestClient::verify_cluster() {
    const auto metadata =
        co_await session_.cluster.call_any(protocol::MetadataRequest(), session_.deadline());
    if (!metadata) co_return std::unexpected(tell(metadata.error()));
    DLOG_CO_TRY_ASSIGN(const http::Reply reply, co_await send("GET", "schemas/types", ""));
    if (metadata->message.cluster_id == reply.header("dlog-cluster-id")) co_return {};
    co_return rest_failure(kFailed, "the address " + url_.endpoint.text() +
                                        " belongs to another cluster\n  use --url");
}

port::Task<RestResult<void>> RestClient::connect(std::string url) {
    const bool is_discovered = url.empty();
    if (is_discovered) {
        DLOG_CO_TRY_ASSIGN(url, co_await discover_url());
    }
    auto parsed = http::parse_url(url.ends_with('/') ? url : url + '/');
    if (!parsed) co_return rest_failure(kUsage, "--url: " + parsed.error());
    if (parsed->is_secure != uses_tls()) {
        co_return rest_failure(kUsage, "--url must begin with https:// if, and only if, TLS is on");
    }
    url_ = *std::move(parsed);
    DLOG_CO_TRY(prepare_credentials());
    if (is_discovered) co_return co_await verify_cluster();
    co_return {};
}

port::Task<RestResult<http::Reply>> RestClient::send(std::string method, std::string target,
                                                     std::string body) {
    http::Call request = http::single_call(method, url_, session_.timeout);
    request.target += target;
    request.body = Buffer::copy_of(as_bytes(body));
    request.reply_bytes_max = kRegistryReplyBytesMax;
    request.headers.emplace_back("Content-Type", "application/vnd.schemaregistry.v1+json");
    request.headers.emplace_back("Confluent-Accept-Unknown-Properties", "true");
    if (!authorization_.empty()) request.headers.emplace_back("Authorization", authorization_);
    auto reply = co_await http_.send(std::move(request));
    if (!reply) {
        co_return rest_failure(kUnreachable,
                               url_.endpoint.text() + ": " + reply.error().text +
                                   (method == "GET" ? "" : "; the outcome is unknown"));
    }
    if (reply->status == 200) co_return *std::move(reply);
    const auto error = confluent::parse_object(reply->body).value_or(confluent::Json());
    const auto message = confluent::string_member(error, "message").value_or(std::nullopt);
    co_return rest_failure(kFailed, message.value_or(std::string(trim(reply->body))));
}

port::Task<RestResult<confluent::Json>> RestClient::call(std::string method, std::string target,
                                                         confluent::Json body) {
    const std::string text = body.is_null() ? "" : confluent::to_text(body);
    DLOG_CO_TRY_ASSIGN(const auto reply, co_await send(std::move(method), std::move(target), text));
    auto json = confluent::parse_json(reply.body);
    if (!json) co_return rest_failure(kFailed, "bad response: " + json.error().message);
    co_return *std::move(json);
}

}  // namespace dlog::cli
