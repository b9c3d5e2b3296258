#include "tiers/node/reader/verified_download.h"

#include <doctest/doctest.h>

#include <string>

#include "broker/testing_tiers.h"
#include "sim/run_task.h"
#include "tiers/testing_segment.h"

namespace dlog::tierreader {
namespace {

port::Task<void> verify_into(Downloader downloader, tiers::RemoteSegment segment,
                             std::string* problem) {
    const auto verified = co_await downloader.verify(segment);
    *problem = verified ? "" : verified.error().text;
}

TEST_CASE("verification names the object in which any byte is changed, missing or added") {
    tiers::testing::TestSegment segment(Offset(0));
    for (int i = 0; i < 4; ++i) segment.add_records(3);
    segment.builder.attach(tiers::SectionKind{2}, Offset(0), segment.end,
                           Buffer::copy_of(as_bytes("leaves")));
    segment.finish();

    broker::testing::MemoryStore memory;
    sim::World world(1);
    sim::Host& host = world.add_host("node");
    const objects::StorePtr store = memory.open(world, host, host.ports().clock);
    const auto problem = [&] {
        std::string text;
        const Downloader downloader{.store = store.get(), .spawn = &host.ports().spawn};
        REQUIRE(sim::run_task(world, host.ports(), verify_into(downloader, segment.entry, &text)));
        return text;
    };
    memory.objects = {{tiers::log_object_name(segment.entry.id), segment.log},
                      {tiers::index_object_name(segment.entry.id), segment.meta}};
    for (const auto& [name, intact] : std::map(memory.objects)) {
        for (std::size_t at = 0; at < intact.size(); ++at) {
            (memory.objects[name] = intact)[at] ^= 1;
            CHECK(problem().contains(name));
            memory.objects[name] = intact.substr(0, at);
            CHECK(problem().contains(name));
        }
        memory.objects[name] = intact + 'x';
        CHECK(problem().contains(name));
        memory.objects.erase(name);
        CHECK(problem().contains(name));
        memory.objects[name] = intact;
        CHECK(problem() == "");
    }
}

}  // namespace
}  // namespace dlog::tierreader
