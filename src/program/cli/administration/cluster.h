/// `dlog cluster`: cluster status, membership and replica placement.
#pragma once

namespace dlog::cli {

struct Invocation;

[[nodiscard]] int cluster_status(const Invocation& invocation);
[[nodiscard]] int cluster_add(const Invocation& invocation);
[[nodiscard]] int cluster_drain(const Invocation& invocation);
[[nodiscard]] int cluster_resume(const Invocation& invocation);
[[nodiscard]] int cluster_remove(const Invocation& invocation);
[[nodiscard]] int cluster_upgrade(const Invocation& invocation);
[[nodiscard]] int cluster_balance(const Invocation& invocation);
[[nodiscard]] int cluster_loss(const Invocation& invocation);
[[nodiscard]] int cluster_secret(const Invocation& invocation);
[[nodiscard]] int cluster_local(const Invocation& invocation);

}  // namespace dlog::cli
