#include "sdk/hosting/cell.h"

#include <algorithm>

#include "base/bytes.h"
#include "crypto/digest/base64.h"

namespace dlog::hosting {

namespace {

/// Writes a member, unless it is empty, zero or false.
template <class T>
void put(sdk::JsonWriter& out, std::string_view name, const T& value) {
    if (value == T{}) return;
    out.member(name);
    sdk::write_json(out, value);
}

/// Calls `visit(name, field)` for the members of actor_runtime that need no conversion.
bool visit_runtime(auto& cell, auto visit) {
    return visit("attempts", cell.attempts) && visit("retry_at", cell.retry_at) &&
           visit("error", cell.error) && visit("running", cell.running) &&
           visit("restarts", cell.restarts) && visit("restart", cell.restart) &&
           visit("stopped", cell.stopped) && visit("supervisor", cell.supervisor) &&
           visit("children", cell.children) && visit("failures", cell.failures);
}

/// Reads a member, unless it is null or missing.
template <class T>
bool take(sdk::JsonReader& in, const Members& members, std::string_view name, T& field) {
    const std::string_view json = sdk::JsonReader::find(members, name);
    if (json == "null") return true;
    if constexpr (std::same_as<T, std::int64_t>) {
        // The limit leaves room for arithmetic.
        constexpr std::int64_t kLimit = std::int64_t{1} << 62;
        return in.integer(json, -kLimit, kLimit, field) || in.within(name);
    } else {
        return sdk::read_json(in, json, field) || in.within(name);
    }
}

using StoredHeaders = std::vector<std::vector<NullableBytes>>;

void write_entry(sdk::JsonWriter& out, const Envelope& envelope) {
    StoredHeaders headers;
    for (const auto& [name, data] : envelope.headers)
        headers.push_back({name, data ? digest::to_base64(as_bytes(*data)) : NullableBytes()});
    out.element();
    out.text += '{';
    put(out, "id", envelope.id);
    put(out, "message", envelope.value);
    put(out, "request", envelope.request);
    put(out, "reply_to", envelope.reply_to);
    put(out, "sender", envelope.sender);
    put(out, "headers", headers);
    if (envelope.offset >= 0) put(out, "offset", std::optional(envelope.offset));
    out.text += '}';
}

bool read_entry(sdk::JsonReader& in, std::string_view type, const Json& json, Envelope& envelope) {
    const Members entry = members_of(json.text());
    StoredHeaders headers;
    if (!take(in, entry, "id", envelope.id) || !take(in, entry, "message", envelope.value) ||
        !take(in, entry, "offset", envelope.offset) ||
        !take(in, entry, "request", envelope.request) ||
        !take(in, entry, "reply_to", envelope.reply_to) ||
        !take(in, entry, "sender", envelope.sender) || !take(in, entry, "headers", headers)) {
        return false;
    }
    in.problem = "a queued message has an invalid id, message, reply_to or header";
    for (const std::vector<NullableBytes>& header : headers) {
        if (header.size() != 2 || !header[0]) return false;
        NullableBytes& value = envelope.headers.emplace_back(*header[0], std::nullopt).second;
        if (!header[1]) continue;
        const auto data = digest::from_base64(*header[1]);
        if (!data) return false;
        value.emplace(data->begin(), data->end());
    }
    return !envelope.id.empty() && envelope.value &&
           (envelope.reply_to.empty() || is_reply_topic(type, envelope.reply_to));
}

bool read_runtime(sdk::JsonReader& in, std::string_view type, std::string_view json, Cell& cell) {
    Members runtime;
    std::vector<Json> queue;
    const auto read = [&](const char* name, auto& field) { return take(in, runtime, name, field); };
    if (!in.children(json, '{', runtime) || !visit_runtime(cell, read) ||
        !read("timers", cell.timers) || !read("queue", queue)) {
        return false;
    }
    for (const Json& entry : queue) {
        Envelope& envelope = cell.queue.emplace_back(Envelope{.key = cell.key});
        if (!read_entry(in, type, entry, envelope)) return false;
        cell.queue_bytes += envelope.size();
    }
    in.problem = "the supervisor or a child is not an actor's address";
    const auto is_address = [](const std::string& text) { return split_address(text).has_value(); };
    return std::ranges::all_of(cell.children, is_address) &&
           (cell.supervisor.empty() || is_address(cell.supervisor));
}

}  // namespace

std::optional<std::int64_t> Cell::due(std::int64_t now) const {
    if (!queue.empty()) return stopped || retry_at == 0 ? now : retry_at;
    // Attempts without a queue belong to a large message that is still in the mailbox.
    if (stopped || attempts != 0 || running || timers.empty()) return std::nullopt;
    std::int64_t first = INT64_MAX;
    for (const auto& [name, timer] : timers) first = std::min(first, timer.due);
    return std::max<std::int64_t>(first, 0);
}

NullableBytes Cell::row(const std::string& initial, std::int64_t now) const {
    sdk::JsonWriter out{.text = "{"};
    visit_runtime(*this,
                  [&](const char* name, auto& field) { return put(out, name, field), true; });
    if (!timers.empty()) {
        out.member("timers");
        sdk::write_json(out, timers);
    }
    if (!std::ranges::all_of(queue, &Envelope::is_held)) {
        out.member("queue");
        out.text += '[';
        for (const Envelope& envelope : queue) {
            if (!envelope.is_held) write_entry(out, envelope);
        }
        out.text += ']';
    }
    if (out.text == "{") return state;
    // The state is never an empty object, because it has actor_version.
    std::string text = state.value_or(initial);
    text.pop_back();
    if (const auto time = due(now)) text += R"(,"actor_due":)" + std::to_string(*time);
    return text + R"(,"actor_runtime":)" + out.text + "}}";
}

Cell load_cell(std::string_view type, const std::string& key, const Row& row) {
    const auto unreadable = [&](std::string_view problem) {
        return Cell{.key = key,
                    .version = row.version,
                    .unreadable =
                        "the actor's row is invalid; repair or delete it: " + std::string(problem)};
    };
    if (row.error) return unreadable(*row.error);
    const Result<Json> json = Json::parse(row.json);
    if (!json) return unreadable(json.error().text);
    Cell cell{.key = key, .version = row.version};
    sdk::JsonReader in;
    Members members;
    if (!in.children(json->text(), '{', members)) return unreadable(in.problem);
    const std::string_view runtime = sdk::JsonReader::find(members, "actor_runtime");
    if (runtime != "null" && !read_runtime(in, type, runtime, cell)) return unreadable(in.problem);
    sdk::JsonWriter out{.text = "{"};
    for (const auto& [name, value] : members) {
        if (value == "null" || name == "actor_id" || name == "actor_due" || name == "actor_runtime")
            continue;
        out.member(name);
        out.text += value;
    }
    if (sdk::JsonReader::find(members, "actor_version") == "null") put(out, "actor_version", 1);
    cell.state = out.text + '}';
    return cell;
}

std::string encode_progress(const Progress& progress) {
    sdk::JsonWriter out{.text = "{"};
    sdk::visit_fields(progress, [&]<class T>(std::string_view name, const T& field) {
        if constexpr (std::same_as<T, std::string>) {
            return put(out, name, field), true;
        } else {
            return put(out, name, std::optional(field)), true;
        }
    });
    return out.text + '}';
}

std::expected<Progress, std::string> load_progress(const Row& row) {
    if (row.error) return std::unexpected(*row.error);
    const Json json = Json::parse(row.json).value_or(Json());
    Progress progress;
    sdk::JsonReader in;
    Members members;
    const auto read = [&](auto name, auto& field) { return take(in, members, name, field); };
    if (!in.children(json.text(), '{', members) || !sdk::visit_fields(progress, read))
        return std::unexpected(in.problem);
    return progress;
}

}  // namespace dlog::hosting
