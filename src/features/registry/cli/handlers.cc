#include "registry/cli/handlers.h"

#include <string>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/hex.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/split.h"
#include "base/text.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/read_text.h"
#include "cli/session.h"
#include "cli/table.h"
#include "registry/cli/rest_client.h"

namespace dlog::cli {

namespace {

using confluent::Json;
/// Returns the text to print.
using RestOutput = port::Task<RestResult<std::string>>;
using RestCommand = RestOutput (*)(RestClient*, const Invocation*);

port::Task<int> run_connected(Session* session, const Invocation* invocation, RestCommand command) {
    RestClient client(*session);
    const auto connected = co_await client.connect(invocation->option("url"));
    if (!connected) co_return connected.error();
    const auto output = co_await command(&client, invocation);
    if (!output) co_return output.error();
    co_return write_out(*output) ? kOk : kFailed;
}

int run_rest(const Invocation& invocation, RestCommand command) {
    return run_session(invocation, [&](Session& session) {
        return run_connected(&session, &invocation, command);
    });
}

/// Returns the argument as the next segment of a path, or nothing if it is not given.
std::string path_segment(const Invocation& invocation, std::size_t index) {
    const std::vector<std::string>& given = invocation.arguments;
    return index < given.size() ? '/' + percent_encoded(given[index]) : "";
}

std::string bare_text(const Json& json) {
    return json.is_string() ? json.get<std::string>() : confluent::to_text(json);
}

std::string member_text(const Json& object, const char* name, std::string otherwise = "-") {
    return object.contains(name) ? bare_text(object[name]) : std::move(otherwise);
}

RestOutput list_subjects(RestClient* client, const Invocation* invocation) {
    const std::string target = invocation->is_on("deleted") ? "subjects?deleted=true" : "subjects";
    DLOG_CO_TRY_ASSIGN(const Json subjects, co_await client->call("GET", target));
    if (invocation->is_on("json")) co_return confluent::to_text(subjects) + '\n';
    std::string text;
    for (const Json& subject : subjects) text += printable(bare_text(subject)) + '\n';
    co_return text;
}

RestOutput describe_subject(RestClient* client, const Invocation* invocation) {
    const std::string subject = path_segment(*invocation, 0);
    const std::string inherited = subject + "?defaultToGlobal=true";
    DLOG_CO_TRY_ASSIGN(const Json config, co_await client->call("GET", "config" + inherited));
    DLOG_CO_TRY_ASSIGN(const Json mode, co_await client->call("GET", "mode" + inherited));
    Json all = {{"compatibility", member_text(config, "compatibilityLevel")},
                {"mode", member_text(mode, "mode")}};
    std::string text = table_text(
        {{"compatibility", bare_text(all["compatibility"])}, {"mode", bare_text(all["mode"])}});
    if (!subject.empty()) {
        const std::string path = "subjects" + subject + "/versions";
        DLOG_CO_TRY_ASSIGN(const Json numbers, co_await client->call("GET", path));
        std::vector<std::vector<std::string>> rows = {{"VERSION", "ID", "TYPE"}};
        for (const Json& number : numbers) {
            DLOG_CO_TRY_ASSIGN(Json one,
                               co_await client->call("GET", path + '/' + bare_text(number)));
            rows.push_back({bare_text(number), member_text(one, "id"),
                            member_text(one, "schemaType", "AVRO")});
            all["versions"].push_back(std::move(one));
        }
        text += '\n' + table_text(std::move(rows));
    }
    co_return invocation->is_on("json") ? confluent::to_text(all) + '\n' : text;
}

RestOutput get_schema(RestClient* client, const Invocation* invocation) {
    const std::string version = path_segment(*invocation, 1);
    const std::string target = invocation->is_given("id")
                                   ? "schemas/ids/" + percent_encoded(invocation->option("id"))
                                   : "subjects" + path_segment(*invocation, 0) + "/versions" +
                                         (version.empty() ? "/latest" : version);
    DLOG_CO_TRY_ASSIGN(const Json schema, co_await client->call("GET", target));
    if (invocation->is_on("json")) co_return confluent::to_text(schema) + '\n';
    const std::string text = member_text(schema, "schema");
    std::string lines;
    for (const std::string_view line : split_at(text, '\n')) lines += printable(line) + '\n';
    if (text.ends_with('\n')) lines.pop_back();
    co_return lines;
}

std::expected<Json, std::string> registration_body(const Invocation& invocation) {
    const std::string& file = invocation.arguments.at(1);
    std::string type = upper_ascii(invocation.option("type"));
    if (type.empty() && file.ends_with(".avsc")) type = "AVRO";
    if (type.empty() && file.ends_with(".proto")) type = "PROTOBUF";
    if (type.empty() && file.ends_with(".json")) type = "JSON";
    if (type.empty()) {
        return unexpected(file + " does not end in .avsc, .proto or .json, so --type is required");
    }
    DLOG_TRY_ASSIGN(const std::string text, read_text(file));
    Json body = {{"schema", text}, {"schemaType", type}};
    for (const std::string& given : invocation.all("reference")) {
        const std::size_t equals = given.find('=');
        const std::size_t colon = given.rfind(':');
        const auto version = parse_as<std::int32_t>(given.substr(colon + 1));
        if (colon == std::string::npos || equals > colon || !version) {
            return unexpected("--reference " + given + " is not NAME=SUBJECT:VERSION");
        }
        body["references"].push_back({{"name", given.substr(0, equals)},
                                      {"subject", given.substr(equals + 1, colon - equals - 1)},
                                      {"version", *version}});
    }
    return body;
}

RestOutput register_schema(RestClient* client, const Invocation* invocation) {
    const auto body = registration_body(*invocation);
    if (!body) co_return unexpected(tell(kUsage, body.error()));
    const std::string path = "subjects" + path_segment(*invocation, 0) + "/versions";
    if (!invocation->is_on("dry-run")) {
        DLOG_CO_TRY_ASSIGN(const Json made, co_await client->call("POST", path, *body));
        co_return printable(invocation->arguments[0] + ": version " + member_text(made, "version") +
                            ", id " + member_text(made, "id")) +
            '\n';
    }
    DLOG_CO_TRY_ASSIGN(
        const Json result,
        co_await client->call("POST", "compatibility/" + path + "?verbose=true", *body));
    if (member_text(result, "is_compatible") == "true") co_return "compatible\n";
    std::string reasons = "the schema is incompatible";
    if (result.contains("messages")) {
        for (const Json& reason : result["messages"]) reasons += "\n  " + bare_text(reason);
    }
    co_return unexpected(tell(kFailed, reasons));
}

RestOutput alter_subject(RestClient* client, const Invocation* invocation) {
    const bool is_mode = invocation->is_given("mode");
    const char* const name = is_mode ? "mode" : "compatibility";
    const std::string value = upper_ascii(invocation->option(name));
    const std::string target = (is_mode ? "mode" : "config") + path_segment(*invocation, 0) +
                               (invocation->is_on("force") ? "?force=true" : "");
    const bool is_reset = value == "DEFAULT";
    const Json body = is_reset ? Json() : Json{{name, value}};
    DLOG_CO_TRY(co_await client->call(is_reset ? "DELETE" : "PUT", target, body));
    co_return std::string(name) + ": " + (is_reset ? "default" : value) + '\n';
}

RestOutput delete_versions(RestClient* client, const Invocation* invocation) {
    const std::string version = path_segment(*invocation, 1);
    const bool is_permanent = invocation->is_on("permanent");
    const std::string target = "subjects" + path_segment(*invocation, 0) +
                               (version.empty() ? "" : "/versions" + version) +
                               (is_permanent ? "?permanent=true" : "");
    DLOG_CO_TRY_ASSIGN(const Json deleted, co_await client->call("DELETE", target));
    std::string text;
    for (const Json& number : deleted) {
        text += printable(invocation->arguments[0] + ": version " + bare_text(number)) +
                (is_permanent ? " is deleted permanently\n" : " is soft-deleted\n");
    }
    co_return text;
}

}  // namespace

int registry_list(const Invocation& invocation) {
    return run_rest(invocation, list_subjects);
}

int registry_describe(const Invocation& invocation) {
    return run_rest(invocation, describe_subject);
}

int registry_get(const Invocation& invocation) {
    if (invocation.is_given("id") == invocation.arguments.empty())
        return run_rest(invocation, get_schema);
    return tell(kUsage, "give either a subject or --id");
}

int registry_register(const Invocation& invocation) {
    return run_rest(invocation, register_schema);
}

int registry_alter(const Invocation& invocation) {
    if (invocation.is_given("mode") == invocation.is_given("compatibility")) {
        return tell(kUsage, "give either --compatibility or --mode");
    }
    return run_rest(invocation, alter_subject);
}

int registry_delete(const Invocation& invocation) {
    return run_rest(invocation, delete_versions);
}

}  // namespace dlog::cli
