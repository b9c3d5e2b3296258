#include "duck/freed_memory.h"

#include "duck/duckdb.h"

namespace dlog::duck {

void release_free_memory() {
    duckdb::Allocator::FlushAll();
}

}  // namespace dlog::duck
