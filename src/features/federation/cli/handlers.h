/// The commands `dlog federation`.
#pragma once

#include <string_view>

namespace dlog::cli {

struct Invocation;

int federation_key(const Invocation& invocation);
int federation_init(const Invocation& invocation);
int federation_run(const Invocation& invocation);
int federation_local(const Invocation& invocation);
int federation_status(const Invocation& invocation);
int federation_prove(const Invocation& invocation);
int federation_submit(const Invocation& invocation);
int federation_sign(const Invocation& invocation);

/// True if `dlog verify` was given a genesis file, or the receipt of a federated topic.
[[nodiscard]] bool is_federated_verification(const Invocation& invocation);
int verify_federated(const Invocation& invocation);

}  // namespace dlog::cli
