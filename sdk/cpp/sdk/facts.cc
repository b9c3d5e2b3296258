#include "dlog/facts.h"

#include <array>
#include <utility>

#include "base/calendar.h"
#include "base/hex.h"
#include "base/joined.h"
#include "base/json_text.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/time_text.h"
#include "dlog/query/column.h"
#include "graphs/sparql/term.h"
#include "graphs/sparql/value.h"
#include "pgtypes/time_input.h"
#include "sdk/convert.h"
#include "sdk/core.h"
#include "sdk/rows_core.h"
#include "sdk/time_travel.h"

namespace dlog {

namespace {

/// The SQLSTATE for an undefined table, as it appears at the end of an error message.
constexpr std::string_view kNoTable = "[42P01]";

/// Percent-encodes the characters that an IRI cannot contain.
std::string iri_of(std::string_view name) {
    std::string iri;
    for (const char c : name) {
        iri += sparql::is_iri_text({&c, 1}) ? std::string(1, c) : percent_encoded({&c, 1});
    }
    return iri;
}

Result<KnownFacts> read_facts(Result<QueryRows> rows) {
    if (!rows) return std::unexpected(std::move(rows).error());
    const auto time_at = [&](std::size_t column) {
        const auto moment = pgtypes::parse_moment(rows->text(column).value_or(""), {});
        const auto time_us = moment ? moment->utc_us(nullptr) : std::nullopt;
        return time_us ? TimePoint(floor_divide(*time_us, 1000)) : TimePoint();
    };
    KnownFacts facts;
    while (rows->next()) {
        facts.push_back({.attribute = Term::written(rows->get<std::string>(0)),
                         .value = Term::written(rows->get<std::string>(1)),
                         .is_removed = rows->get<bool>(2),
                         .notes = {.valid_from = time_at(3),
                                   .valid_to = time_at(4),
                                   .source = rows->get<std::string>(5)},
                         .author = rows->get<std::string>(6),
                         .written = time_at(7),
                         .offset = rows->get<std::int64_t>(8)});
    }
    if (!rows->is_complete()) return std::unexpected(rows->error());
    return facts;
}

std::string change_json(const FactChange& change) {
    constexpr std::array kKinds = {"add", "set", "remove"};
    std::string json;
    const auto add = [&](std::string_view name, std::string_view text) {
        json += json.empty() ? '{' : ',';
        append_json_string(json, name);
        json += ':';
        append_json_string(json, text);
    };
    add("op", kKinds.at(std::to_underlying(change.kind)));
    add("subject", change.entity.text());
    add("predicate", change.attribute.text());
    add("object", change.value.text());
    for (const auto& [name, time] : {std::pair("valid_from", change.notes.valid_from),
                                     std::pair("valid_to", change.notes.valid_to)})
        if (time.is_set()) add(name, utc_text(Timestamp{time.ms}));
    if (!change.notes.source.empty()) add("source", change.notes.source);
    return json + '}';
}

}  // namespace

// ---- Terms

Term::Term(std::string_view text) : text_(sparql::text_term(text)) {}
Term::Term(const char* text) : Term(std::string_view(text)) {}
Term::Term(const std::string& text) : Term(std::string_view(text)) {}
Term::Term(bool value) : text_(sparql::xsd_term(value ? "true" : "false", "boolean")) {}
Term::Term(double value) : text_(sparql::xsd_term(sparql::double_text(value), "double")) {}

Term Term::integer(std::string_view digits) {
    return written(sparql::xsd_term(digits, "integer"));
}

Term Term::written(std::string text) {
    Term term;
    term.text_ = schema::stored_term(text);
    return term;
}

std::string Term::plain() const {
    const auto view = sparql::view_term(text_);
    if (!view) return text_;
    return view->kind == sparql::TermKind::kLiteral ? sparql::unescaped(view->text)
                                                    : std::string(view->text);
}

Term entity(std::string_view name) {
    return Term::written(sparql::iri_term(iri_of(name)));
}

Term attr(std::string_view name) {
    return entity(name);
}

namespace fact {

FactChange add(Term entity, Term attribute, Term value, FactNotes notes) {
    return {.kind = FactChange::Kind::kAdd,
            .entity = std::move(entity),
            .attribute = std::move(attribute),
            .value = std::move(value),
            .notes = std::move(notes)};
}

FactChange set(Term entity, Term attribute, Term value, FactNotes notes) {
    FactChange change =
        add(std::move(entity), std::move(attribute), std::move(value), std::move(notes));
    change.kind = FactChange::Kind::kSet;
    return change;
}

FactChange remove(Term entity, Term attribute, Term value, FactNotes notes) {
    FactChange change =
        add(std::move(entity), std::move(attribute), std::move(value), std::move(notes));
    change.kind = FactChange::Kind::kRemove;
    return change;
}

}  // namespace fact

// ---- Facts

std::string Facts::call(std::string_view procedure, const std::string& arguments) const {
    std::string sql =
        "CALL " + std::string(procedure) + '(' + sql_string(table_) + ", " + arguments;
    if (as_of_.is_set()) sql += ", at => " + sdk::travel_time_sql(as_of_);
    if (valid_at_.is_set()) sql += ", valid_at => " + sdk::literal(valid_at_);
    return sql + ')';
}

Result<void> Facts::transact(std::span<const FactChange> changes) const {
    if (as_of_.is_set()) {
        return std::unexpected(
            sdk::error_of(ErrorKind::kBadRequest, "transact: an as_of handle is read-only"));
    }
    if (changes.empty()) return {};
    const std::string sql = valid_at({}).call("facts_transact", "$1");
    const std::string json = '[' + joined(changes, ",", change_json) + ']';
    auto done = sdk::ask(core_, sql, {json});
    if (!done && done.error().text.view().ends_with(kNoTable)) {
        DLOG_TRY(sdk::ask(core_, "CREATE FACTS IF NOT EXISTS " + sql_identifier(table_), {}));
        done = sdk::ask(core_, sql, {json});
    }
    if (!done) return std::unexpected(std::move(done).error());
    return {};
}

Result<KnownFacts> Facts::entity(const Term& entity) const {
    return read_facts(sdk::look_up(core_, call("facts_entity", "$1"), {entity.text()}));
}

Result<KnownFacts> Facts::history(const Term& entity, const Term& attribute) const {
    return read_facts(sdk::ask(core_, valid_at({}).call("facts_history", "$1, $2"),
                               {entity.text(), attribute.text()}));
}

Result<QueryRows> Facts::query(std::string_view sparql) const {
    return sdk::ask(core_, call("sparql", sql_string(sparql)), {});
}

Facts Facts::as_of(TimePoint time) const {
    Facts facts = *this;
    facts.as_of_ = time;
    return facts;
}

Facts Facts::valid_at(TimePoint time) const {
    Facts facts = *this;
    facts.valid_at_ = time;
    return facts;
}

// ---- The client's default table of facts

Facts Client::facts(std::string_view table) {
    return {core_, table};
}

Result<void> Client::transact(std::initializer_list<FactChange> changes) {
    return facts().transact(changes);
}

Result<KnownFacts> Client::entity_at(const Term& entity, TimePoint time) {
    return facts().entity_at(entity, time);
}

Result<KnownFacts> Client::history(const Term& entity, const Term& attribute) {
    return facts().history(entity, attribute);
}

Result<QueryRows> Client::query_sparql(std::string_view sparql) {
    return facts().query(sparql);
}

}  // namespace dlog
