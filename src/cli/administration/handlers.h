/// The handlers of this module's commands. Each returns the exit code.
#pragma once

namespace dlog::cli {

struct Invocation;

/// `dlog acl`: adds, deletes, lists and tests ACLs.
int acl_add(const Invocation& invocation);
int acl_delete(const Invocation& invocation);
int acl_list(const Invocation& invocation);
int acl_test(const Invocation& invocation);

/// The commands `dlog autopilot` and `dlog autopilot mode`.
[[nodiscard]] int autopilot_status(const Invocation& invocation);
[[nodiscard]] int autopilot_mode(const Invocation& invocation);

/// `dlog capability`: issues, narrows and inspects macaroons (docs/guides/cluster/capabilities.md).
int capability_issue(const Invocation& invocation);
int capability_narrow(const Invocation& invocation);
int capability_inspect(const Invocation& invocation);

/// `dlog cluster`: cluster status, membership and replica placement.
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

/// `dlog compliance report`.
int compliance_report(const Invocation& invocation);

/// `dlog config`: shows and changes topic and node settings.
[[nodiscard]] int config_get(const Invocation& invocation);
[[nodiscard]] int config_subscriptions(const Invocation& invocation);
[[nodiscard]] int config_set(const Invocation& invocation);

/// `dlog group`: lists, describes, resets and deletes consumer groups.
[[nodiscard]] int group_list(const Invocation& invocation);
[[nodiscard]] int group_describe(const Invocation& invocation);
[[nodiscard]] int group_reset(const Invocation& invocation);
[[nodiscard]] int group_delete(const Invocation& invocation);

/// `dlog quota`: lists, sets and deletes client quotas.
int quota_list(const Invocation& invocation);
int quota_set(const Invocation& invocation);
int quota_delete(const Invocation& invocation);

/// `dlog role`: manages roles, which let users and groups share ACLs.
int role_create(const Invocation& invocation);
int role_delete(const Invocation& invocation);
int role_list(const Invocation& invocation);
int role_grant(const Invocation& invocation);
int role_revoke(const Invocation& invocation);

/// `dlog tenant`.
int tenant_create(const Invocation& invocation);
int tenant_list(const Invocation& invocation);
int tenant_describe(const Invocation& invocation);
int tenant_alter(const Invocation& invocation);
int tenant_delete(const Invocation& invocation);

/// `dlog token`: manages delegation tokens, which let programs act for a user for a limited time.
int token_create(const Invocation& invocation);
int token_list(const Invocation& invocation);
int token_renew(const Invocation& invocation);
int token_expire(const Invocation& invocation);

/// `dlog topic`: creates, lists, describes, alters and deletes topics, and splits and merges their
/// partitions.
[[nodiscard]] int topic_create(const Invocation& invocation);
[[nodiscard]] int topic_list(const Invocation& invocation);
[[nodiscard]] int topic_describe(const Invocation& invocation);
[[nodiscard]] int topic_alter(const Invocation& invocation);
[[nodiscard]] int topic_split(const Invocation& invocation);
[[nodiscard]] int topic_merge(const Invocation& invocation);
[[nodiscard]] int topic_delete(const Invocation& invocation);

/// `dlog txn`: lists, describes and aborts transactions.
[[nodiscard]] int txn_list(const Invocation& invocation);
[[nodiscard]] int txn_describe(const Invocation& invocation);
[[nodiscard]] int txn_find_hanging(const Invocation& invocation);
[[nodiscard]] int txn_abort(const Invocation& invocation);

/// `dlog view`: shows the state of views and continuous queries.
[[nodiscard]] int view_list(const Invocation& invocation);
[[nodiscard]] int view_describe(const Invocation& invocation);

/// `dlog whoami`: shows the principal that this client is authenticated as.
int whoami(const Invocation& invocation);

}  // namespace dlog::cli
