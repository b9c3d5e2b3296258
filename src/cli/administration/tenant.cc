#include <map>
#include <string>
#include <vector>

#include "access/tenant.h"
#include "base/joined.h"
#include "base/json.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/size_text.h"
#include "base/text.h"
#include "cli/administration/handlers.h"
#include "cli/administration/user.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/prompt.h"
#include "cli/session.h"
#include "cli/settings.h"
#include "cli/table.h"
#include "client/admin/access.h"
#include "client/admin/admin.h"
#include "metadata/tenants/changes.h"
#include "metadata/tenants/settings.h"
#include "schema/object.h"

namespace dlog::cli {

namespace {

using TenantChanges = std::vector<client::SettingChange>;

constexpr auto kTenantKind = client::ConfigTarget::Kind::kTenant;

struct TenantDescription {
    std::string name;
    std::map<std::string, std::int64_t> usage = {};
    std::map<std::string, std::string> settings = {};

    /// For example "1.2 GB of 10.7 GB".
    [[nodiscard]] std::string usage_text(const std::string& figure) const {
        const bool is_size = figure.ends_with(".bytes");
        const auto text = [&](std::int64_t amount) {
            return is_size ? size_text(static_cast<std::uint64_t>(amount)) : std::to_string(amount);
        };
        const std::string used = usage.contains(figure) ? text(usage.at(figure)) : "?";
        // The limit on connections is per node, and the figure is for the cluster.
        const auto limit = settings.find(is_size ? figure : figure + ".max");
        if (limit == settings.end() || limit->second == "-1" || figure == "connections")
            return used;
        return used + " of " + text(parse_prefix<std::int64_t>(limit->second));
    }
    [[nodiscard]] std::string json() const {
        const auto number = [](const auto& one) {
            return json_string(one.first) + ':' + std::to_string(one.second);
        };
        const auto text = [](const auto& one) {
            return json_string(one.first) + ':' + json_string(one.second);
        };
        return json_object({{"tenant", json_string(name)},
                            {"usage", '{' + joined(usage, ",", number) + '}'},
                            {"settings", '{' + joined(settings, ",", text) + '}'}});
    }
};

port::Task<client::Result<TenantDescription>> read_tenant(Session* session, std::string name) {
    constexpr std::string_view kUsagePrefix = "usage.";
    const client::ConfigTarget target{kTenantKind, name};
    DLOG_CO_TRY_ASSIGN(const auto settings, co_await client::describe_settings(
                                                session->cluster, target, session->deadline()));
    TenantDescription tenant{name};
    for (const client::Setting& one : settings) {
        if (one.name.starts_with(kUsagePrefix)) {
            tenant.usage[one.name.substr(kUsagePrefix.size())] =
                parse_prefix<std::int64_t>(one.value.value_or(""));
        } else {
            tenant.settings[one.name] = one.value.value_or("");
        }
    }
    co_return tenant;
}

std::expected<TenantChanges, std::string> given_tenant_settings(const Invocation& invocation) {
    TenantChanges changes;
    for (const std::string& text : invocation.all("config")) {
        DLOG_TRY_ASSIGN(auto setting, parse_setting("--config ", text));
        DLOG_TRY(metadata::check_tenant_config(setting.first, setting.second));
        changes.push_back({std::move(setting.first), std::move(setting.second)});
    }
    return changes;
}

port::Task<client::Result<void>> send_tenant_changes(Session* session, std::string tenant,
                                                     TenantChanges changes) {
    return client::alter_settings(session->cluster, {kTenantKind, std::move(tenant)},
                                  std::move(changes), false, session->deadline());
}

port::Task<int> change_tenant(Session* session, const Invocation* invocation, TenantChanges changes,
                              const char* done) {
    const std::string& tenant = invocation->arguments.front();
    const auto outcome = co_await send_tenant_changes(session, tenant, std::move(changes));
    co_return report({{tenant, outcome}}, done, invocation->is_on("json"));
}

/// Creates the database and the first administrator. Each step can be repeated.
port::Task<client::Result<void>> provision_tenant(Session* session, std::string tenant,
                                                  std::string password) {
    client::Cluster& cluster = session->cluster;
    const std::vector<client::NewTopic> database = {
        {.name = access::in_tenant(tenant),
         .partition_count = 1,
         .configs = {{std::string(schema::kObjectSetting), "database"}}}};
    DLOG_CO_TRY_ASSIGN(const auto created,
                       co_await client::create_topics(cluster, database, session->deadline()));
    for (const auto& [name, result] : created)
        if (!result && result.error().code != protocol::ErrorCode::kTopicAlreadyExists)
            co_return result;
    const access::Principal user{.name = access::in_tenant(tenant, "admin")};
    DLOG_CO_TRY(co_await client::set_password(cluster, user.name, password, session->deadline()));
    co_return co_await client::alter_role(cluster, client::RoleChange::kGrant,
                                          access::in_tenant(tenant, access::kAdministratorsRole),
                                          user.text(), session->deadline());
}

port::Task<int> create_tenant(Session* session, const Invocation* invocation, TenantChanges changes,
                              std::string password) {
    const std::string& tenant = invocation->arguments.front();
    changes.push_back({std::string(metadata::kTenantActionSetting),
                       invocation->is_on("adopt") ? "adopt" : "create"});
    if (const auto created = co_await send_tenant_changes(session, tenant, std::move(changes));
        !created)
        co_return tell(created.error());
    if (const auto ready = co_await provision_tenant(session, tenant, std::move(password));
        !ready) {
        co_return tell(kFailed, "the tenant is incomplete: " + ready.error().text() +
                                    "\n  run the command again with --adopt, or delete the tenant");
    }
    const std::string prefix = access::in_tenant(tenant);
    const std::string text = invocation->is_on("json")
                                 ? json_object({{"created", json_string(tenant)},
                                                {"administrator", json_string(prefix + "admin")}}) +
                                       '\n'
                                 : "created " + tenant + '\n' +
                                       table_text({{"database", tenant},
                                                   {"name prefix", prefix},
                                                   {"administrator", prefix + "admin"}});
    co_return write_out(text) ? kOk : kFailed;
}

port::Task<int> list_tenants(Session* session, bool is_json) {
    const auto names =
        co_await client::list_config_resources(session->cluster, kTenantKind, session->deadline());
    if (!names) co_return tell(names.error());
    std::vector<std::vector<std::string>> rows{
        {"tenant", "disk.bytes", "topics", "partitions", "views", "users", "connections"}};
    std::vector<std::string> objects;
    for (const std::string& name : *names) {
        const auto tenant = co_await read_tenant(session, name);
        if (!tenant && tenant.error().code == protocol::ErrorCode::kResourceNotFound) continue;
        if (!tenant) co_return tell(tenant.error());
        objects.push_back(tenant->json());
        rows.push_back({name});
        for (std::size_t i = 1; i < rows.front().size(); ++i)
            rows.back().push_back(tenant->usage_text(rows.front()[i]));
    }
    const std::string table = objects.empty() ? "" : table_text(std::move(rows));
    co_return write_out(is_json ? json_array(objects) + '\n' : table) ? kOk : kFailed;
}

port::Task<int> describe_tenant(Session* session, std::string name, bool is_json) {
    const auto tenant = co_await read_tenant(session, name);
    if (!tenant) co_return tell(tenant.error());
    std::vector<std::vector<std::string>> usage{{"usage", "amount"}};
    for (const auto& [figure, amount] : tenant->usage)
        usage.push_back({figure, tenant->usage_text(figure)});
    std::vector<std::vector<std::string>> settings{{"setting", "value"}};
    for (const auto& [setting, value] : tenant->settings) settings.push_back({setting, value});
    co_return write_out(is_json ? tenant->json() + '\n'
                                : table_text(usage) + '\n' + table_text(settings))
        ? kOk
        : kFailed;
}

}  // namespace

int tenant_create(const Invocation& invocation) {
    const auto changes = given_tenant_settings(invocation);
    if (!changes) return tell(kUsage, changes.error());
    const auto password =
        new_password(invocation, access::in_tenant(invocation.arguments.front(), "admin"));
    if (!password) return tell(kUsage, password.error());
    return run_session(invocation, [&](Session& session) {
        return create_tenant(&session, &invocation, *changes, *password);
    });
}

int tenant_list(const Invocation& invocation) {
    return run_session(invocation, [&](Session& session) {
        return list_tenants(&session, invocation.is_on("json"));
    });
}

int tenant_describe(const Invocation& invocation) {
    return run_session(invocation, [&](Session& session) {
        return describe_tenant(&session, invocation.arguments.front(), invocation.is_on("json"));
    });
}

int tenant_alter(const Invocation& invocation) {
    auto changes = given_tenant_settings(invocation);
    if (!changes) return tell(kUsage, changes.error());
    for (const std::string& name : invocation.all("delete-config"))
        changes->push_back({name, std::nullopt});
    if (changes->empty())
        return tell(kUsage, "nothing to change: give --config or --delete-config");
    return run_session(invocation, [&](Session& session) {
        return change_tenant(&session, &invocation, *changes, "altered");
    });
}

int tenant_delete(const Invocation& invocation) {
    if (!invocation.is_on("yes")) {
        const auto agreed = confirm("Permanently delete all topics, schemas and users of " +
                                    printable(invocation.arguments.front()) + '?');
        if (!agreed) return tell(kFailed, agreed.error());
    }
    const TenantChanges changes = {{std::string(metadata::kTenantActionSetting), "delete"}};
    return run_session(invocation, [&](Session& session) {
        return change_tenant(&session, &invocation, changes, "deleted");
    });
}

}  // namespace dlog::cli
