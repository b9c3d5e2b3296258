#include "pipelines/target.h"

#include <optional>
#include <utility>

#include "base/json.h"
#include "base/result.h"
#include "base/text.h"
#include "cel/rules/record_rule.h"
#include "cel/value.h"
#include "http/client.h"
#include "port/spawn.h"
#include "port/stop_signal.h"
#include "tls/secure_net.h"
#include "web/receiver.h"

namespace dlog::pipelines {

namespace {

using port::Task;
using Opened = std::expected<void, std::string>;
using Delivered = std::expected<transform::Output, std::string>;
using RecordSpan = std::span<const record::Record>;

constexpr Duration kWebhookTimeout = seconds(10);

class TopicTarget final : public Target {
  public:
    explicit TopicTarget(const Plan& plan) : output_count_(plan.outputs.size()) {}

    Task<Delivered> deliver(RecordSpan records, std::int32_t /*partition*/) override {
        transform::Output output;
        output.consumed = records.size();
        for (const record::Record& record : records) {
            for (std::uint32_t i = 0; i < output_count_; ++i) output.records.push_back({i, record});
        }
        co_return output;
    }

  private:
    const std::size_t output_count_;
};

class FunctionTarget final : public Target {
  public:
    FunctionTarget(Context& context, const Plan& plan, std::string_view module) {
        const schema::Pipeline& pipeline = plan.pipeline;
        transform::Definition definition{
            .name = pipeline.function.empty() ? plan.name() : pipeline.function,
            .module = Buffer::copy_of(as_bytes(module)),
            .environment = {},
            .input = pipeline.input,
            .outputs = pipeline.outputs,
            .signature = pipeline.signature};
        for (const auto& [name, value] : pipeline.environment)
            definition.environment.push_back(name + '=' + value);
        transformer_ = context.settings.make_transformer(std::move(definition));
    }

    Task<Opened> open() override { return transformer_->load(); }
    Task<void> close() override { return transformer_->stop(); }

    Task<Delivered> deliver(RecordSpan records, std::int32_t /*partition*/) override {
        transform::Input input;
        for (const record::Record& record : records) input.add(record);
        return transformer_->transform(std::move(input));
    }

  private:
    std::unique_ptr<transform::Transformer> transformer_;
};

/// Follows no redirects, which could lead to a host that is not allowed, and never shows the body
/// of a response.
class WebhookTarget final : public Target {
  public:
    WebhookTarget(const port::Ports& ports, const Plan& plan) : ports_(ports), plan_(plan) {}

    Task<Opened> open() override {
        // For https, this reads the system's certificate authorities.
        co_await ports_.spawn.offload([this] {
            receiver_ = web::parse_receiver(web::Receiver::Kind::kWebhook, plan_.pipeline.webhook);
        });
        if (!receiver_) co_return unexpected(receiver_.error());
        std::shared_ptr<port::Net> net;
        if (receiver_->credentials != nullptr) {
            net = std::make_shared<tls::SecureNet>(
                ports_, receiver_->credentials,
                tls::SecureOptions{.complaint = "a webhook's server is not trusted"});
        }
        client_.emplace(ports_, std::move(net));
        co_return Opened();
    }

    Task<void> close() override {
        closing_.raise();
        co_return;
    }

    Task<Delivered> deliver(RecordSpan records, std::int32_t partition) override {
        transform::Output output;
        const auto reply = co_await client_->send(call_for(records.front(), partition));
        if (!reply) {
            output.failure = receiver_->name() + ": " + reply.error().text;
            if (reply.error().error == port::NetError::kDenied && receiver_->url.is_secure)
                *output.failure += ": the TLS handshake failed, so check the server's certificate";
        } else if (reply->status / 100 != 2) {
            output.failure =
                receiver_->name() + " responded with the status " + std::to_string(reply->status);
        } else {
            output.consumed = 1;
        }
        co_return output;
    }

  private:
    http::Call call_for(const record::Record& record, std::int32_t partition) {
        http::Call call = http::single_call("POST", receiver_->url, kWebhookTimeout);
        std::erase_if(call.headers, [](const auto& field) { return field.first == "Connection"; });
        call.headers.emplace_back("Content-Type", "application/json");
        call.headers.emplace_back("Idempotency-Key", plan_.name() + '/' + plan_.input.id + '/' +
                                                         std::to_string(partition) + '/' +
                                                         std::to_string(record.offset.value));
        if (!receiver_->authorization.empty())
            call.headers.emplace_back("Authorization", receiver_->authorization);
        call.body = Buffer::copy_of(as_bytes(webhook_body(plan_, record, partition)));
        call.stopping = &closing_;
        return call;
    }

    const port::Ports ports_;
    const Plan& plan_;
    std::expected<web::Receiver, std::string> receiver_;
    port::StopSignal closing_;
    std::optional<http::Client> client_;
};

bool has_json_value(const record::Record& record) {
    if (!record.value || !is_utf8(as_text(*record.value))) return false;
    cel::Evaluation evaluation(rules::RecordRule::steps_max(record));
    return !cel::Value::json(as_text(*record.value), evaluation).is_error();
}

}  // namespace

Task<Opened> Target::open() {
    co_return Opened();
}

Task<void> Target::close() {
    co_return;
}

std::unique_ptr<Target> make_target(Context& context, const Plan& plan, std::string_view module) {
    if (plan.pipeline.is_function()) return std::make_unique<FunctionTarget>(context, plan, module);
    if (plan.pipeline.webhook.empty()) return std::make_unique<TopicTarget>(plan);
    return std::make_unique<WebhookTarget>(context.core.ports, plan);
}

std::string webhook_body(const Plan& plan, const record::Record& record, std::int32_t partition) {
    std::vector<std::string> headers;
    for (record::RecordHeaders rest = record.headers; rest.count() > 0;) {
        const record::RecordHeader header = rest.next();
        headers.push_back(
            json_object({{"key", json_bytes(header.key)}, {"value", json_bytes(header.value)}}));
    }
    return json_object({{"trigger", json_string(plan.name())},
                        {"topic", json_string(plan.input.name)},
                        {"partition", std::to_string(partition)},
                        {"offset", std::to_string(record.offset.value)},
                        {"timestamp", std::to_string(record.timestamp.ms)},
                        {"key", json_bytes(record.key)},
                        {"value", has_json_value(record) ? std::string(as_text(*record.value))
                                                         : json_bytes(record.value)},
                        {"headers", json_array(headers)}});
}

}  // namespace dlog::pipelines
