#include "statements/parser/tokens.h"

#include <algorithm>
#include <array>
#include <span>

#include "base/quotes.h"
#include "base/utf8.h"
#include "schema/sql_parts.h"

namespace dlog::parser {

void Tokens::fail(contract::Error error) {
    if (!error_) error_ = std::move(error);
    SqlReader::operator=(SqlReader(text_.substr(text_.size())));
}

void Tokens::fail(const char* state, std::string message, std::string hint) {
    fail({.sqlstate = state, .message = std::move(message), .hint = std::move(hint)});
}

void Tokens::reject(std::string message, std::string hint) {
    fail(sqlstate::kFeatureNotSupported, std::move(message), std::move(hint));
}

void Tokens::expect(bool is_valid) {
    if (is_valid) return;
    if (error_) return fail(*error_);
    constexpr std::size_t kShownMax = 100;
    const std::string_view token = peek().text;
    const std::string shown(token.substr(0, character_position(token, kShownMax)));
    fail({.sqlstate = sqlstate::kSyntaxError,
          .message = is_at_end() ? "syntax error at end of input"
                                 : "syntax error at or near \"" + shown + '"',
          .position = position()});
}

void Tokens::expect_end() {
    while (take_sign(';')) {
    }
    expect(is_at_end());
}

std::size_t Tokens::offset() const {
    return is_at_end() ? text_.size() : static_cast<std::size_t>(peek().text.data() - text_.data());
}

std::uint32_t Tokens::position() const {
    return static_cast<std::uint32_t>(1 + count_characters(text_.substr(0, offset())));
}

bool Tokens::take_any(std::initializer_list<std::string_view> words) {
    return std::ranges::any_of(words, [&](std::string_view word) { return take({word}); });
}

std::string Tokens::name() {
    auto name = schema::take_identifier(*this);
    expect(name.has_value());
    return std::move(name).value_or("");
}

names::Parts Tokens::parts() {
    names::Parts all;
    do all.push_back(name());
    while (take_sign('.'));
    return all;
}

void Tokens::fail_at(contract::Error error, std::size_t at) {
    const std::size_t within = std::max<std::uint32_t>(error.position, 1);
    error.position =
        at > text_.size()
            ? 0
            : static_cast<std::uint32_t>(within + count_characters(text_.substr(0, at)));
    fail(std::move(error));
}

std::string Tokens::without_schema(const names::Parts& parts) {
    for (const std::string& schema : std::span(parts).first(parts.size() - 1))
        if (schema != "public" && schema != "main" && schema != "dlog" &&
            !names::has_temporary_schema(std::array{schema, parts.back()}))
            fail(sqlstate::kInvalidSchemaName,
                 "schema " + in_quotes(schema, '"') + " does not exist");
    return parts.back();
}

std::string Tokens::full_name(names::Kind kind, names::Role role, const names::Parts& parts,
                              std::size_t at) {
    if (error_) return {};
    // A foreign key may refer to the table that its statement creates.
    if (subject_ && subject_->role == names::Role::kNew && role == names::Role::kTarget &&
        subject_->parts == parts)
        return subject_->full_name;
    if (source_ == nullptr || source_->binder().is_full(parts)) return without_schema(parts);
    auto name = source_->binder().resolve(kind, role, parts);
    if (!name) fail_at(std::move(name).error(), at);
    return name && *name ? names::topic_of(**name) : without_schema(parts);
}

std::string Tokens::object(names::Kind kind, names::Role role) {
    const std::size_t at = offset();
    return full_name(kind, role, parts(), at);
}

std::string Tokens::subject(names::Kind kind, names::Role role) {
    const std::size_t at = offset();
    names::Parts written = parts();
    std::string full = full_name(kind, role, written, at);
    return subject_.emplace(kind, role, std::move(written), std::move(full)).full_name;
}

std::string Tokens::unbound_name() {
    return without_schema(parts());
}

std::pair<std::string, std::string> Tokens::column_of_table() {
    const std::size_t at = offset();
    names::Parts table = parts();
    expect(table.size() > 1);
    std::string column = std::move(table.back());
    table.pop_back();
    return {full_name(names::Kind::kRelation, names::Role::kTarget, table, at), std::move(column)};
}

std::optional<names::Name> Tokens::resolved_subject() {
    if (error_ || source_ == nullptr || !subject_) return std::nullopt;
    return value_of(source_->binder().resolve(subject_->kind, subject_->role, subject_->parts));
}

std::string Tokens::sibling() {
    const std::optional<names::Name> subject = resolved_subject();
    if (!subject) return unbound_name();
    const std::size_t at = offset();
    names::Parts written = parts();
    if (written.size() == 1) written.insert(written.begin(), subject->schema);
    return full_name(names::Kind::kRelation, names::Role::kNew, written, at);
}

std::string Tokens::subject_in_schema() {
    const std::optional<names::Name> subject = resolved_subject();
    if (!subject) reject("only a stored object can be moved to another schema");
    const std::size_t at = offset();
    const std::string schema = name();
    if (names::is_system_schema(schema)) reject("an object cannot be moved to a system schema");
    if (!subject) return {};
    return full_name(names::Kind::kRelation, names::Role::kNew, {schema, subject->object}, at);
}

std::string Tokens::stored(std::string_view sql, bool is_function_body) {
    if (error_ || source_ == nullptr || sql.empty()) return std::string(sql);
    auto text = source_->stored_form(sql, is_function_body);
    if (text) return *std::move(text);
    const std::size_t at = text.error().position == 0 ? text_.npos : text_.rfind(sql);
    fail_at(std::move(text).error(), at);
    return {};
}

std::string Tokens::with_full_name(std::string_view text, names::Kind kind, names::Role role) {
    Tokens written(text);
    const names::Parts name = written.parts();
    if (error_ || source_ == nullptr || written.error()) return std::string(text);
    const auto topic = value_of(source_->binder().full_name(kind, role, name));
    if (!topic) return std::string(text);
    const bool is_in_public =
        kind == names::Kind::kRelation && name.size() > 1 && topic == name.back();
    const std::string_view rest = text.substr(written.offset());
    return names::bound_name({topic, is_in_public}) +
           (rest.starts_with('[') || rest.empty() ? "" : " ") + std::string(rest);
}

void Tokens::expect_default_scope(const std::string& what) {
    if (source_ != nullptr && !source_->binder().is_default())
        reject(what + " needs the default database and search_path");
}

std::string Tokens::string() {
    auto value = schema::take_string(*this);
    expect(value.has_value());
    return std::move(value).value_or("");
}

std::string Tokens::bracketed() {
    const std::string_view text = schema::take_bracketed(*this).value_or("");
    expect(!text.empty());
    return std::string(text);
}

std::string Tokens::expression(bool (*is_last)(const SqlReader&)) {
    const std::string_view text = schema::take_until(*this, is_last);
    expect(!text.empty());
    return std::string(text);
}

std::string_view Tokens::rest() {
    const std::size_t begin = offset();
    std::size_t end = begin;
    for (; !is_at_end(); skip())
        if (!peek().is_sign(';')) end = offset() + peek().text.size();
    return text_.substr(begin, end - begin);
}

bool is_any(const SqlToken& token, std::initializer_list<std::string_view> words) {
    return std::ranges::any_of(words, [&](std::string_view word) { return token.is(word); });
}

}  // namespace dlog::parser
