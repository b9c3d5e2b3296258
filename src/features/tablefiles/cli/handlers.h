/// `dlog table` manages table files: memory-mappable snapshots of compacted topics.
#pragma once

namespace dlog::cli {

struct Invocation;

int table_build(const Invocation& invocation);
int table_follow(const Invocation& invocation);
int table_get(const Invocation& invocation);
int table_info(const Invocation& invocation);
int table_verify(const Invocation& invocation);

}  // namespace dlog::cli
