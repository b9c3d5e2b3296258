/// `dlog whoami`: shows the principal that this client is authenticated as.
#pragma once

namespace dlog::cli {

struct Invocation;

int whoami(const Invocation& invocation);

}  // namespace dlog::cli
