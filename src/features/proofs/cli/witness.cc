#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "http/server.h"
#include "merkle/note.h"
#include "port/disk.h"
#include "port/disk_failure.h"
#include "port/net.h"
#include "port/spawn.h"
#include "proofs/cli/handlers.h"
#include "proofs/cli/trust.h"
#include "proofs/cli/witness_service.h"
#include "proofs/node/ledger/key_file.h"
#include "reactor/reactor.h"

namespace dlog::cli {

using port::Task;

namespace {

/// Fits a checkpoint and a consistency proof of up to 63 hashes.
constexpr std::size_t kRequestBytesMax = merkle::kNoteBytesMax + 4096;

class WitnessHandler final : public http::Handler {
  public:
    explicit WitnessHandler(WitnessService& service) : service_(service) {}
    Task<http::Response> answer(http::Request request) override {
        return service_.answer(std::move(request));
    }
    std::size_t body_bytes_max(const http::RequestHead& head) const override {
        return head.method == "POST" ? kRequestBytesMax : 0;
    }

  private:
    WitnessService& service_;
};

struct RunningWitness {
    port::Endpoint listen;
    std::string dir;
    std::string name;
    merkle::Trust logs;
    std::optional<WitnessService> service = {};
    std::optional<http::Server> server = {};
    std::string fault = {};  ///< The startup error, if any.
};

/// Holds `lock`, because two witnesses sharing a state directory would overwrite each other's
/// state.
Task<void> accept_witness_clients(RunningWitness* running, port::ListenerPtr listener,
                                  port::FilePtr /*lock*/) {
    while (true) {
        auto connection = co_await listener->accept();
        if (connection) {
            running->server->serve(*std::move(connection),
                                   std::make_unique<WitnessHandler>(*running->service));
        } else if (connection.error() == port::NetError::kClosed) {
            co_return;
        }
    }
}

Task<std::expected<void, std::string>> start_witness(const port::Ports* ports,
                                                     RunningWitness* running) {
    const auto made = co_await ports->disk.make_directories(running->dir);
    auto lock = co_await ports->disk.lock(running->dir + "/lock");
    if (!made || !lock) {
        const port::DiskError error = made ? lock.error() : made.error();
        co_return unexpected(port::disk_failure("cannot use the directory", running->dir, error));
    }
    DLOG_CO_TRY_ASSIGN(
        merkle::SignerKey key,
        co_await ledger::load_or_create_key(ports, running->dir + "/witness.key", running->name));
    running->service.emplace(*ports, running->dir, std::move(key), running->logs);
    DLOG_CO_TRY(co_await running->service->open());
    running->server.emplace(*ports);
    auto listener = co_await ports->net.listen(running->listen);
    if (!listener) {
        co_return unexpected("cannot listen on " + running->listen.text() + ": " +
                             std::string(port::net_error_name(listener.error())));
    }
    running->listen = (*listener)->endpoint();
    ports->spawn.spawn(accept_witness_clients(running, *std::move(listener), *std::move(lock)));
    co_return std::expected<void, std::string>();
}

Task<void> start(const port::Ports* ports, RunningWitness* running) {
    const auto opened = co_await start_witness(ports, running);
    if (!opened) running->fault = opened.error();
}

}  // namespace

int witness(const Invocation& invocation) {
    auto logs = trust_of(invocation);
    if (!logs) return tell(kUsage, logs.error());
    if (logs->logs.empty()) {
        return tell(
            kUsage,
            "--key is required: nodes serve their cluster's key at /v1/proofs/TOPIC/PARTITION/key");
    }
    RunningWitness running{.dir = invocation.option("state"), .logs = *std::move(logs)};
    const std::string listen = invocation.option("listen");
    if (!port::parse_endpoint(listen, running.listen)) {
        return tell(kUsage, "--listen must be HOST:PORT, not " + printable(listen));
    }
    running.name = invocation.option("name");
    if (running.name.empty()) running.name = running.listen.text();
    reactor::Reactor reactor(
        {.core_count = 1, .io_threads = 1, .compute_threads = 1, .handles_signals = true});
    reactor.on_signal([&reactor](int /*signal*/) { reactor.request_stop(); });
    reactor.run_and_wait(CoreId(0), [&](port::Ports& ports) { return start(&ports, &running); });
    if (running.fault.empty()) {
        static_cast<void>(write_out("The witness " + running.service->key().text() +
                                    " listens at http://" + running.listen.text() + "\n"));
        reactor.wait();
    }
    reactor.stop();
    return running.fault.empty() ? kOk : tell(kFailed, running.fault);
}

}  // namespace dlog::cli
