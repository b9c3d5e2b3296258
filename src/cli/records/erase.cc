#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/records/handlers.h"
#include "cli/session.h"
#include "cli/settings.h"
#include "client/admin/delete_records.h"
#include "client/consumer/fetcher.h"
#include "client/partition_text.h"
#include "client/producer/producer.h"
#include "record/reader.h"
#include "schema/metric_packs.h"

namespace dlog::cli {

namespace {

struct ErasePlan {
    std::string topic;
    std::int32_t partition = 0;
    /// The record whose key is erased. If not set, all records before `before` are erased.
    std::optional<Offset> record;
    /// If not set, all records are erased.
    std::optional<Offset> before;
    bool is_json = false;
};

std::expected<ErasePlan, std::string> plan_erase(const Invocation& invocation) {
    ErasePlan plan{.topic = invocation.arguments.front(), .is_json = invocation.is_on("json")};
    if (invocation.is_given("before") == invocation.is_given("record")) {
        return unexpected("specify either --before OFFSET|end or --record OFFSET");
    }
    DLOG_TRY_ASSIGN(const std::int64_t partition,
                    whole_number("partition", invocation.option("partition"), 0, INT32_MAX));
    plan.partition = static_cast<std::int32_t>(partition);
    const std::string name = invocation.is_given("before") ? "before" : "record";
    const std::string text = invocation.option(name);
    if (name == "before" && text == "end") return plan;
    DLOG_TRY_ASSIGN(const std::int64_t offset, whole_number(name, text, 0, INT64_MAX));
    (name == "before" ? plan.before : plan.record) = Offset(offset);
    return plan;
}

/// Fetches the key of the record to erase. Fails if the record does not exist or has no key.
port::Task<client::Result<std::vector<std::uint8_t>>> key_of(Session& session,
                                                             const ErasePlan* plan) {
    const std::string place = client::partition_text(plan->topic, plan->partition) + " offset " +
                              std::to_string(plan->record->value);
    const auto reject = [&](const std::string& why) {
        return unexpected(
            client::Error{.kind = client::ErrorKind::kBadRequest, .detail = place + " " + why});
    };
    client::Fetcher fetcher(session.cluster, {});
    fetcher.assign(plan->topic, plan->partition, *plan->record);
    auto polled = co_await fetcher.poll(session.deadline());
    co_await fetcher.close();
    if (!polled) co_return unexpected(std::move(polled).error());
    record::ReaderScratch scratch;
    for (const client::Fetched& fetched : *polled) {
        if (fetched.error) co_return unexpected(*fetched.error);
        // The leader may still be downloading the record from tiered storage.
        if (fetched.next_offset == fetched.from && fetched.from < fetched.high_watermark)
            co_return reject("is not readable yet; try again");
        for (const ByteView batch : fetched.batches) {
            auto reader = record::BatchReader::open(batch, scratch);
            record::Record record;
            while (reader) {
                const auto more = reader->next(record);
                if (!more || !*more) break;
                if (record.offset != *plan->record) continue;
                if (!record.key) co_return reject("has no key: only --before can erase it");
                co_return std::vector<std::uint8_t>(record.key->begin(), record.key->end());
            }
        }
    }
    co_return reject("has no record");
}

struct Failure final : client::DeliveryListener {
    void delivered(const client::Delivery& delivery) override {
        if (delivery.error != nullptr) error = *delivery.error;
    }
    std::optional<client::Error> error;
};

port::Task<client::Result<void>> erase_key(Session& session, const ErasePlan* plan) {
    DLOG_CO_TRY_ASSIGN(const std::vector<std::uint8_t> key, co_await key_of(session, plan));
    Failure failure;
    client::ProducerConfig config{.delivery_timeout = session.timeout};
    config.may_create_topics = false;
    client::Producer producer(session.cluster, config, failure);
    producer.start();
    const auto sent = co_await producer.send({.topic = plan->topic,
                                              .partition = plan->partition,
                                              .key = ByteView(key),
                                              .value = std::nullopt,
                                              .headers = {}});
    co_await producer.flush();
    co_await producer.close();
    if (!sent) co_return unexpected(sent.error());
    if (failure.error) co_return unexpected(*failure.error);
    co_return client::Result<void>();
}

port::Task<int> erase(Session& session, ErasePlan plan) {
    client::Result<void> erased =
        plan.record ? co_await erase_key(session, &plan)
                    : co_await client::delete_records(session.cluster, plan.topic, plan.partition,
                                                      plan.before, session.deadline());
    if (!erased && !plan.record && erased.error().code == protocol::ErrorCode::kPolicyViolation) {
        erased.error().detail += "; check for a retention lock, a legal hold and cleanup.policy";
        if (plan.topic == schema::kPackedTopic)
            erased.error().detail += "; if it has packed samples, delete dlog_metrics__packs first";
    }
    std::vector<Outcome> outcomes;
    outcomes.emplace_back(client::partition_text(plan.topic, plan.partition), erased);
    co_return report(outcomes, "erased", plan.is_json);
}

}  // namespace

int topic_erase(const Invocation& invocation) {
    auto plan = plan_erase(invocation);
    if (!plan) return tell(kUsage, plan.error());
    return run_session(invocation,
                       [&](Session& session) { return erase(session, *std::move(plan)); });
}

}  // namespace dlog::cli
