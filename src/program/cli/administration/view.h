/// `dlog view`: shows the state of views and continuous queries.
#pragma once

namespace dlog::cli {

struct Invocation;

[[nodiscard]] int view_list(const Invocation& invocation);
[[nodiscard]] int view_describe(const Invocation& invocation);

}  // namespace dlog::cli
