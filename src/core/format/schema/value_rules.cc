#include "schema/value_rules.h"

#include <algorithm>
#include <cstddef>
#include <numeric>
#include <ranges>
#include <utility>

#include "base/ascii.h"
#include "base/json.h"
#include "base/json_cursor.h"
#include "base/row_key.h"
#include "base/text.h"
#include "base/utf8.h"
#include "schema/generated.h"
#include "schema/key_text.h"
#include "schema/value_checks.h"

namespace dlog::schema {

namespace {

constexpr std::size_t kShownCharacters = 100;
/// SQL does not read a longer key (tables/keyed_rows.cc).
constexpr std::size_t kKeyBytesMax = std::size_t{2} << 20;
constexpr std::string_view kOptOut = "use INSERT, or set schema.validation=false";

/// `text` must be UTF-8.
std::string shown_text(std::string_view text) {
    const std::size_t end = character_position(text, kShownCharacters);
    return std::string(text.substr(0, end)) + (end < text.size() ? "..." : "");
}

std::string shown_string(std::string_view text) {
    return json_string(shown_text(text));
}

std::string type_name(const ValueType& type) {
    if (type.is_padded) return "CHAR";
    return type.kind == ValueType::Kind::kScalar ? type.scalar.name : shown_text(type.declared);
}

/// `shown` describes the value.
std::string misfit_text(Fit fit, const ValueType& column, const std::string& shown) {
    const std::string start = shown_text(column.member) + ": ";
    switch (fit) {
        case Fit::kHasUndeclared:
            return start + "the value has a member that its STRUCT lacks: remove it, or set " +
                   "schema.undeclared.members=keep";
        case Fit::kAmbiguous:
            return start + "bytes are not hexadecimal here: escape each one, as in \\x00\\xFF";
        case Fit::kTooLong:
            return start + "the value is too long for " + shown_text(column.declared);
        case Fit::kOpaque:
            return start + "only SQL can check a value of type " + shown_text(column.declared) +
                   ": " + std::string(kOptOut);
        default:
            return start + shown + " is not a valid " + type_name(column);
    }
}

bool holds_documents(const ValueType& type) {
    return type.kind == ValueType::Kind::kJson || type.kind == ValueType::Kind::kJsonb;
}

/// Returns nothing if only SQL can tell. `text` must fit the type.
std::optional<bool> is_canonical_key(std::string_view text, const ValueType& type) {
    using enum ValueType::Kind;
    if (type.kind == kEnum) return true;
    if (type.kind == kOpaque || (type.kind >= kVector && type.kind != kList)) return std::nullopt;
    if (type.kind == kBlob) return blob_text(bytes_of_blob(text)) == text;
    return key_text(text, type.key_type) == text;
}

/// A key has only one valid spelling, so it is not ambiguous.
Fit fit_of_key(std::string_view text, const ValueType& type) {
    const Fit fit = fit_of_text(text, type);
    return fit == Fit::kAmbiguous ? Fit::kFits : fit;
}

/// Returns the text of a JSON array as a key has it, in some spelling.
std::string text_of_array(std::string_view json) {
    ArrayElements elements;
    for (JsonChildren all(json); const auto element = all.next();) {
        const std::string_view value = element->value;
        if (value.starts_with('"'))
            elements.emplace_back(string_in(value));
        else
            elements.push_back(value == "null" ? std::nullopt : std::optional(std::string(value)));
    }
    return join_array(elements);
}

std::string text_of_scalar(std::string_view json) {
    return json.starts_with('"') ? string_in(json) : std::string(json);
}

std::string invalid_json(const JsonCursor& cursor) {
    return "the value is not valid JSON: " +
           (cursor.is_too_deep()
                ? "it is nested too deeply"
                : "byte " + std::to_string(cursor.position() + 1) + " is not expected");
}

}  // namespace

/// Validates one JSON object in a single pass. If several columns are invalid, it reports the first
/// in column order, as SQL does.
class ValueRules::Row {
  public:
    Row(const ValueRules& rules, Undeclared undeclared, std::optional<std::string_view> key)
        : rules_(rules),
          columns_(rules.columns_),
          is_strict_(undeclared == Undeclared::kReject),
          is_converted_(undeclared == Undeclared::kConverted),
          key_(key),
          is_present_(columns_.size(), false) {}

    std::optional<std::string> find_error(std::string_view value) {
        JsonCursor cursor(value);
        const bool is_object = cursor.peek() == '{';
        const auto take_member = [&](std::string_view quoted) {
            const std::size_t column = cursor.has_escapes()
                                           ? place_of(string_in(quoted))
                                           : place_of(quoted.substr(1, quoted.size() - 2));
            const std::string_view json = cursor.take_value(kValueDepthMax);
            if (!json.empty() && column < columns_.size()) check_member(column, json);
            has_undeclared_ |= column == columns_.size();
            return !json.empty();
        };
        const bool is_valid = is_object ? cursor.take_children(take_member)
                                        : !cursor.take_value(kValueDepthMax).empty();
        if (!is_valid || !cursor.is_at_end()) return invalid_json(cursor);
        if (!is_object) return "the value is not a JSON object";
        if (!misfit_.empty()) return std::move(misfit_);
        if (auto error = has_undeclared_ ? find_undeclared(value) : std::nullopt) return error;
        for (const std::size_t i : rules_.required_) {
            if (!is_present_[i])
                return shown_text(columns_[i].member) +
                       ": the column is NOT NULL, and the member is missing";
        }
        return std::nullopt;
    }

