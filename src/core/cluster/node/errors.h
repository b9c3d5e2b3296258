/// The single mapping from the modules' errors to Kafka error codes.
#pragma once

#include "partition/partition.h"
#include "protocol/error_code.h"
#include "record/error.h"

namespace dlog::node {

[[nodiscard]] protocol::ErrorCode error_code_of(partition::Error error);
[[nodiscard]] protocol::ErrorCode error_code_of(record::Error error);

}  // namespace dlog::node
