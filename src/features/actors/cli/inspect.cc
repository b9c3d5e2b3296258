// The commands `actor list` and `actor describe`.
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/cli/handlers.h"
#include "actors/describe.h"
#include "actors/topics.h"
#include "base/json.h"
#include "base/json_cursor.h"
#include "base/result.h"
#include "base/text.h"
#include "base/time_text.h"
#include "cli/command.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "cli/table.h"
#include "client/admin/node_actors.h"

namespace dlog::cli {

namespace {

using ActorTable = std::vector<std::vector<std::string>>;

std::string actor_number(std::optional<std::int64_t> number) {
    return number ? std::to_string(*number) : "-";
}

std::string actor_cell(const std::string& text) {
    return text.empty() ? "-" : text;
}

std::string node_actors_text(const std::vector<client::NodeActor>& all) {
    ActorTable rows = {{"kind", "name", "status", "leader", "lag", "error"}};
    for (const client::NodeActor& one : all) {
        rows.push_back({one.kind, one.name, one.status, actor_number(one.leader),
                        actor_number(one.lag), actor_cell(one.error)});
    }
    return table_text(std::move(rows));
}

port::Task<int> list_actor_types(Session& session, const Invocation* invocation) {
    using actors::Shard;
    const bool is_json = invocation->is_on("json");
    const auto names = co_await actors::list_types(session.cluster);
    if (!names) co_return tell(names.error());
    int exit_code = kOk;
    ActorTable rows = {{"type", "status", "shards", "hosts", "lag", "restarts", "dead letters"}};
    std::vector<std::string> values;
    for (const std::string& name : *names) {
        const auto type = co_await actors::describe_type(session.cluster, name);
        if (!type) {
            exit_code = tell(name, type.error());
            if (exit_code == kUnreachable) co_return exit_code;
            continue;
        }
        values.push_back(type->json());
        rows.push_back({name, type->status(), std::to_string(type->shards.size()),
                        type->hosts ? std::to_string(*type->hosts) : "-",
                        std::to_string(type->total(&Shard::lag)),
                        std::to_string(type->total(&Shard::restarts)),
                        std::to_string(type->total(&Shard::dead_letters))});
    }
    std::string text = is_json ? json_array(values) : table_text(std::move(rows));
    if (invocation->is_on("all")) {
        const auto own =
            co_await client::find_node_actors(session.cluster, invocation->table->node_actors);
        if (!own) co_return tell(own.error());
        text = is_json ? json_object(
                             {{"types", text}, {"node", json_array(*own, client::node_actor_json)}})
                       : text + '\n' + node_actors_text(*own);
    }
    static_cast<void>(write_out(is_json ? text + '\n' : text));
    co_return exit_code;
}

port::Task<int> describe_actor_type(Session& session, std::string name, bool is_json) {
    const auto type = co_await actors::describe_type(session.cluster, name);
    if (!type) co_return tell(type.error());
    ActorTable rows = {
        {"shard", "status", "last host", "lag", "active", "restarts", "dead letters", "error"}};
    for (const actors::Shard& shard : type->shards) {
        rows.push_back({std::to_string(shard.number), shard.status, actor_cell(shard.host),
                        std::to_string(shard.lag), std::to_string(shard.active),
                        std::to_string(shard.restarts), std::to_string(shard.dead_letters),
                        actor_cell(shard.error)});
    }
    static_cast<void>(write_out(is_json ? type->json() + '\n' : table_text(std::move(rows))));
    co_return kOk;
}

void add_actor_runtime(ActorTable& rows, const actors::Members& runtime) {
    const auto time_of = [](std::int64_t ms) { return utc_text(Timestamp{ms}); };
    const actors::Members timers(runtime.json("timers"));
    for (const auto& [name, json] : timers.values) {
        const actors::Members timer(json);
        rows.push_back(
            {"timer", name + " at " + time_of(timer.number("due")) + ": " + timer.text("message")});
    }
    const std::string queue = runtime.json("queue");
    for (JsonChildren entries(queue); const auto entry = entries.next();) {
        const actors::Members queued(entry->value);
        rows.push_back({"queued", queued.text("id") + ": " + queued.text("message")});
    }
    for (const auto& [name, json] : runtime.values) {
        if (name == "retry_at") {
            rows.push_back({"retry at", time_of(runtime.number(name))});
        } else if (name != "timers" && name != "queue") {
            rows.push_back({name, runtime.text(name)});
        }
    }
}

port::Task<int> describe_one_actor(Session& session, std::string type, std::string key,
                                   bool is_json) {
    const auto actor = co_await actors::describe_actor(session.cluster, type, key);
    if (!actor) co_return tell(actor.error());
    const actors::Shard& shard = actor->shard;
    ActorTable rows = {{"actor", type + '/' + key},
                       {"shard", std::to_string(shard.number) + ", " + shard.status +
                                     (shard.error.empty() ? "" : ": " + shard.error)},
                       {"last host", actor_cell(shard.host)},
                       {"state", actor->row ? actor->row->fields : "none"}};
    if (actor->row) {
        rows.push_back({"version", std::to_string(actor->row->version)});
        add_actor_runtime(rows, actor->row->runtime);
    }
    static_cast<void>(write_out(is_json ? actor->json() + '\n' : table_text(std::move(rows))));
    co_return kOk;
}

port::Task<int> print_actor_history(Session& session, std::string type, std::string key,
                                    std::size_t limit, bool is_json) {
    const auto changes = co_await actors::read_history(session.cluster, type, key, limit);
    if (!changes) co_return tell(changes.error());
    ActorTable rows = {{"offset", "time", "state"}};
    std::vector<std::string> values;
    for (const actors::Change& change : *changes) {
        const char* const absent = change.is_deletion ? "deleted" : "not JSON";
        rows.push_back({std::to_string(change.offset.value), utc_text(change.time),
                        change.row ? change.row->fields : absent});
        values.push_back(change.json());
    }
    static_cast<void>(write_out(is_json ? json_array(values) + '\n' : table_text(std::move(rows))));
    co_return kOk;
}

}  // namespace

int actor_list(const Invocation& invocation) {
    return run_session(invocation,
                       [&](Session& session) { return list_actor_types(session, &invocation); });
}

int actor_describe(const Invocation& invocation) {
    const std::vector<std::string>& words = invocation.arguments;
    const bool has_key = words.size() > 1;
    const bool is_history = invocation.is_on("history");
    if (is_history && !has_key) return tell(kUsage, "--history needs an actor's KEY");
    if (invocation.is_given("limit") && !is_history) return tell(kUsage, "--limit needs --history");
    const auto limit = whole_number("limit", invocation.option("limit"), 1, 1'000'000);
    if (!limit) return tell(kUsage, limit.error());
    if (has_key) {
        if (const auto key = actors::check_key(words[1]); !key) return tell(kUsage, key.error());
    }
    return run_session(invocation, [&](Session& session) {
        const bool is_json = invocation.is_on("json");
        if (!has_key) return describe_actor_type(session, words[0], is_json);
        if (!is_history) return describe_one_actor(session, words[0], words[1], is_json);
        return print_actor_history(session, words[0], words[1], static_cast<std::size_t>(*limit),
                                   is_json);
    });
}

}  // namespace dlog::cli
