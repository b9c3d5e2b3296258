/// Parses the --acks option.
#pragma once

#include <string_view>

#include "client/producer/producer.h"

namespace dlog::cli {

/// `text` is one of the option's values: "0", "1" or "all".
[[nodiscard]] inline client::Acks acks_of(std::string_view text) {
    if (text == "0") return client::Acks::kNone;
    return text == "1" ? client::Acks::kLeader : client::Acks::kAll;
}

}  // namespace dlog::cli
