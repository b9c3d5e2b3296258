#include "sdk/core.h"

#include <algorithm>
#include <string>
#include <utility>

#include "port/clock.h"
#include "port/net.h"
#include "sdk/security.h"
#include "sdk/span_writer.h"

namespace dlog::sdk {

namespace {

/// About two seconds with the default backoff. A loaded cluster can take one to publish a new
/// topic.
constexpr int kUnknownTopicTries = 7;
constexpr std::uint32_t kTracesPerSecondMax = 1'000;
/// How long shutdown waits for the last spans to be written.
constexpr Duration kLastSpansMax = seconds(2);

port::Task<client::Result<void>> say_hello(client::Cluster& cluster) {
    const auto connection = co_await cluster.any_connection();
    if (!connection) co_return std::unexpected(connection.error());
    co_return client::Result<void>();
}

client::ClusterConfig cluster_config(const ClientOptions& options,
                                     std::vector<port::Endpoint> bootstrap) {
    client::ClusterConfig config{.bootstrap = std::move(bootstrap)};
    config.connection.client_id = options.client_id.view();
    config.connection.connect_timeout = duration_of(options.connect_timeout);
    config.request_timeout = duration_of(options.request_timeout);
    config.backoff_min = duration_of(options.backoff_min);
    config.backoff_max = std::max(duration_of(options.backoff_max), config.backoff_min);
    config.unknown_topic_tries = kUnknownTopicTries;
    config.metadata_age_max = duration_of(options.metadata_age_max);
    return config;
}

}  // namespace

Core::Core(std::string_view bootstrap, const ClientOptions& options)
    : bootstrap_(bootstrap),
      options_(options),
      request_timeout_(duration_of(options.request_timeout)),
      reactor_(std::make_unique<reactor::Reactor>(reactor::Options{.core_count = 1,
                                                                   .io_threads = 1,
                                                                   .compute_threads = 1,
                                                                   .ignores_signals = false,
                                                                   .drain_limit = seconds(2)})) {}

Core::~Core() {
    shut_down();
}

Result<Ref<Core>> Core::open(std::string_view bootstrap, const ClientOptions& options) {
    auto endpoints = client::parse_bootstrap(bootstrap);
    if (!endpoints) return std::unexpected(error_of(ErrorKind::kBadRequest, endpoints.error()));
    if (options.backoff_min.ns <= 0 || options.request_timeout.ns <= 0 ||
        options.connect_timeout.ns <= 0) {
        return std::unexpected(error_of(
            ErrorKind::kBadRequest, "ClientOptions: timeouts and backoff_min must be positive"));
    }
    const auto security = security_of(options.security);
    if (!security) return std::unexpected(security.error());
    Ref<Core> core(new Core(bootstrap, options));
    auto secured = client::SecurePorts::open(core->ports(), *security);
    if (!secured) return std::unexpected(error_of(ErrorKind::kBadRequest, secured.error()));
    core->secured_ = *std::move(secured);
    client::ClusterConfig config = cluster_config(options, *std::move(endpoints));
    core->secured_->prepare(config.connection);
    core->cluster_ = std::make_unique<client::Cluster>(core->secured_->ports(), std::move(config));
    Result<void> met = core->call<void>([core = core.get()](client::Cluster& cluster, Instant) {
        core->thread_ = std::this_thread::get_id();
        return say_hello(cluster);
    });
    if (!met) return std::unexpected(std::move(met).error());
    return core;
}

Result<void> Core::observe(const ObservabilityConfig& config) {
    if (config.traces_per_second < 1 || config.traces_per_second > kTracesPerSecondMax) {
        return std::unexpected(error_of(
            ErrorKind::kBadRequest, "ObservabilityConfig: traces_per_second must be 1 to 1,000"));
    }
    const Text& service = config.service.view().empty() ? config.options.client_id : config.service;
    return call<void>([&](client::Cluster& cluster, Instant deadline) {
        spans_ = std::make_unique<SpanWriter>(cluster, service.view(), config.traces_per_second);
        return SpanWriter::ensure_topic(&cluster, deadline);
    });
}

client::SendTracer* Core::tracer() const {
    return spans_.get();
}

bool Core::run(reactor::Reactor::Start start) {
    const std::lock_guard lock(mutex_);
    if (is_closed_) return false;
    reactor_->run(CoreId(0), std::move(start));
    return true;
}

bool Core::run_part(Ref<Part> part, reactor::Reactor::Start start) {
    const std::lock_guard lock(mutex_);
    if (is_closed_) return false;
    parts_.push_back(std::move(part));
    reactor_->run(CoreId(0), std::move(start));
    return true;
}

Ref<Part> Core::named_part(const std::string& name, const std::function<Ref<Part>()>& make) {
    const std::lock_guard lock(mutex_);
    if (is_closed_) return {};
    Part*& part = named_parts_[name];
    if (part == nullptr) part = parts_.emplace_back(make()).get();
    return Ref<Part>(part);
}

void Core::forget_part(const Part& part) {
    Ref<Part> last;  // destroyed after the lock is released
    const std::lock_guard lock(mutex_);
    const auto found = std::find_if(parts_.begin(), parts_.end(),
                                    [&](const Ref<Part>& one) { return one.get() == &part; });
    if (found == parts_.end() || is_closed_) return;
    last = std::move(*found);
    parts_.erase(found);
}

/// Fails all pending broker calls with kClosed, and notifies their callers.
port::Task<void> Core::close(Core* core) {
    constexpr int kTriesMax = 2000;
    if (core->cluster_ == nullptr) co_return;  // `open` failed before creating it.
    core->cluster_->close();
    core->idle_sessions_.clear();
    for (const Ref<Part>& part : core->parts_) part->end();
    port::Clock& clock = core->ports().clock;
    for (int tries = 0; tries < kTriesMax; ++tries) {
        const bool is_over = std::all_of(core->parts_.begin(), core->parts_.end(),
                                         [](const Ref<Part>& part) { return part->has_ended(); });
        if (is_over) break;
        co_await port::sleep_for(clock, milliseconds(1));
    }
    if (core->spans_ != nullptr) co_await core->spans_->finish(clock.now() + kLastSpansMax);
}

void Core::shut_down() {
    {
        const std::lock_guard lock(mutex_);
        if (std::exchange(is_closed_, true)) return;
    }
    // `parts_` no longer changes after this point.
    reactor_->run_and_wait(CoreId(0), [this](port::Ports&) { return close(this); });
    for (const Ref<Part>& part : parts_) part->silence();
    reactor_->stop();
    for (const Ref<Part>& part : parts_) part->abandon();
    parts_.clear();
    spans_.reset();
    cluster_.reset();
    secured_.reset();
    reactor_.reset();
}

}  // namespace dlog::sdk
