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

/// `dlog verify RECEIPT [FILE] --genesis FILE`.
int verify_federated(const Invocation& invocation);

}  // namespace dlog::cli
