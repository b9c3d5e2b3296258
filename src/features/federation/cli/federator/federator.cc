#include "federation/cli/federator/federator.h"

#include <utility>

#include "base/log.h"
#include "base/result.h"
#include "federation/cli/federator/forwarder.h"
#include "federation/cli/federator/rewards.h"
#include "federation/cli/federator/rpc.h"
#include "federation/member/report.h"
#include "port/entropy.h"
#include "port/run_all.h"

namespace dlog::federator {

Federator::Federator(const port::Ports& ports, client::Cluster& cluster, Options options)
    : ports_(ports),
      cluster_(cluster),
      outbox_cluster_(cluster.ports(), cluster.config()),
      options_(std::move(options)),
      topics_{options_.member.genesis->topic},
      store_(cluster, options_.member.genesis),
      archive_(cluster, topics_) {
    options_.member.random_seed = ports.entropy.next();
}

Task<Result<port::ListenerPtr>> Federator::listen(port::Endpoint endpoint) {
    auto listener = co_await ports_.net.listen(endpoint);
    if (listener) co_return *std::move(listener);
    co_return fatal("cannot listen on " + endpoint.text() + ": " +
                    std::string(port::net_error_name(listener.error())));
}

Task<Result<Recovered>> Federator::recover() {
    for (;;) {
        // Unlike the calls of a recovery, this fails at once, so that a wrong address is logged.
        const auto connected = co_await cluster_.any_connection();
        Result<Recovered> recovered;
        if (connected) recovered = co_await store_.recover(options_.is_restored);
        if (!connected) recovered = unexpected(connected.error());
        const chain::PublicKey& key = options_.member.key.public_key();
        if (recovered) {
            // This charter may be outdated, so the forwarder updates an existing outbox later.
            const chain::CharterPtr& charter = recovered->state->charter;
            const auto created =
                co_await create_outbox(cluster_, charter, !charter->name_of(key).empty());
            if (!created) recovered = unexpected(created.error());
        }
        if (recovered || !recovered.error().is_retriable()) co_return recovered;
        ports_.log.warn("waiting for the cluster", {{"error", recovered.error().text()}});
        if (!co_await cluster_.wait(seconds(1), kNever)) co_return recovered;
    }
}

Task<Result<void>> Federator::run() {
    // Listening comes first, so that a second process started by mistake fences nobody.
    DLOG_CO_TRY_ASSIGN(const port::ListenerPtr peers, co_await listen(options_.listen));
    if (options_.rpc) DLOG_CO_TRY(co_await listen(*options_.rpc));
    auto recovered = co_await recover();
    // `stop` may have resumed this from within `Cluster::close`, which must return before the
    // caller destroys the cluster.
    co_await port::yield(ports_.spawn);
    if (cluster_.is_closed()) co_return {};
    if (!recovered) co_return unexpected(recovered.error());
    // The RPC port stays open only from here on, which shows that the topics exist.
    port::ListenerPtr rpc;
    if (options_.rpc) {
        DLOG_CO_TRY_ASSIGN(rpc, co_await listen(*options_.rpc));
    }
    Driver& driver = driver_.emplace(ports_, options_.member, *std::move(recovered), archive_);
    const member::Member& member = driver.member();
    ports_.log.info("started",
                    {{"federation", member.state()->chain_id},
                     {"member", member.name().empty() ? "none (an observer)" : member.name()},
                     {"height", member.state()->height},
                     {"listen", options_.listen.text()},
                     {"rpc", options_.rpc ? options_.rpc->text() : "none"}});
    if (member.is_abstaining())
        ports_.log.warn("this member abstains until a later block is decided");
    if (options_.launch_dht && options_.member.address.empty()) {
        ports_.log.warn("no address is published in the DHT: give one with --advertise");
    }
    driver.step(member::Tick());
    driver.links().accept_from(*peers);
    Forwarder forwarder(driver, outbox_cluster_, options_.outbox_from);
    std::vector<Task<void>> tasks;
    tasks.push_back(driver.write_all(store_));
    tasks.push_back(forwarder.run());
    tasks.push_back(mine(driver, options_.hashes_per_second));
    tasks.push_back(prove_storage(driver, archive_));
    tasks.push_back(report());
    tasks.push_back(watch_topics());
    tasks.push_back(close_at_stop({peers.get(), rpc.get()}));
    if (rpc) tasks.push_back(serve_rpc(driver, archive_, *rpc));
    if (options_.launch_dht) tasks.push_back(discover(driver, options_.launch_dht));
    co_await port::run_all(&ports_.spawn, std::move(tasks));
    if (driver.failure()) co_return unexpected(*driver.failure());
    co_return {};
}

void Federator::stop() {
    if (driver_) return driver_->stop();
    cluster_.close();
}

Task<void> Federator::close_at_stop(std::vector<port::Listener*> listeners) {
    while (co_await driver_->pause(seconds(3600))) {
    }
    co_await port::yield(ports_.spawn);
    for (port::Listener* const listener : listeners) {
        if (listener != nullptr) listener->close();
    }
    cluster_.close();
    outbox_cluster_.close();
    co_await driver_->links().close();
}

Task<void> Federator::watch_topics() {
    do {
        auto checked = co_await set_up_topics(cluster_, options_.member.genesis, Occasion::kCheck);
        // A mirror's failover has fenced this process, which must leave the peers to its successor.
        if (!checked && is_fatal(checked.error())) co_return driver_->stop(checked.error());
        const Offset end(driver_->member().stored_state()->end_offset);
        if (checked) checked = co_await repair_topics(cluster_, topics_, end);
        driver_->record_result("keep the topics complete", checked);
    } while (co_await driver_->pause(seconds(5)));
}

/// Writes the status to a topic, where the console and the command line read it under its ACLs.
Task<void> Federator::report() {
    const std::string source = mirror_source_for(driver_->member().state()->chain_id);
    do {
        const member::Now now = driver_->now();
        const std::string status = status_json(driver_->member(), now, driver_->problems());
        const Buffer batch = batch_of({Buffer::copy_of(as_bytes(status))}, now.wall);
        driver_->record_result("report the status",
                               co_await append_at_end(cluster_, topics_.status(), source, batch));
    } while (co_await driver_->pause(seconds(1)));
}

}  // namespace dlog::federator
