/// Converts Kafka client errors to SQL errors.
#pragma once

#include <string>

#include "client/error.h"
#include "contract/error.h"
#include "metadata/controller.h"

namespace dlog::supervisor {

/// Whether the error means that the coordinator has aborted the producer's transaction, or has
/// forgotten the producer.
[[nodiscard]] bool is_fenced(const client::Error& error);
[[nodiscard]] contract::Error engine_error(const client::Error& error);
/// Converts the controller's rejection of a DDL request that has no effect.
[[nodiscard]] contract::Error catalog_error(const metadata::Rejection& rejection);
[[nodiscard]] contract::Error disk_full();
[[nodiscard]] contract::Error statement_cancelled();
[[nodiscard]] contract::Error session_ended();
[[nodiscard]] contract::Error no_such_topic(const std::string& name);
/// Returns the error 40001 for a table that was dropped while a transaction used it.
[[nodiscard]] contract::Error was_dropped(const std::string& name);
/// `action` is a verb such as "read".
[[nodiscard]] contract::Error not_allowed(const std::string& action, const std::string& topic);

/// The error of a node without a metadata lease. `action` follows "cannot".
[[nodiscard]] std::unexpected<contract::Error> outdated_metadata(std::string_view action);

}  // namespace dlog::supervisor
