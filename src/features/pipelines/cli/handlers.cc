#include "pipelines/cli/handlers.h"

#include <string>
#include <utility>
#include <vector>

#include "base/json.h"
#include "base/text.h"
#include "base/time_text.h"
#include "cli/command.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/read_text.h"
#include "cli/session.h"
#include "cli/table.h"
#include "pipelines/deployments/deploy.h"
#include "pipelines/deployments/state_topic.h"

namespace dlog::cli {

namespace {

using deployments::Deployment;
using PipelineChange = port::Task<client::Result<Deployment>> (*)(client::Cluster&, std::string);

constexpr Duration kFollowLogInterval = milliseconds(250);

/// Returns "function" or "trigger".
std::string pipeline_kind(const Invocation& invocation) {
    return invocation.command->name.substr(0, invocation.command->name.find(' '));
}

std::string pipeline_topic(const Invocation& invocation) {
    return invocation.arguments.at(0) + '.' + pipeline_kind(invocation);
}

int tell_pipeline_error(const Invocation& invocation, const client::Error& error) {
    if (error.code != protocol::ErrorCode::kUnknownTopicOrPartition) return tell(error);
    return tell(kFailed, "there is no " + pipeline_kind(invocation) + " named " +
                             invocation.arguments.at(0));
}

std::string pipeline_summary(const Deployment& deployment, std::string_view verb) {
    const std::string& input = deployment.pipeline.input;
    std::string text = std::string(verb) + ' ' + std::string(deployment.kind()) + ' ' +
                       deployment.name() + ": " + (input.empty() ? "" : input + " -> ") +
                       deployment.target();
    if (!input.empty()) text += ", as " + deployment.owner;
    return printable(text) + '\n';
}

port::Task<int> deploy_pipeline(Session& session, deployments::Request request, std::string verb) {
    const auto deployed = co_await deployments::deploy(session.cluster, std::move(request));
    if (!deployed) co_return tell(deployed.error());
    static_cast<void>(write_out(pipeline_summary(*deployed, verb)));
    co_return kOk;
}

/// Adds the options that functions and triggers share, and deploys.
int run_deployment(const Invocation& invocation, deployments::Request request, std::string verb) {
    schema::Pipeline& pipeline = request.pipeline;
    pipeline.input = invocation.option("from");
    pipeline.starts_at_earliest = invocation.is_on("from-beginning");
    pipeline.rule = invocation.option("if");
    pipeline.outputs = invocation.all("to");
    // An empty rule would select every record, which a script with an unset variable does not mean.
    if (invocation.is_given("if") && pipeline.rule.empty())
        return tell(kUsage, "--if needs an expression");
    if (!request.module.empty())
        pipeline.module = {deployments::sha256_hex(request.module), request.module.size()};
    if (const auto valid = schema::parse_pipeline(schema::pipeline_text(pipeline)); !valid)
        return tell(kUsage, valid.error() + "\n  see dlog " + invocation.command->name + " --help");
    return run_session(invocation, [&](Session& session) {
        return deploy_pipeline(session, std::move(request), verb);
    });
}

port::Task<int> list_pipelines(Session& session, const Invocation* invocation) {
    const auto all =
        co_await deployments::describe_all(session.cluster, '.' + pipeline_kind(*invocation));
    if (!all) co_return tell(all.error());
    if (invocation->is_on("json")) {
        static_cast<void>(
            write_out(json_array(*all, [](const auto& one) { return one.json(); }) + '\n'));
        co_return kOk;
    }
    std::vector<std::vector<std::string>> rows = {
        {"name", "state", "from", "to", "delivered", "lag", "note"}};
    for (const deployments::Description& one : *all) {
        const bool has_progress = one.state && one.state->progress;
        const auto counts = has_progress ? one.state->progress->counts : deployments::Counts();
        std::vector<std::string> notes;
        if (!one.error().empty()) notes.push_back(one.error());
        if (counts.missed > 0) notes.push_back(plural(counts.missed, "missed offset"));
        if (counts.errors > 0) notes.push_back(plural(counts.errors, "rule error"));
        const std::string& input = one.deployment.pipeline.input;
        rows.push_back({one.deployment.name(), std::string(one.state_name()),
                        input.empty() ? "-" : input, one.deployment.target(),
                        has_progress ? std::to_string(counts.delivered) : "-",
                        one.lag ? std::to_string(*one.lag) : "-",
                        notes.empty() ? "-" : joined(notes, "; ", std::identity())});
    }
    static_cast<void>(write_out(table_text(std::move(rows))));
    co_return kOk;
}

port::Task<int> print_pipeline_log(Session& session, const Invocation* invocation) {
    const std::string topic = pipeline_topic(*invocation);
    deployments::State state;
    const deployments::RecordVisitor add = std::bind_front(&deployments::State::add, &state);
    for (Offset from{0};;) {
        const auto next = co_await deployments::read_records(
            session.cluster, topic, from, client::Isolation::kReadCommitted, add);
        if (!next) co_return tell_pipeline_error(*invocation, next.error());
        from = *next;
        std::string text;
        for (const deployments::LogEntry& entry : std::exchange(state.log, {})) {
            text += invocation->is_on("json") ? deployments::log_entry_json(entry)
                                              : utc_text(entry.time) + "  " + printable(entry.text);
            text += '\n';
        }
        if (!write_out(text) || !invocation->is_on("follow") ||
            !co_await session.cluster.wait(kFollowLogInterval, kNever))
            co_return kOk;
    }
}

port::Task<int> change_pipeline(Session& session, const Invocation* invocation,
                                PipelineChange change, std::string verb) {
    const auto changed = co_await change(session.cluster, pipeline_topic(*invocation));
    if (!changed) co_return tell_pipeline_error(*invocation, changed.error());
    static_cast<void>(write_out(pipeline_summary(*changed, verb)));
    co_return kOk;
}

int run_pipeline_change(const Invocation& invocation, PipelineChange change, std::string verb) {
    return run_session(invocation, [&](Session& session) {
        return change_pipeline(session, &invocation, change, verb);
    });
}

}  // namespace

int function_deploy(const Invocation& invocation) {
    const std::string& path = invocation.arguments.at(0);
    auto module = read_text(path);
    if (!module) return tell(kUsage, module.error());
    if (!module->starts_with(std::string_view("\0asm", 4))) {
        return tell(kUsage, path +
                                " is not a WebAssembly module\n  compile it for the target "
                                "wasm32-wasip1: see docs/guides/sql/webassembly-functions.md");
    }
    std::string name = path.substr(path.rfind('/') + 1);
    if (name.ends_with(".wasm")) name.erase(name.rfind('.'));
    if (invocation.is_given("name")) name = invocation.option("name");
    deployments::Request request{.topic = schema::function_topic_of(name),
                                 .pipeline = {.signature = invocation.option("sql")},
                                 .module = *std::move(module)};
    for (const std::string& variable : invocation.all("env")) {
        const std::size_t equals = variable.find('=');
        if (equals == std::string::npos) return tell(kUsage, "--env needs NAME=VALUE");
        request.pipeline.environment.emplace_back(variable.substr(0, equals),
                                                  variable.substr(equals + 1));
    }
    return run_deployment(invocation, std::move(request), "deployed");
}

int trigger_create(const Invocation& invocation) {
    return run_deployment(invocation,
                          {.topic = pipeline_topic(invocation),
                           .pipeline = {.function = invocation.option("function"),
                                        .webhook = invocation.option("webhook")},
                           .may_replace = invocation.is_on("replace")},
                          "created");
}

int pipeline_list(const Invocation& invocation) {
    return run_session(invocation,
                       [&](Session& session) { return list_pipelines(session, &invocation); });
}

int pipeline_logs(const Invocation& invocation) {
    return run_session(invocation,
                       [&](Session& session) { return print_pipeline_log(session, &invocation); });
}

int pipeline_pause(const Invocation& invocation) {
    return run_pipeline_change(invocation, deployments::pause, "paused");
}

int pipeline_resume(const Invocation& invocation) {
    const auto resume = invocation.is_on("force") ? deployments::force_resume : deployments::resume;
    return run_pipeline_change(invocation, resume, "resumed");
}

int pipeline_delete(const Invocation& invocation) {
    return run_pipeline_change(invocation, deployments::remove, "deleted");
}

}  // namespace dlog::cli
