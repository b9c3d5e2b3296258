#include "guard/tenants/report.h"

#include "access/tenant.h"
#include "guard/tenants/accounts.h"
#include "metadata/tenants/limits.h"
#include "metadata/tenants/settings.h"

namespace dlog::tenants {

std::map<std::string, std::vector<Figure>> report_usage(const node::Core& core,
                                                        const access::Caller& caller,
                                                        std::string_view tenant) {
    const metadata::State& state = core.view->state();
    if (state.tenants().empty()) return {};
    if (!state.rules().may(core.config.access, caller, access::Operation::kDescribeConfigs,
                           access::ResourceType::kCluster, access::kClusterName)) {
        if (tenant.empty()) tenant = access::tenant_of(caller);
        if (tenant != access::tenant_of(caller) ||
            !access::is_tenant_administrator(state.rules(), caller))
            return {};
    }
    std::map<std::string, std::vector<Figure>> report;
    for (auto& [name, counts] : metadata::count_tenants(state, tenant)) {
        const Usage usage = Accounts::of(core).cluster_usage(name);
        counts["disk.bytes"] = usage.disk_bytes;
        counts["producers.max"] = usage.producers;
        counts["groups.bytes"] = usage.groups_bytes;
        std::vector<Figure>& figures = report[name];
        for (const std::string_view setting :
             {"disk.bytes", "topics.max", "partitions.max", "views.max", "users.max", "acls.max",
              "metadata.bytes", "groups.bytes", "producers.max"}) {
            const std::int64_t limit = metadata::tenant_limit(state, name, setting);
            figures.push_back({setting.substr(0, setting.find(".max")), counts[setting],
                               limit == INT64_MAX ? -1 : limit});
        }
        figures.insert(figures.end(), {{"connections", usage.connections},
                                       {"written.bytes", usage.written_bytes},
                                       {"sql.cpu.ms", Duration{usage.sql_cpu_ns}.ms()},
                                       {"rejections", usage.rejections}});
    }
    return report;
}

std::string metrics_text(const node::Core& core, const access::Caller& caller) {
    // The samples of a metric must be adjacent.
    std::map<std::string, std::string> families;
    const auto add = [&](const std::string& name, const char* help, const std::string& labels,
                         auto value) {
        std::string& text = families[name];
        if (text.empty())
            text = "# HELP " + name + ' ' + help + "\n# TYPE " + name +
                   (name.ends_with("_total") ? " counter\n" : " gauge\n");
        text += name + '{' + labels + "} " + std::to_string(value) + '\n';
    };
    for (const auto& [tenant, figures] : report_usage(core, caller)) {
        const std::string label = "tenant=\"" + tenant + '"';
        for (const Figure& figure : figures) {
            if (figure.name == "connections") break;  // The rest is reported for each node.
            const std::string labels = label + ",resource=\"" + std::string(figure.name) + '"';
            add("dlog_tenant_usage", "A tenant's usage in the whole cluster.", labels,
                figure.amount);
            if (figure.limit >= 0)
                add("dlog_tenant_limit", "The limit of dlog_tenant_usage.", labels, figure.limit);
        }
        const Usage own = Accounts::of(core).node_usage(tenant);
        add("dlog_tenant_connections", "Open client connections.", label, own.connections);
        add("dlog_tenant_written_bytes_total", "Bytes appended as the leader.", label,
            own.written_bytes);
        add("dlog_tenant_sql_cpu_seconds_total", "CPU time of SQL engines.", label,
            Duration{own.sql_cpu_ns}.seconds());
        add("dlog_tenant_rejections_total", "Connections and batches that exceeded a limit.", label,
            own.rejections);
    }
    std::string text;
    for (const auto& [name, samples] : families) text += samples;
    return text;
}

}  // namespace dlog::tenants
