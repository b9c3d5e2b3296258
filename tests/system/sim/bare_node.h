/// Steps on a node that the levels without a broker share.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "history.h"
#include "partition/partition.h"
#include "port/ports.h"
#include "port/task.h"
#include "sim/world.h"

namespace dlog::port {
class Disk;
}

namespace dlog::simtest {

/// The host's ports, with another disk.
[[nodiscard]] port::Ports ports_with(sim::Host& host, port::Disk& disk);

/// Makes the data folder, as a node's start does. Returns false if the disk refuses.
port::Task<bool> make_dir(port::Disk* disk, std::string data_dir);

/// The bytes of one read; empty after an error, which is returned.
port::Task<partition::Result<std::vector<std::uint8_t>>> read_bytes(
    port::Disk* disk, partition::PartitionPtr partition, partition::ReadRequest request,
    History* history);

}  // namespace dlog::simtest
