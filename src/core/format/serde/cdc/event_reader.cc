#include "serde/cdc/event_reader.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/json_cursor.h"
#include "base/json_text.h"
#include "base/text.h"

namespace dlog::cdc {

namespace {

/// PostgreSQL's WAL omits a TOASTed value that an UPDATE has not changed. Debezium then sends a
/// placeholder, in a form that depends on the column's type, and alone in an array.
constexpr std::string_view kUnavailableValues[] = {
    R"("__debezium_unavailable_value")",
    R"("X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ==")",
    R"("b68a35a7-17ad-35b3-af2a-ae46edb4545a")",
    R"({"__debezium_unavailable_value":"__debezium_unavailable_value"})",
    R"("{\"__debezium_unavailable_value\":\"__debezium_unavailable_value\"}")",
    "95,95,100,101,98,101,122,105,117,109,95,117,110,97,118,97,105,108,97,98,108,101,95,118,97,108,"
    "117,101",
};

/// The start of a row that JsonConverter has wrapped.
constexpr std::string_view kWrappedRow = R"({"schema":{"type":"struct","fields":[)";
constexpr std::string_view kErrorMember = R"({"\u0000error":)";

bool is_unavailable(std::string_view value) {
    if (value.size() > 1 && value[0] == '[') value = value.substr(1, value.size() - 2);
    return std::ranges::count(kUnavailableValues, value) > 0;
}

/// Validation must see such a member even if it is null: the source has renamed the column too, and
/// its old name may now be another column's.
bool names_renamed_column(const TableFormat& format, std::string_view quoted) {
    const std::string_view name = quoted.substr(1, quoted.size() - 2);
    return !format.members.contains(name) &&
           std::ranges::contains(format.columns, name, &schema::Column::name);
}

}  // namespace

std::string row_with_error(const EventRow& read) {
    std::string row(kErrorMember);
    append_json_string(row, read.error);
    return row.append(read.row == "{}" ? "" : ",").append(read.row.substr(1));
}

EventRow split_error(std::string_view row, std::string& memory) {
    if (!row.starts_with(kErrorMember)) return {row};
    row.remove_prefix(kErrorMember.size());
    const std::size_t quoted_size = json_value_size(row);
    memory = string_in(row.substr(0, quoted_size));
    if (!is_utf8(memory)) memory = "the event is not valid UTF-8";
    const std::size_t error_size = memory.size();
    row.remove_prefix(quoted_size);
    memory.append("{").append(row.substr(row.starts_with(',') ? 1 : 0));
    const std::string_view both = memory;
    return {both.substr(error_size), both.substr(0, error_size)};
}

void EventReader::choose_encodings(std::string_view schema, bool is_typed) {
    is_typed_ = is_typed;
    encodings_.clear();
    if (format_->has_events) {
        for (const auto& [part, row_schema] : fields_of_schema(std::exchange(schema, {})))
            if (part == "after") schema = row_schema;
    }
    for (const auto& [name, field] : fields_of_schema(schema))
        encodings_[name] = encoding_of_schema(field);
}

Encoding EventReader::encoding_of(const std::string& member, std::string_view value) const {
    const auto found = encodings_.find(member);
    const auto stated = found == encodings_.end() ? std::nullopt : std::optional(found->second);
    const auto column = format_->members.find(member);
    if (column == format_->members.end()) return stated.value_or(Encoding());
    Assumptions assumptions = format_->assumptions;
    assumptions.is_typed = is_typed_;
    const Encoding encoding = choose_encoding(column->second.encoding, stated, assumptions);
    // An array in a JSON column is the document itself, whereas one in a JSON[] column has
    // documents.
    const bool is_document =
        encoding.kind == Kind::kJson && value.starts_with('[') && !column->second.is_array;
    return is_document ? Encoding() : encoding;
}

std::string_view EventReader::unwrap(std::string_view event, bool is_typed) {
    if (!wrapper_.empty() && is_typed == is_typed_ && event.starts_with(wrapper_))
        return event.substr(wrapper_.size());
    const auto first = JsonChildren(event).next();
    const bool is_wrapped = first && (first->key == "\"schema\"" || first->key == "\"payload\"");
    const std::string_view payload = is_wrapped ? find_member(event, "payload") : "";
    if (payload.empty()) {
        if (!std::exchange(wrapper_, {}).empty() || is_typed != is_typed_)
            choose_encodings({}, is_typed);
        return event;
    }
    const std::string_view schema = find_member(event, "schema");
    choose_encodings(schema, is_typed);
    // A prefix identifies the schema only if it contains it.
    const bool is_first = !schema.empty() && schema.data() < payload.data();
    wrapper_.assign(event.data(), is_first ? payload.data() : event.data() + event.size());
    if (!is_first) wrapper_ += '\0';
    return payload;
}

EventRow EventReader::read(std::string_view event, bool is_typed) {
    if (event.data() == nullptr) return {};
    if (!format_->has_events && !event.starts_with(kWrappedRow)) return {event};
    const std::string_view payload = unwrap(event, is_typed);
    if (payload.starts_with("null")) return {};
    if (!format_->has_events) {
        // A row whose first column is named schema has no payload.
        if (payload.data() == event.data()) return {event};
        write_row(payload, {});
        return {row_, error_};
    }
    std::string_view before;
    std::string_view after;
    std::string_view operation;
    for (JsonChildren members(payload); const auto member = members.next();) {
        if (member->key == "\"before\"") before = member->value;
        if (member->key == "\"after\"") after = member->value;
        if (member->key == "\"op\"") operation = member->value;
    }
    if (operation == "\"d\"") return {};
    const bool has_row = operation == "\"c\"" || operation == "\"u\"" || operation == "\"r\"";
    if (!has_row || !after.starts_with('{'))
        return {"{}", "the value is not a Debezium event with the op c, u, r or d, and a row"};
    write_row(after, before);
    return {row_, error_};
}

void EventReader::write_row(std::string_view after, std::string_view before) {
    row_ = '{';
    error_.clear();
    // An empty bit string becomes up to 1,024 digits.
    const std::size_t bytes_max = (256 << 10) + 32 * (after.size() + before.size());
    // Searching `before` for each member would take quadratic time.
    std::optional<std::map<std::string_view, std::string_view>> old_values;
    for (JsonChildren members(after); const auto member = members.next();) {
        std::string_view value = member->value;
        // A JSON column reads null as a value, so SQL's NULL is an absent member.
        if (value == "null" && !names_renamed_column(*format_, member->key)) continue;
        if (is_unavailable(value)) {
            if (!old_values) {
                old_values.emplace();
                for (JsonChildren all(before); const auto old = all.next();)
                    if (old->value != "null") old_values->emplace(old->key, old->value);
            }
            if (old_values->contains(member->key)) value = old_values->at(member->key);
        }
        const std::size_t size = row_.size();
        row_.append(size == 1 ? "" : ",").append(member->key).push_back(':');
        const std::string name = string_in(member->key);
        Result<void> written = std::unexpected(std::string());
        if (is_unavailable(value))
            written.error() =
                "the event lacks this unchanged TOASTed value: set REPLICA IDENTITY FULL on the "
                "source table";
        else
            written = append_sql_value(row_, value, encoding_of(name, value), bytes_max);
        if (written) continue;
        row_.resize(size);
        if (error_.empty()) error_ = name.substr(0, 100) + ": " + written.error();
    }
    row_ += '}';
    if (!is_utf8(error_)) error_ = "a member of the row cannot be converted";
}

}  // namespace dlog::cdc
