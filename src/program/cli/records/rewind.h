/// `dlog topic rewind`.
#pragma once

namespace dlog::cli {

struct Invocation;

[[nodiscard]] int topic_rewind(const Invocation& invocation);

}  // namespace dlog::cli
