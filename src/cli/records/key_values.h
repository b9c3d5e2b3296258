/// `dlog kv` uses a compacted topic as a key-value store.
#pragma once

#include <vector>

namespace dlog::cli {

struct Command;
struct Invocation;

int kv_get(const Invocation& invocation);
int kv_put(const Invocation& invocation);
int kv_erase(const Invocation& invocation);
int kv_scan(const Invocation& invocation);
int kv_watch(const Invocation& invocation);

[[nodiscard]] std::vector<Command> key_value_commands();

}  // namespace dlog::cli
