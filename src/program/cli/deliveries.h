/// Counts how many of the records that a command sends are written.
#pragma once

#include <cstdint>
#include <optional>

#include "client/error.h"
#include "client/producer/producer.h"

namespace dlog::cli {

/// Counts what was delivered and keeps the first failure.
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
