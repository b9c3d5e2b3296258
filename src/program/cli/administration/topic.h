/// `dlog topic`: creates, lists, describes, alters and deletes topics, and splits and merges their
/// partitions.
#pragma once

namespace dlog::cli {

struct Invocation;

[[nodiscard]] int topic_create(const Invocation& invocation);
[[nodiscard]] int topic_list(const Invocation& invocation);
[[nodiscard]] int topic_describe(const Invocation& invocation);
[[nodiscard]] int topic_alter(const Invocation& invocation);
[[nodiscard]] int topic_split(const Invocation& invocation);
[[nodiscard]] int topic_merge(const Invocation& invocation);
[[nodiscard]] int topic_delete(const Invocation& invocation);

}  // namespace dlog::cli
