/// `dlog kv` uses a compacted topic as a key-value store.
#pragma once

namespace dlog::cli {

struct Invocation;

int kv_get(const Invocation& invocation);
int kv_put(const Invocation& invocation);
int kv_erase(const Invocation& invocation);
int kv_scan(const Invocation& invocation);
int kv_watch(const Invocation& invocation);

}  // namespace dlog::cli
