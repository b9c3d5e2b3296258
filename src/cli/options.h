/// Options that commands of several modules share.
#pragma once

#include "cli/command.h"

namespace dlog::cli {

inline Option bootstrap_option() {
    return {.name = "bootstrap",
            .letter = 'b',
            .value_name = "HOST:PORT",
            .documentation = "The bootstrap broker. DLOG_BOOTSTRAP sets it for all commands.",
            .default_value = "127.0.0.1:9092"};
}

inline Option setting_option() {
    return {.name = "setting",
            .letter = 'X',
            .value_name = "NAME=VALUE",
            .documentation =
                "A connection setting, by its librdkafka name, such as security.protocol, "
                "sasl.username or ssl.ca.location.",
            .is_repeated = true};
}

inline Option timeout_option() {
    return {.name = "timeout-ms",
            .value_name = "N",
            .documentation = "The time to wait for a broker's response, in milliseconds.",
            .default_value = "30000"};
}

/// The timeout option of commands that run statements. It limits statements only if it is given.
inline Option statement_timeout_option() {
    Option option = timeout_option();
    option.documentation += " If given, it is also the statement timeout.";
    return option;
}

inline Option json_option() {
    return {.name = "json", .documentation = "Print the output as JSON."};
}

inline Option acks_option() {
    return {.name = "acks",
            .value_name = "0|1|all",
            .documentation =
                "The acknowledgement to wait for: none (0), the leader (1), or a quorum of "
                "replicas (all).",
            .default_value = "all",
            .choices = "0|1|all"};
}

inline Option compression_option() {
    return {.name = "compression",
            .letter = 'z',
            .value_name = "CODEC",
            .documentation = "The compression codec.",
            .default_value = "none",
            .choices = "none|gzip|snappy|lz4|zstd"};
}

inline Option idempotent_option() {
    return {.name = "idempotent",
            .documentation = "Use idempotent writes, so that retries cannot create duplicates.",
            .is_on_by_default = true};
}

/// See kafka/internal_topics.h.
inline Option internal_option() {
    return {.name = "internal",
            .documentation = "Allow this on internal topics, such as __consumer_offsets."};
}

}  // namespace dlog::cli
