#include "federation/cli/federator/rpc.h"

#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "base/hex.h"
#include "base/json.h"
#include "base/parse_number.h"
#include "base/text.h"
#include "crypto/digest/base64.h"
#include "crypto/digest/named_hash.h"
#include "federation/cometbft/json.h"
#include "federation/member/report.h"
#include "http/server.h"

namespace dlog::federator {

namespace {

constexpr std::size_t kRequestBytesMax = 256 << 10;

http::Response json_response(std::string body) {
    return {.content_type = "application/json", .body = std::move(body) + '\n'};
}

struct RpcCall {
    std::string id = "-1";  ///< As JSON.
    std::string method = {};
    std::string height = {};  ///< Empty for the latest.
};

http::Response rpc_error(const RpcCall& call, int code, const std::string& message) {
    const std::string error = json_object({{"code", std::to_string(code)},
                                           {"message", json_string(message)},
                                           {"data", json_string(message)}});
    return json_response(json_object({{"jsonrpc", "\"2.0\""}, {"id", call.id}, {"error", error}}));
}

/// A malformed request has no method.
RpcCall parse_call(const std::string& body) {
    RpcCall call;
    const auto json = nlohmann::json::parse(body, nullptr, false);
    if (!json.is_object()) return call;
    if (const auto id = json.find("id"); id != json.end() && id->is_primitive())
        call.id = id->dump();
    const auto method = json.find("method");
    if (method != json.end() && method->is_string()) call.method = *method;
    const auto params = json.find("params");
    if (params == json.end()) return call;
    const auto height = params->is_array() ? params->begin() : params->find("height");
    if (height == params->end() || height->is_null()) return call;
    call.height = height->is_string()   ? height->get<std::string>()
                  : height->is_number() ? height->dump()
                                        : "?";
    return call;
}

/// CometBFT's light client does not start without a WebSocket, but uses it only to relay
/// subscriptions. So the handshake succeeds (RFC 6455 §4.2.2), and a normal closure follows.
http::Response open_and_close_websocket(const http::RequestHead& head) {
    const std::string* const key = head.header("sec-websocket-key");
    if (key == nullptr) return http::rejection(400);
    const auto digest = digest::hash_of(digest::NamedHash::kSha1,
                                        as_bytes(*key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"));
    if (!digest) return http::rejection(501);
    const std::string closure =
        "\x03\xe8"
        "subscriptions are not supported";
    return {.status = 101,
            .headers = {{"Upgrade", "websocket"},
                        {"Connection", "Upgrade"},
                        {"Sec-WebSocket-Accept", digest::to_base64(*digest)}},
            .body = std::string{'\x88', static_cast<char>(closure.size())} + closure};
}

class RpcHandler final : public http::Handler {
  public:
    RpcHandler(Driver& driver, Archive& archive) : driver_(driver), archive_(archive) {}

    std::size_t body_bytes_max(const http::RequestHead& head) const override {
        return head.method == "POST" ? kRequestBytesMax : 0;
    }

    Task<http::Response> answer(http::Request request) override {
        const std::string& path = request.head.path;
        const auto parameter = [&](std::string_view name) {
            const std::string* const value = request.head.parameter(name);
            return value == nullptr ? std::string() : *value;
        };
        if (request.head.method == "POST") {
            if (path == "/transaction") co_return submit(request.body);
            if (path == "/") co_return co_await light_block(parse_call(request.body));
        } else if (request.head.method != "GET") {
            co_return http::method_not_allowed("GET, HEAD, POST");
        } else if (path == "/commit" || path == "/validators") {
            co_return co_await light_block(
                {.method = path.substr(1), .height = parameter("height")});
        } else if (path == "/websocket") {
            co_return open_and_close_websocket(request.head);
        } else if (path == "/account") {
            co_return account(parameter("name"));
        } else if (path == "/status") {
            co_return json_response(
                status_json(driver_.member(), driver_.now(), driver_.problems()));
        } else if (path == "/metrics") {
            co_return http::Response{
                .content_type = "text/plain; version=0.0.4; charset=utf-8",
                .body = status_metrics(driver_.member(), driver_.now(), driver_.problems())};
        }
        co_return http::rejection(404);
    }

  private:
    Task<http::Response> light_block(RpcCall call) {
        // The codes are those of JSON-RPC 2.0 §5.1.
        if (call.method != "commit" && call.method != "validators") {
            co_return rpc_error(call, -32601, "only the methods commit and validators exist");
        }
        const Height last = driver_.member().stored_state()->height;
        const auto height =
            call.height.empty() ? std::max<Height>(last, 1) : parse_as<Height>(call.height);
        if (height < 1) co_return rpc_error(call, -32602, "height must be a positive integer");
        if (height > last) {
            // CometBFT's light client recognizes this text.
            co_return rpc_error(
                call, -32603,
                "height " + std::to_string(*height) +
                    " must be less than or equal to the current blockchain height " +
                    std::to_string(last));
        }
        const auto stored = co_await archive_.block(*height);
        if (!stored) co_return rpc_error(call, -32603, stored.error().text());
        const auto& [header, commit, validators, next_validators] = stored->light;
        const std::string result = call.method == "commit"
                                       ? cometbft::commit_json(header, commit, validators)
                                       : cometbft::validators_json(*height, validators);
        co_return json_response(
            json_object({{"jsonrpc", "\"2.0\""}, {"id", call.id}, {"result", result}}));
    }

    http::Response account(const std::string& name) const {
        const chain::State& state = *driver_.member().stored_state();
        const auto found = state.accounts.find(name);
        if (found == state.accounts.end())
            return http::say(404, "there is no account " + printable(name));
        const chain::Account& account = found->second;
        const auto key_json = [](const chain::PublicKey& key) { return json_string(hex(key)); };
        return json_response(
            json_object({{"federation", json_string(state.chain_id)},
                         {"height", std::to_string(state.height)},
                         {"name", json_string(name)},
                         {"balance", std::to_string(account.balance)},
                         {"threshold", std::to_string(account.threshold)},
                         {"keys", json_array(account.keys, key_json)},
                         {"nonce", std::to_string(account.nonce)},
                         {"last_transaction", key_json(account.last_transaction)}}));
    }

    http::Response submit(const std::string& body) {
        const auto transaction = chain::Transaction::from_json(body);
        if (!transaction) return http::say(400, printable(transaction.error()));
        const auto rejection = driver_.step(member::Submit{*transaction}).rejection;
        if (rejection) return http::say(422, printable(*rejection));
        return json_response(json_object({{"id", json_string(hex(transaction->id()))}}));
    }

    Driver& driver_;
    Archive& archive_;
};

}  // namespace

Task<void> serve_rpc(Driver& driver, Archive& archive, port::Listener& listener) {
    http::Server server(driver.ports());
    while (!driver.stopping.is_raised()) {
        auto connection = co_await listener.accept();
        if (connection) {
            server.serve(*std::move(connection), std::make_unique<RpcHandler>(driver, archive));
        } else {
            static_cast<void>(co_await driver.pause(milliseconds(100)));
        }
    }
    server.close();
    co_await server.drain();
}

}  // namespace dlog::federator
