/// `dlog compliance report`.
#pragma once

namespace dlog::cli {

struct Invocation;

int compliance_report(const Invocation& invocation);

}  // namespace dlog::cli
