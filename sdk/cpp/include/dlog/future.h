/// Delivery reports as `std::future`. Not included by <dlog/client.h>: <future> is slow to compile,
/// and one shared state per record makes this the most expensive kind of report.
///
///     std::future<dlog::Result<dlog::Delivery>> written = dlog::send_future(*producer, record);
#pragma once

#include <future>
#include <utility>

#include "dlog/producer.h"

namespace dlog {

/// Calls `Producer::send`, and blocks as it does. If the send fails, the future is ready at once
/// with that error. Do not wait for the future on the client thread, which fulfils it.
[[nodiscard]] inline std::future<Result<Delivery>> send_future(Producer& producer,
                                                               const ProducerRecord& record) {
    std::promise<Result<Delivery>> promise;
    std::future<Result<Delivery>> future = promise.get_future();
    struct Keep {
        std::promise<Result<Delivery>> promise;
        void operator()(const Result<Delivery>& outcome) { promise.set_value(outcome); }
    };
    Result<void> taken = producer.send(record, Keep{std::move(promise)});
    if (!taken) {
        std::promise<Result<Delivery>> refused;
        future = refused.get_future();
        refused.set_value(std::unexpected(std::move(taken).error()));
    }
    return future;
}

}  // namespace dlog
