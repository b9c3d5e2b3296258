#include "partition/flusher.h"

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "port/spawn.h"
#include "sim/world.h"

namespace dlog::partition {
namespace {

using port::DiskResult;
using port::FilePtr;
using port::Task;

Task<void> make_file(port::Disk& disk, std::string path, FilePtr& file) {
    file = *co_await port::write_file(disk, std::move(path), Buffer::copy_of(as_bytes("text")));
}

Task<void> sync(Flusher& flusher, FilePtr file, std::optional<DiskResult<void>>& answer) {
    std::vector<FilePtr> files;
    files.push_back(std::move(file));
    answer = co_await flusher.sync(std::move(files), {});
}

TEST_CASE("a file that the device refuses fails only the syncs that were to cover it") {
    sim::World world(1);
    sim::Host& host = world.add_host("node");
    port::Ports& ports = host.ports();
    Flusher flusher(ports);
    FilePtr refused;
    FilePtr sound;
    std::optional<DiskResult<void>> answers[3];
    ports.spawn.spawn(make_file(ports.disk, "refused", refused));
    ports.spawn.spawn(make_file(ports.disk, "sound", sound));
    world.run_for(seconds(1));

    host.disk().options.sync_error = {.one_in = 1};
    ports.spawn.spawn(sync(flusher, refused, answers[0]));
    world.run_for(seconds(1));
    host.disk().options.sync_error = {};
    ports.spawn.spawn(sync(flusher, refused, answers[1]));
    ports.spawn.spawn(sync(flusher, sound, answers[2]));
    world.run_for(seconds(1));
    const DiskResult<void> failure = std::unexpected(port::DiskError::kIo);
    CHECK(answers[0] == failure);
    CHECK(answers[1] == failure);
    CHECK(answers[2] == DiskResult<void>());
    CHECK(flusher.requests() == 3);
}

}  // namespace
}  // namespace dlog::partition