  private:
    /// Producers mostly write the members in the order of the columns.
    std::size_t place_of(std::string_view member) {
        const bool is_next = next_ < columns_.size() && columns_[next_].member == member;
        const std::size_t column = is_next ? next_ : rules_.find_member(member);
        if (column < columns_.size()) next_ = column + 1;
        return column;
    }

    void check_member(std::size_t place, std::string_view json) {
        const ValueType& column = columns_[place];
        const bool is_repeated = std::exchange(is_present_[place], true);
        if (place >= misfit_at_) return;
        // SQL reads the first of repeated members.
        if (is_repeated && is_strict_) note(place, ": the value has this member twice");
        if (is_repeated) return;
        if (json == "null") {
            // A JSON column reads this as the JSON value null.
            if (column.is_required && !column.key_index && !holds_documents(column))
                note(place, ": null is not a valid " + type_name(column) + " NOT NULL");
            return;
        }
        const Fit fit = fit_of_json(json, column);
        const bool is_certain = fit == Fit::kAmbiguous && (is_converted_ || column.key_index);
        if (!is_certain && fit > (is_strict_ ? Fit::kFits : Fit::kHasUndeclared)) {
            misfit_at_ = place;
            misfit_ = misfit_text(fit, column,
                                  json[0] == '['   ? "a list"
                                  : json[0] == '{' ? "an object"
                                                   : shown_text(json));
        } else if (key_ && column.key_index && !agrees_with_key(column, json)) {
            note(place, ": the value has " + shown_text(json) + ", but the record key is " +
                            shown_string(*key_));
        }
    }

    bool agrees_with_key(const ValueType& column, std::string_view json) {
        if (rules_.key_.size() > 1 && key_parts_.empty()) {
            for (JsonChildren parts(*key_); const auto part = parts.next();)
                key_parts_.push_back(part->value);
        }
        const std::string_view part = key_parts_.empty() ? *key_ : key_parts_[*column.key_index];
        const bool is_quoted = json[0] == '"' && rules_.key_.size() == 1;
        if (holds_documents(column) || (!is_quoted && part == json) ||
            (is_quoted && !part.contains('\\') && part == json.substr(1, json.size() - 2)))
            return true;
        const std::string text = json[0] == '[' ? text_of_array(json) : text_of_scalar(json);
        const std::string wanted =
            rules_.key_.size() > 1 ? text_of_scalar(part) : std::string(part);
        return text == wanted || key_text(text, column.key_type) == wanted;
    }

    void note(std::size_t place, const std::string& reason) {
        misfit_at_ = place;
        misfit_ = shown_text(columns_[place].member) + reason;
    }

    std::optional<std::string> find_undeclared(std::string_view object) const {
        if (!is_present_.contains(char{true})) {
            const std::string_view fault = envelope_fault([&](std::string_view name) {
                JsonChildren members(object);
                auto each = members.next();
                while (each && each->key.substr(1, each->key.size() - 2) != name)
                    each = members.next();
                return each.has_value();
            });
            if (!fault.empty()) return std::string(fault);
        }
        for (JsonChildren members(object); const auto each = members.next();) {
            const std::string member = string_in(each->key);
            if (rules_.find_member(member) < columns_.size() ||
                std::ranges::binary_search(rules_.generated_, member))
                continue;
            const bool is_dropped = std::ranges::binary_search(rules_.dropped_, member);
            const auto [first, last] = rules_.by_lowercase_.equal_range(lower_ascii(member));
            for (const auto& [name, i] : std::ranges::subrange(first, last)) {
                // A source that has renamed the column may use its old member for another one.
                const bool is_renamed = !is_dropped && columns_[i].name == member;
                if (is_renamed || !is_present_[i])
                    return misspelled_member_text(columns_[i].name, columns_[i].member, member) +
                           (columns_[i].name == member
                                ? ": write that member, or create the table again"
                                : "");
            }
            // Producers may still write a dropped column, whose values stay in `_rest`.
            if (is_strict_ && !is_dropped)
                return shown_text(member) + ": the table has no such column: add it with ALTER " +
                       "TABLE, or set schema.undeclared.members=keep";
        }
        return std::nullopt;
    }

