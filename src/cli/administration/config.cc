#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "base/json.h"
#include "base/nearest.h"
#include "base/result.h"
#include "base/text.h"
#include "cli/administration/handlers.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "cli/settings.h"
#include "client/admin/admin.h"
#include "client/admin/descriptions.h"

namespace dlog::cli {

namespace {

/// The target that --topic, --group, --broker or --client-metrics names.
std::expected<client::ConfigTarget, std::string> config_target(const Invocation& invocation) {
    const auto is_given = [&](const char* option) { return invocation.is_given(option); };
    if (std::ranges::count_if(std::array{"topic", "group", "broker", "client-metrics"}, is_given) !=
        1) {
        return unexpected(
            "no target: use --topic NAME, --broker ID, or --broker default for all nodes, or "
            "--group ID or --client-metrics NAME");
    }
    if (invocation.is_given("client-metrics")) {
        return client::ConfigTarget{client::ConfigTarget::Kind::kClientMetrics,
                                    invocation.option("client-metrics")};
    }
    if (invocation.is_given("group")) {
        return client::ConfigTarget{client::ConfigTarget::Kind::kGroup, invocation.option("group")};
    }
    if (invocation.is_given("topic")) {
        return client::ConfigTarget{client::ConfigTarget::Kind::kTopic, invocation.option("topic")};
    }
    std::string name = invocation.option("broker");
    if (name == "default") name.clear();
    return client::ConfigTarget{client::ConfigTarget::Kind::kBroker, std::move(name)};
}

struct GetPlan {
    client::ConfigTarget target;
    std::vector<std::string> names;  ///< If empty, all non-default settings.
    bool shows_all = false;
    bool is_json = false;

    [[nodiscard]] bool shows(const client::Setting& setting) const {
        if (!names.empty()) return std::ranges::find(names, setting.name) != names.end();
        return shows_all || setting.origin != client::ConfigOrigin::kDefault;
    }
};

std::string setting_line(const client::Setting& setting) {
    return setting.name + " = " + printable(setting.value.value_or("")) + "  (" +
           std::string(client::origin_name(setting.origin)) + ")\n";
}

/// Returns the first of `names` that is not in `settings`, or an empty string.
std::string absent_name(const std::vector<std::string>& names,
                        const std::vector<client::Setting>& settings) {
    for (const std::string& name : names) {
        if (std::ranges::find(settings, name, &client::Setting::name) == settings.end()) {
            return name;
        }
    }
    return {};
}

std::string absent_text(const std::string& absent, const client::ConfigTarget& target,
                        const std::vector<client::Setting>& settings) {
    std::vector<std::string> names;
    for (const client::Setting& setting : settings) names.push_back(setting.name);
    const std::string_view nearest = nearest_name(absent, names);
    std::string text = "there is no setting \"" + absent + "\" of " + target.text();
    if (!nearest.empty()) text += "; did you mean \"" + std::string(nearest) + "\"?";
    return text;
}

port::Task<int> print_settings(Session& session, GetPlan plan) {
    const auto settings =
        co_await client::describe_settings(session.cluster, plan.target, session.deadline());
    if (!settings) co_return tell(plan.target.text(), settings.error());
    const std::string absent = absent_name(plan.names, *settings);
    // The cluster-wide defaults list only settings that are set, so a missing one is not an error.
    if (!absent.empty() && !plan.target.name.empty()) {
        co_return tell(kFailed, printable(absent_text(absent, plan.target, *settings)));
    }
    std::string lines;
    std::vector<std::string> values;
    for (const client::Setting& setting : *settings) {
        if (!plan.shows(setting)) continue;
        lines += setting_line(setting);
        values.push_back(client::setting_json(setting));
    }
    static_cast<void>(write_out(plan.is_json ? json_array(values) + '\n' : lines));
    co_return kOk;
}

port::Task<int> print_subscriptions(Session& session, bool is_json) {
    constexpr auto kKind = client::ConfigTarget::Kind::kClientMetrics;
    const auto names =
        co_await client::list_config_resources(session.cluster, kKind, session.deadline());
    if (!names) co_return tell("client metrics subscriptions", names.error());
    std::string lines;
    std::vector<std::string> values;
    for (const std::string& name : *names) {
        const client::ConfigTarget target{kKind, name};
        const auto settings =
            co_await client::describe_settings(session.cluster, target, session.deadline());
        if (!settings) co_return tell(target.text(), settings.error());
        lines += printable(name) + '\n';
        std::vector<std::string> described;
        for (const client::Setting& setting : *settings) {
            lines += "  " + setting_line(setting);
            described.push_back(client::setting_json(setting));
        }
        values.push_back(
            json_object({{"name", json_string(name)}, {"settings", json_array(described)}}));
    }
    static_cast<void>(write_out(is_json ? json_array(values) + '\n' : lines));
    co_return kOk;
}

struct SetPlan {
    client::ConfigTarget target;
    std::vector<client::SettingChange> changes;
    bool validates_only = false;
    bool is_json = false;
};

std::expected<SetPlan, std::string> plan_set(const Invocation& invocation) {
    SetPlan plan{.validates_only = invocation.is_on("dry-run"),
                 .is_json = invocation.is_on("json")};
    DLOG_TRY_ASSIGN(plan.target, config_target(invocation));
    for (const std::string& text : invocation.arguments) {
        DLOG_TRY_ASSIGN(auto setting, parse_setting("", text));
        plan.changes.push_back({std::move(setting.first), std::move(setting.second)});
    }
    for (const std::string& name : invocation.all("delete")) {
        plan.changes.push_back({name, std::nullopt});
    }
    if (plan.changes.empty()) return unexpected("nothing to set: give KEY=VALUE or --delete KEY");
    return plan;
}

port::Task<int> set(Session& session, SetPlan plan) {
    std::vector<Outcome> outcomes;
    std::string name = plan.target.text();
    outcomes.push_back({std::move(name),
                        co_await client::alter_settings(session.cluster, plan.target, plan.changes,
                                                        plan.validates_only, session.deadline())});
    co_return report(outcomes, plan.validates_only ? "valid for" : "altered", plan.is_json);
}

}  // namespace

int config_get(const Invocation& invocation) {
    auto target = config_target(invocation);
    if (!target) return tell(kUsage, target.error());
    GetPlan plan{.target = *std::move(target),
                 .names = invocation.arguments,
                 .shows_all = invocation.is_on("all"),
                 .is_json = invocation.is_on("json")};
    return run_session(invocation,
                       [&](Session& session) { return print_settings(session, std::move(plan)); });
}

int config_subscriptions(const Invocation& invocation) {
    return run_session(invocation, [&](Session& session) {
        return print_subscriptions(session, invocation.is_on("json"));
    });
}

int config_set(const Invocation& invocation) {
    auto plan = plan_set(invocation);
    if (!plan) return tell(kUsage, plan.error());
    return run_session(invocation,
                       [&](Session& session) { return set(session, *std::move(plan)); });
}

}  // namespace dlog::cli
