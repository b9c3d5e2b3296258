/// Tracks the delivery results of the records that a command produces.
#pragma once

#include <cstdint>
#include <optional>

#include "client/error.h"
#include "client/producer/producer.h"

namespace dlog::cli {

/// Counts delivered and failed records, and keeps the first error.
struct Deliveries final : client::DeliveryListener {
    void delivered(const client::Delivery& delivery) override {
        if (delivery.error == nullptr) {
            written += delivery.tags.size();
            return;
        }
        failed += delivery.tags.size();
        if (delivery.is_unknown) unknown += delivery.tags.size();
        if (!first_error) first_error = *delivery.error;
    }
    std::uint64_t written = 0;
    std::uint64_t failed = 0;
    std::uint64_t unknown = 0;
    std::optional<client::Error> first_error;
};

}  // namespace dlog::cli
