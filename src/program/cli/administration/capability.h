/// `dlog capability`: issues, narrows and inspects macaroons (docs/capabilities.md).
#pragma once

namespace dlog::cli {

struct Invocation;

int capability_issue(const Invocation& invocation);
int capability_narrow(const Invocation& invocation);
int capability_inspect(const Invocation& invocation);

}  // namespace dlog::cli
