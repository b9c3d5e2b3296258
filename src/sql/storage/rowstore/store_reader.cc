#include "rowstore/store_reader.h"

#include <chrono>
#include <utility>

namespace dlog::duck {

void StoreReader::stop_if_unwanted() const {
    if (is_unwanted) throw duckdb::InterruptException();
}

void StoreReader::wait_for(std::unique_lock<std::timed_mutex>& lock) const {
    while (!lock.try_lock() && !lock.try_lock_for(std::chrono::milliseconds(20)))
        stop_if_unwanted();
}

std::unique_ptr<contract::Cursor> StoreReader::read(std::int32_t partition,
                                                    contract::OffsetRange range) const {
    return log.read({.topic = topic,
                     .partition = partition,
                     .range = std::move(range),
                     .needs_headers = topic->strategy.needs_headers(),
                     .must_be_complete = true});
}

}  // namespace dlog::duck
