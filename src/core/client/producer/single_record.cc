#include "client/producer/single_record.h"

#include <optional>
#include <utility>

#include "base/result.h"

namespace dlog::client {

namespace {

struct Outcome final : DeliveryListener {
    void delivered(const Delivery& delivery) override {
        place = {.partition = delivery.partition, .offset = delivery.base_offset};
        if (delivery.error != nullptr) error = *delivery.error;
        is_unknown = delivery.is_unknown;
    }
    RecordLocation place;
    std::optional<Error> error;
    bool is_unknown = false;
};

}  // namespace

port::Task<Result<RecordLocation>> write_single(Cluster& cluster, ProducerConfig config,
                                                ProducerRecord record, bool* is_unknown) {
    Outcome outcome;
    Producer producer(cluster, std::move(config), outcome);
    producer.start();
    const auto sent = co_await producer.send(record);
    co_await producer.flush();
    co_await producer.close();
    if (is_unknown != nullptr) *is_unknown = outcome.is_unknown;
    if (!sent) co_return unexpected(sent.error());
    if (outcome.error) co_return unexpected(*std::move(outcome.error));
    co_return outcome.place;
}

}  // namespace dlog::client
