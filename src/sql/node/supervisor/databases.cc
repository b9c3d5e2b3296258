#include "supervisor/databases.h"

#include "access/tenant.h"
#include "base/quotes.h"
#include "base/sqlstate.h"
#include "base/text.h"
#include "control/catalog_calls.h"
#include "node/topic_access.h"
#include "port/clock.h"
#include "schema/object.h"
#include "statements/names/databases.h"
#include "statements/names/names.h"
#include "supervisor/topic_settings.h"

namespace dlog::supervisor {
namespace {

bool is_database(const node::TopicView& view) {
    return !view.is_hidden() && view.topic->name.ends_with("..") &&
           schema::object_kind(view.descriptor().object) == "database";
}

contract::Result<std::string> select_known_database(const node::Core& core,
                                                    const access::Caller& caller,
                                                    std::string_view name, std::string_view user) {
    if (has_database(core, name)) {
        if (node::may_use_topic(core.view->state(), core.config.access, caller,
                                access::Operation::kDescribe, names::database_topic(name)))
            return std::string(name);
    } else {
        if (name == user && access::tenant_of(caller).empty()) return std::string();
        bool has_any = !access::tenant_of(caller).empty();
        for (const auto& [id, view] : core.view->topics()) has_any = has_any || is_database(*view);
        if (!has_any) return std::string();
    }
    // The error does not reveal whether the database exists.
    return contract::fail(
        sqlstate::kInvalidCatalogName,
        "database " + in_quotes(printable(name.substr(0, 100)), '"') + " does not exist",
        "Connect to the default database \"dlog\", or run CREATE DATABASE there. If the database "
        "exists, you need GRANT CONNECT on it.");
}

}  // namespace

bool has_database(const node::Core& core, std::string_view name) {
    const std::string topic = names::database_topic(name);
    const node::TopicView* const view = core.view->find(std::string_view(topic));
    return view != nullptr && is_database(*view) && names::check_namespace_name("database", name);
}

port::Task<contract::Result<std::string>> select_database(node::Core* core, access::Caller caller,
                                                          std::string name, std::string user) {
    constexpr Duration kWait = seconds(5);
    if (const std::string_view tenant = access::tenant_of(caller);
        !tenant.empty() && !caller.is_owner) {
        if (name.empty() || name == user || names::is_default_database(name)) name = tenant;
    }
    if (name.empty() || names::is_default_database(name)) co_return std::string();
    if (core->view == nullptr)
        co_return contract::fail(sqlstate::kCannotConnectNow, "the node is starting");
    auto known = select_known_database(*core, caller, name, user);
    if (known == name) co_return known;
    // Another node may just have created the database, or granted access to it.
    if (!co_await control::catch_up_with_controller(core, core->ports.clock.now() + kWait))
        co_return contract::fail(sqlstate::kCannotConnectNow,
                                 "cannot look up the database: the controller is unavailable",
                                 "Try again, or connect to the default database \"dlog\".");
    co_return select_known_database(*core, caller, name, user);
}

}  // namespace dlog::supervisor
