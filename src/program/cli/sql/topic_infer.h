/// `dlog topic infer` infers columns from a topic's records.
#pragma once

namespace dlog::cli {

struct Invocation;

int topic_infer(const Invocation& invocation);

}  // namespace dlog::cli
