#include "federation/cli/federator/discovery.h"

#include <algorithm>
#include <utility>

#include "federation/cli/dht/messages.h"
#include "port/close_after.h"
#include "port/spawn.h"

namespace dlog::federator {

namespace {

constexpr Duration kLookupInterval = seconds(2);
/// Nodes keep an item for about two hours. Early puts are frequent, while the node finds others.
constexpr Duration kPutIntervalMax = seconds(600);

Task<void> read_found([[maybe_unused]] port::Gate::Hold hold, Driver& driver,
                      port::Connection& stream) {
    for (;;) {
        const auto found = chain::decode<member::SignedAddress>(
            co_await read_frame(stream, dht::kMessageBytesMax));
        if (!found) break;
        driver.step(member::Discovered{*found});
    }
    stream.close();
}

Task<void> write_requests(Driver& driver, port::Connection& stream, port::Gate& reading) {
    const member::Member& member = driver.member();
    port::Clock& clock = driver.ports().clock;
    Duration put_interval = seconds(1);
    Instant put_at;
    do {
        std::vector<port::OutPart> requests;
        if (member.peers().own_address() && clock.now() >= put_at) {
            requests.emplace_back(dht::frame_request(*member.peers().own_address()));
            put_at = clock.now() + put_interval;
            put_interval = std::min(put_interval * 2, kPutIntervalMax);
        }
        const bool needs_members = !member.name().empty() || member.peers().links().empty();
        for (const auto& [name, terms] : member.state()->charter->members) {
            if (!needs_members || name == member.name() || member.peers().find(terms.key)) continue;
            requests.emplace_back(dht::frame_request(terms.key));
        }
        if (!requests.empty() && !co_await stream.write(std::move(requests))) co_return;
    } while (co_await driver.pause(kLookupInterval) && reading.held() > 0);
}

}  // namespace

Task<void> discover(Driver& driver, DhtLauncher launch) {
    constexpr char kActivity[] = "use the DHT";
    do {
        port::StartResult started = launch();
        if (!driver.record_result(kActivity, started ? Result<void>() : fatal(started.error())))
            continue;
        port::Connection& stream = *started->streams.at(0);
        const port::CloseAtStop closer(driver.stopping, stream);
        port::Gate reading;
        driver.ports().spawn.spawn(read_found(reading.enter(), driver, stream));
        co_await write_requests(driver, stream, reading);
        stream.close();
        while (reading.held() > 0) co_await reading.left().wait();
        const std::string reason = co_await started->process->ended(seconds(1));
        driver.record_result(kActivity, fatal("dlog-dht has ended with " + reason));
    } while (co_await driver.pause(seconds(5)));
}

}  // namespace dlog::federator