    const ValueRules& rules_;
    const std::vector<ValueType>& columns_;
    const bool is_strict_;
    const bool is_converted_;
    const std::optional<std::string_view> key_;
    std::vector<std::string_view> key_parts_;
    /// By column. A string needs no allocation for a narrow table.
    std::string is_present_;
    std::size_t next_ = 0;
    bool has_undeclared_ = false;
    std::string misfit_;
    std::size_t misfit_at_ = SIZE_MAX;
};

ValueRules::ValueRules(const Schema& schema, bool is_document)
    : columns_(value_types_of(without_generated(schema.columns))),
      by_member_(columns_.size()),
      is_document_(is_document) {
    for (const Column& column : schema.columns) {
        if (!column.is_generated()) continue;
        generated_.push_back(column.member());
        if (column.is_required)
            obstacle_ = shown_text(column.name) + ": only SQL can check that a generated column " +
                        "is NOT NULL: " + std::string(kOptOut);
    }
    for (const auto& [id, member] : schema.dropped) dropped_.push_back(member);
    std::ranges::sort(generated_);
    std::ranges::sort(dropped_);
    for (std::size_t i = 0; i < columns_.size(); ++i) {
        const ValueType& column = columns_[i];
        if (column.key_index) {
            key_.push_back(i);
            continue;
        }
        if (column.is_required) required_.push_back(i);
        by_lowercase_.emplace(lower_ascii(column.name), i);
        if (column.member != column.name) by_lowercase_.emplace(lower_ascii(column.member), i);
    }
    std::iota(by_member_.begin(), by_member_.end(), 0);
    std::ranges::sort(by_member_, {},
                      [&](std::size_t i) -> std::string_view { return columns_[i].member; });
}

std::size_t ValueRules::find_member(std::string_view member) const {
    const auto member_at = [&](std::size_t i) -> std::string_view { return columns_[i].member; };
    const auto found = std::ranges::lower_bound(by_member_, member, {}, member_at);
    return found != by_member_.end() && member_at(*found) == member ? *found : columns_.size();
}

std::optional<std::string> ValueRules::find_value_error(std::string_view value,
                                                        Undeclared undeclared,
                                                        std::optional<std::string_view> key) const {
    if (!obstacle_.empty()) return obstacle_;
    if (!is_document_) return Row(*this, undeclared, key).find_error(value);
    const auto column =
        std::ranges::find_if(columns_, [](const ValueType& type) { return !type.key_index; });
    if (column == columns_.end() || !holds_documents(*column)) return std::nullopt;
    JsonCursor cursor(value);
    const std::string_view json = cursor.take_value(kValueDepthMax);
    if (json.empty() || !cursor.is_at_end())
        return shown_text(column->member) + ": " + invalid_json(cursor);
    const Fit fit = fit_of_json(json, *column);
    if (fit == Fit::kFits) return std::nullopt;
    return misfit_text(fit, *column, "the value");
}

std::optional<std::string> ValueRules::find_key_error(std::string_view key) const {
    if (key_.empty()) return std::nullopt;
    if (key.size() > kKeyBytesMax) return "the key is longer than 2 MiB";
    if (!is_utf8(key)) return "the key is not valid UTF-8";
    if (key_.size() == 1) {
        const ValueType& column = columns_[key_.front()];
        const Fit fit = fit_of_key(key, column);
        const auto is_canonical = fit == Fit::kFits ? is_canonical_key(key, column) : false;
        if (is_canonical.value_or(false)) return std::nullopt;
        return misfit_text(!is_canonical ? Fit::kOpaque : fit, column,
                           "the key " + shown_string(key)) +
               (is_canonical && fit == Fit::kFits ? " in canonical form" : "");
    }
    std::vector<std::string_view> parts;
    JsonCursor cursor(key);
    const auto take_part = [&](std::string_view) {
        return parts.size() < key_.size() && !parts.emplace_back(cursor.take_value(8)).empty();
    };
    if (cursor.peek() != '[' || !cursor.take_children(take_part) || !cursor.is_at_end() ||
        parts.size() != key_.size())
        return "the key is not a JSON array of length " + std::to_string(key_.size());
    std::string written;
    for (std::size_t i = 0; i < key_.size(); ++i) {
        const ValueType& column = columns_[key_[i]];
        const std::string text = text_of_scalar(parts[i]);
        const Fit fit = fit_of_key(text, column);
        if (fit != Fit::kFits) return misfit_text(fit, column, shown_text(parts[i]));
        const auto is_canonical = is_canonical_key(text, column);
        if (!is_canonical) return misfit_text(Fit::kOpaque, column, {});
        if (*is_canonical) append_key_column(written, text, column.key_type.is_number());
    }
    if (written + ']' != key) return "the key is not a canonical JSON array";
    return std::nullopt;
}

std::string misspelled_member_text(std::string_view column, std::string_view member,
                                   std::string_view found) {
    return shown_text(member) + ": the value has the member " + shown_string(found) +
           ", but the column " + shown_text(column) + " is stored as " + shown_string(member);
}

const Column* find_null_violation(const std::vector<Column>& columns, std::string_view object) {
    for (const Column& column : columns) {
        if (!column.is_required || column.is_generated()) continue;
        JsonChildren members(object);
        std::optional<JsonChild> member = members.next();
        while (member && string_in(member->key) != column.member()) member = members.next();
        if (!member || member->value == "null") return &column;
    }
    return nullptr;
}

}  // namespace dlog::schema
