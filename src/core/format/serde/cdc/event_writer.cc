#include "serde/cdc/event_writer.h"

#include <algorithm>

#include "base/json_cursor.h"
#include "base/json_text.h"
#include "serde/cdc/connect_times.h"

namespace dlog::cdc {

namespace {

/// Gives a value the form that consumers of Debezium expect. The column's type limits the depth.
void append_connect_value(std::string& to, std::string_view json, Kind kind, bool is_array) {
    if (is_array && json.starts_with('[')) {
        to += '[';
        for (JsonChildren elements(json); const auto element = elements.next();) {
            if (to.back() != '[') to += ',';
            if (element->value == "null")
                to += "null";
            else
                append_connect_value(to, element->value, kind, kind != Kind::kJson);
        }
        to += ']';
    } else if (kind == Kind::kJson && (json != "null" || !is_array)) {
        append_json_string(to, json);
    } else if (kind == Kind::kBytes && json.starts_with('"')) {
        append_json_string(to, base64_of_blob(string_in(json)));
    } else if (kind == Kind::kTimestampTz && json.starts_with('"')) {
        const std::string text = string_in(json);
        append_json_string(
            to, string_of_time(text, kind, "0000-00-00T00:00:00.000000Z").value_or(text));
    } else {
        to += json;
    }
}

}  // namespace

EventWriter::EventWriter(std::string_view table, std::span<const schema::Column> columns) {
    append_json_string(quoted_table_, table);
    for (const schema::Column& column : columns) {
        members_.push_back({.quoted_name = {},
                            .kind = encoding_of_type(column.type).kind,
                            .is_array = column.type.ends_with(']'),
                            .is_key = column.is_key});
        append_json_string(members_.back().quoted_name, column.name);
    }
}

void EventWriter::append_row(std::string& to, std::string_view row, bool is_key) const {
    if (row.empty()) {
        to += "null";
        return;
    }
    to += '{';
    // The row has its columns in order, except for the JSON columns that are NULL.
    JsonChildren values(row);
    auto next = values.next();
    for (const Member& member : members_) {
        const bool is_present = next && next->key == member.quoted_name;
        const std::string_view value = is_present ? next->value : "";
        if (is_present) next = values.next();
        if (is_key && !member.is_key) continue;
        if (to.back() != '{') to += ',';
        to.append(member.quoted_name).push_back(':');
        if (is_present)
            append_connect_value(to, value, member.kind, member.is_array);
        else
            to += "null";
    }
    to += '}';
}

std::string EventWriter::key(std::string_view row, std::string_view record_key) const {
    std::string key;
    if (std::ranges::any_of(members_, &Member::is_key)) {
        append_row(key, row, true);
        // All key columns of an invalid key are NULL, but each such key is a row of its own.
        if (JsonChildren(key).next()->value != "null") return key;
        key.back() = ',';
    }
    key += key.empty() ? "{\"_key\":" : "\"_key\":";
    append_json_string(key, record_key);
    return key + '}';
}

std::string EventWriter::value(const Change& change, std::int64_t now_ms) const {
    const auto position = [](std::int64_t number) {
        return number < 0 ? "null" : std::to_string(number);
    };
    const std::int64_t ns = change.committed.ns;
    std::string value = "{\"before\":";
    append_row(value, change.before, false);
    value += ",\"after\":";
    append_row(value, change.after, false);
    value += R"(,"source":{"connector":"dlog","db":"dlog","schema":"public","table":)" +
             quoted_table_ + R"(,"snapshot":")" +
             (change.operation == Operation::kRead ? "true" : "false") + R"(","ts_ms":)" +
             std::to_string(ns / 1'000'000) + ",\"ts_us\":" + std::to_string(ns / 1000) +
             ",\"ts_ns\":" + std::to_string(ns) +
             ",\"ts_exact\":" + (change.committed.is_exact ? "true" : "false") +
             ",\"partition\":" + position(change.partition) +
             ",\"offset\":" + position(change.offset) + R"(},"op":")" +
             static_cast<char>(change.operation) + R"(","ts_ms":)" + std::to_string(now_ms) + '}';
    return value;
}

}  // namespace dlog::cdc
