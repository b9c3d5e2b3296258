/// `dlog view …`.
#pragma once

namespace dlog::cli {

struct Invocation;

[[nodiscard]] int view_list(const Invocation& invocation);
[[nodiscard]] int view_describe(const Invocation& invocation);

}  // namespace dlog::cli
