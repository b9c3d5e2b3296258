#include "telemetry/node/alert_settings.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/result.h"
#include "daemon/lists.h"
#include "http/url.h"

namespace dlog::telemetry {

namespace {

daemon::ConfigResult<void> add_receivers(const daemon::Config& config, const std::string& key,
                                         web::Receiver::Kind kind, alerts::Settings& settings) {
    for (const std::string& url : daemon::parts_of(config.text(key))) {
        auto receiver = web::parse_receiver(kind, url);
        if (!receiver) return unexpected(daemon::ConfigError{key + ": " + receiver.error()});
        if (settings.files.empty()) {
            return unexpected(daemon::ConfigError{
                key + " requires alerting rules, such as --alerts-rules builtin"});
        }
        settings.receivers.push_back(*std::move(receiver));
    }
    return {};
}

}  // namespace

daemon::ConfigResult<alerts::Settings> make_alert_settings(const daemon::Config& config) {
    using Kind = web::Receiver::Kind;
    alerts::Settings settings;
    for (std::string& file : daemon::parts_of(config.text("alerts.rules"))) {
        if (std::ranges::count(settings.files, file) == 0)
            settings.files.push_back(std::move(file));
    }
    DLOG_TRY(add_receivers(config, "alerts.alertmanager", Kind::kAlertmanager, settings));
    DLOG_TRY(add_receivers(config, "alerts.webhook", Kind::kWebhook, settings));
    for (const std::string& label : daemon::parts_of(config.text("alerts.external.labels"))) {
        const std::size_t equals = label.find('=');
        if (equals == 0 || equals == std::string::npos) {
            return unexpected(
                daemon::ConfigError{"alerts.external.labels: " + label + " is not NAME=VALUE"});
        }
        alerting::set_label(settings.externals.labels, label.substr(0, equals),
                            label.substr(equals + 1));
    }
    std::string& url = settings.externals.url = config.text("alerts.external.url");
    while (url.ends_with('/')) url.pop_back();
    // Alertmanager rejects alerts whose link is not a valid URL.
    if (const auto parsed = http::parse_url(url); !parsed && !url.empty()) {
        return unexpected(daemon::ConfigError{"alerts.external.url: " + parsed.error()});
    }
    return settings;
}

}  // namespace dlog::telemetry
