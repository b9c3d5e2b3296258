#include "tls/credentials.h"

#include <sys/stat.h>

#include <utility>

#include "base/log.h"
#include "base/result.h"
#include "port/spawn.h"

namespace dlog::tls {

namespace {

constexpr Duration kRefreshInterval = seconds(1);
/// Warn early enough that an operator can renew the certificate during working hours.
constexpr std::int64_t kSoonMs = std::int64_t{14} * 24 * 3'600'000;

void warn_of_end(const port::Ports& ports, const Identity& identity, std::string_view what) {
    const std::int64_t left_ms = identity.expires().ms - ports.clock.wall_now().ms;
    if (left_ms > kSoonMs) return;
    ports.log.warn(left_ms > 0 ? "a certificate will expire soon" : "a certificate has expired",
                   {{"of", what}, {"hours_left", left_ms / 3'600'000}});
}

}  // namespace

Credentials::Credentials(std::vector<std::string> files, Load load)
    : files_(std::move(files)), load_(std::move(load)) {}

std::expected<std::shared_ptr<Credentials>, std::string> Credentials::open(
    std::vector<std::string> files, Load load) {
    std::shared_ptr<Credentials> credentials(new Credentials(std::move(files), std::move(load)));
    credentials->used_ = credentials->look();
    credentials->seen_ = credentials->used_;
    DLOG_TRY_ASSIGN(credentials->identity_, credentials->load_());
    return credentials;
}

IdentityPtr Credentials::identity() const {
    const std::lock_guard lock(mutex_);
    return identity_;
}

std::string Credentials::look() const {
    std::string seen;
    for (const std::string& file : files_) {
        struct stat status{};
        if (::stat(file.c_str(), &status) != 0) status = {};
        for (const auto number :
             {static_cast<std::int64_t>(status.st_ino), static_cast<std::int64_t>(status.st_size),
              static_cast<std::int64_t>(status.st_mode),
              static_cast<std::int64_t>(status.st_mtim.tv_sec),
              static_cast<std::int64_t>(status.st_mtim.tv_nsec)}) {
            seen += std::to_string(number) + ' ';
        }
    }
    return seen;
}

std::expected<bool, std::string> Credentials::refresh() {
    std::string now = look();
    const bool is_steady = now == seen_;
    seen_ = std::move(now);
    if (!is_steady || seen_ == used_) return false;
    used_ = seen_;
    DLOG_TRY_ASSIGN(IdentityPtr renewed, load_());
    const std::lock_guard lock(mutex_);
    identity_ = std::move(renewed);
    return true;
}

port::Task<void> keep_reloading(port::Gate::Hold hold, const port::Ports* ports,
                                port::StopSignal* stopping, CredentialsPtr credentials,
                                std::string what) {
    const port::Gate::Hold held = std::move(hold);
    warn_of_end(*ports, *credentials->identity(), what);
    while (co_await stopping->pause_for(ports->clock, kRefreshInterval)) {
        std::expected<bool, std::string> renewed = false;
        co_await ports->spawn.offload([&] { renewed = credentials->refresh(); });
        if (!renewed) {
            ports->log.error("cannot reload the changed TLS files; keeping the previous ones",
                             {{"of", what}, {"reason", renewed.error()}});
        } else if (*renewed) {
            ports->log.info("reloaded the TLS files for new connections", {{"of", what}});
            warn_of_end(*ports, *credentials->identity(), what);
        }
    }
}

}  // namespace dlog::tls
