/// A node's settings for tiered storage.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/time.h"
#include "port/ports.h"

namespace dlog::objects {
class Store;
}

namespace dlog::node {

struct TierSettings {
    /// tier.url, which `objects::check_location` has accepted, so it contains no secret.
    std::string url = {};
    /// Returns the store for the core that has the ports. It is called once for each, on core 0.
    std::function<std::shared_ptr<objects::Store>(const port::Ports&)> make_store = {};

    std::uint64_t cache_bytes = 256 << 20;   ///< tier.cache.bytes, all cores together
    std::uint64_t segment_bytes = 64 << 20;  ///< tier.segment.bytes
    Duration segment_age = seconds(600);     ///< tier.segment.ms
    /// tier.upload.bytes.per.second, all cores together; 0 for no limit.
    std::uint64_t upload_bytes_per_second = 0;
    /// tier.delete.delay.ms: the time between unlisting a remote segment and deleting it.
    Duration delete_delay = seconds(60);
    /// tier.orphan.age.ms: how long an object must have been unlisted before it is collected.
    Duration orphan_age = seconds(86'400);
    /// tier.interval.ms: how often partitions are checked. Retries back off from this time.
    Duration interval = seconds(1);
    /// tier.verify.replicas=all: followers also download the records that they are about to drop.
    bool followers_verify = true;

    /// The number of list entries in a page. Only tests change it.
    std::size_t page_entries = 1000;
    /// The bytes of a remote segment that one hash covers. Only tests change it.
    std::size_t chunk_bytes = 1 << 20;
};

}  // namespace dlog::node
