#include "duck/freed_memory.h"

#include "duck/duckdb.h"

namespace dlog::duck {

void give_back_memory() {
    duckdb::Allocator::FlushAll();
}

}  // namespace dlog::duck
