#include "supervisor/service_part.h"

#include <functional>
#include <string>

#include "base/joined.h"
#include "base/quotes.h"
#include "base/sqlstate.h"
#include "metadata/catalog/changes.h"
#include "snapshots/definitions/sql_alterations.h"
#include "supervisor/detached.h"

namespace dlog::supervisor {

namespace {

/// Below the 30 seconds after which Kafka's clients give up. The statement may wait for a lock.
constexpr Duration kAlterationTimeout = seconds(25);

metadata::Rejection kafka_rejection(const wire::Error& error) {
    using protocol::ErrorCode;
    ErrorCode code = ErrorCode::kInvalidConfig;
    if (error.sqlstate == sqlstate::kInsufficientPrivilege)
        code = ErrorCode::kTopicAuthorizationFailed;
    if (error.sqlstate.starts_with("40")) code = metadata::kCatalogConflict;
    // The outcome may be unknown, or the engines are busy.
    if (error.sqlstate.starts_with("08") || error.sqlstate.starts_with("53") ||
        error.sqlstate.starts_with("57"))
        code = ErrorCode::kRequestTimedOut;
    return {code, "The definition is rejected: " + error.message + '.' +
                      (error.hint.empty() ? "" : ' ' + error.hint)};
}

port::Task<metadata::Rejection> run_alteration(Session* session) {
    wire::Response response{.next = wire::Next::kOutput};
    while (response.next == wire::Next::kOutput) response = co_await session->advance({});
    co_return response.error ? kafka_rejection(*response.error) : metadata::Rejection{};
}

/// A statement is `verb`, the topic's name, `clause`, and the rest of a list of settings.
struct SettingsStatement {
    const char* verb;
    const char* clause;
};

port::Task<metadata::Rejection> run_with_settings(node::Core* core, Service* service,
                                                  SettingsStatement form, access::Caller caller,
                                                  std::string topic, metadata::ConfigMap settings) {
    const std::string list = joined(settings, ", ", [](const auto& setting) {
        return in_quotes(setting.first, '\'') + " = " + in_quotes(setting.second, '\'');
    });
    wire::HttpStatement statement{
        .text = form.verb + in_quotes(topic, '"') + form.clause + list + ')',
        .format = wire::RowFormat::kCsv,
        .names_topics = true};
    auto session =
        co_await service->connect(core->ports.spawn, std::move(caller), std::move(statement));
    if (!session) co_return kafka_rejection(session.error());
    Instant deadline = core->ports.clock.now() + kAlterationTimeout;
    const auto interrupt_when_due = [&] {
        if (core->ports.clock.now() < deadline) return false;
        deadline = kNever;
        (*session)->interrupt(wire::Interrupt::kTimedOut);
        return false;
    };
    const auto outcome =
        co_await await_detached(core, run_alteration(session->get()), interrupt_when_due);
    co_await (*session)->close();
    co_return outcome.value_or(
        metadata::Rejection{protocol::ErrorCode::kRequestTimedOut, "The node is stopping."});
}

}  // namespace

ServicePart::ServicePart(node::Core& core, Service& service) : core_(core), service_(service) {
    auto& sql = core.part<definitions::SqlAlterations>();
    sql.alter = std::bind_front(run_with_settings, &core, &service,
                                SettingsStatement{"ALTER TABLE ", " SET ("});
    sql.check_new =
        std::bind_front(run_with_settings, &core, &service,
                        SettingsStatement{"CREATE TABLE ", " () WITH (validate_only, "});
}

}  // namespace dlog::supervisor
