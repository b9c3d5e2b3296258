/// A shard on a simulated host, for tests.
#pragma once

#include <memory>

#include "partition/shard.h"
#include "sim/world.h"

namespace dlog::partition {

struct ShardProgram final : sim::Program {
    ShardProgram(sim::Host& host, const ShardConfig& config) : shard(host.ports(), config) {}
    Shard shard;
};

/// For `sim::Host::boot`.
inline std::unique_ptr<sim::Program> start_shard(sim::Host& host, const ShardConfig& config) {
    auto program = std::make_unique<ShardProgram>(host, config);
    program->shard.start();
    return program;
}

inline Shard& shard_on(sim::Host& host) {
    return static_cast<ShardProgram&>(*host.program()).shard;
}

inline const PartitionKey kKey{"orders", {7, 42}, PartitionId(0)};

[[nodiscard]] inline port::Task<void> stop_shard(Shard& shard) {
    co_await shard.stop();
}

}  // namespace dlog::partition
