/// `dlog txn`: lists, describes and aborts transactions.
#pragma once

namespace dlog::cli {

struct Invocation;

[[nodiscard]] int txn_list(const Invocation& invocation);
[[nodiscard]] int txn_describe(const Invocation& invocation);
[[nodiscard]] int txn_find_hanging(const Invocation& invocation);
[[nodiscard]] int txn_abort(const Invocation& invocation);

}  // namespace dlog::cli
