#include "dlog/facts.h"

#include <unordered_set>
#include <utility>

#include "base/hex.h"
#include "base/json_text.h"
#include "base/quotes.h"
#include "base/result.h"
#include "dlog/query/column.h"
#include "graphs/sparql/fact_record.h"
#include "graphs/sparql/term.h"
#include "graphs/sparql/value.h"
#include "sdk/convert.h"
#include "sdk/core.h"
#include "sdk/rows_core.h"
#include "sdk/time_travel.h"

namespace dlog {

namespace {

/// The SQLSTATE for an undefined table, as it appears at the end of an error message.
constexpr std::string_view kNoTable = "[42P01]";

std::string time_sql(TimePoint time) {
    return time.is_set() ? sdk::literal(time) : "NULL::TIMESTAMPTZ";
}

/// Percent-encodes the characters that an IRI cannot contain.
std::string iri_of(std::string_view name) {
    std::string iri;
    for (const char c : name) {
        iri += sparql::is_iri_text({&c, 1}) ? std::string(1, c) : percent_encoded({&c, 1});
    }
    return iri;
}

/// The columns that `read_facts` expects after the attribute and the value. An optional last column
/// marks a removed fact.
constexpr const char* kColumns =
    "epoch_ms(valid_from), epoch_ms(valid_to), source, author, epoch_ms(_timestamp), _offset";

Result<KnownFacts> read_facts(Result<QueryRows> rows) {
    if (!rows) return std::unexpected(std::move(rows).error());
    const auto time_at = [&](std::size_t column) {
        return rows->is_null(column) ? TimePoint() : TimePoint(rows->get<std::int64_t>(column));
    };
    KnownFacts facts;
    while (rows->next()) {
        facts.push_back({.attribute = Term::written(rows->get<std::string>(0)),
                         .value = Term::written(rows->get<std::string>(1)),
                         .is_removed = rows->get<bool>(8),
                         .notes = {.valid_from = time_at(2),
                                   .valid_to = time_at(3),
                                   .source = rows->get<std::string>(4)},
                         .author = rows->get<std::string>(5),
                         .written = time_at(6),
                         .offset = rows->get<std::int64_t>(7)});
    }
    if (!rows->is_complete()) return std::unexpected(rows->error());
    return facts;
}

/// Returns, for each change, whether a later change overrides it: either a change of the same fact,
/// or a `set` of the same attribute.
std::vector<bool> find_undone(std::span<const FactChange> changes) {
    std::vector<bool> is_undone(changes.size());
    std::unordered_set<std::string> later;
    for (std::size_t i = changes.size(); i-- > 0;) {
        const FactChange& change = changes[i];
        const std::string attribute = change.entity.text() + ' ' + change.attribute.text();
        const std::string fact = attribute + ' ' + change.value.text();
        is_undone[i] = later.contains(attribute) || later.contains(fact);
        if (change.kind == FactChange::Kind::kSet) later.insert(attribute);
        later.insert(fact);
    }
    return is_undone;
}

/// Builds a single statement, so that the changes are one transaction, which is retried on a write
/// conflict.
std::string change_sql(const std::string& table, std::span<const FactChange> changes) {
    std::string quads;
    const std::vector<bool> is_undone = find_undone(changes);
    for (std::size_t i = 0; i < changes.size(); ++i) {
        const FactChange& change = changes[i];
        const std::string subject = in_quotes(change.entity.text(), '\'');
        const std::string predicate = in_quotes(change.attribute.text(), '\'');
        const std::string object = in_quotes(change.value.text(), '\'');
        // If a later change undoes this one, remove the fact, because it may already exist.
        const bool is_new = change.kind != FactChange::Kind::kRemove && !is_undone[i];
        const FactNotes notes = is_new ? change.notes : FactNotes();
        quads += quads.empty() ? "SELECT " : " UNION ALL SELECT ";
        quads +=
            subject + " AS subject, " + predicate + " AS predicate, " + object + " AS object, " +
            (is_new ? "true" : "false") + " AS is_new, " + time_sql(notes.valid_from) +
            " AS valid_from, " + time_sql(notes.valid_to) + " AS valid_to, " +
            (notes.source.empty() ? "NULL" : in_quotes(notes.source, '\'')) + "::VARCHAR AS source";
        if (change.kind != FactChange::Kind::kSet) continue;
        quads += " UNION ALL SELECT subject, predicate, object, false, NULL, NULL, NULL FROM " +
                 table + " WHERE subject = " + subject + " AND predicate = " + predicate +
                 " AND object <> " + object + " AND graph = ''";
    }
    return "MERGE INTO " + table +
           " AS t USING (SELECT subject, predicate, object, bool_or(is_new) AS is_new, "
           "any_value(valid_from) AS valid_from, any_value(valid_to) AS valid_to, "
           "any_value(source) AS source FROM (" +
           quads +
           ") GROUP BY subject, predicate, object) AS c "
           "ON t.subject = c.subject AND t.predicate = c.predicate AND t.object = c.object "
           "AND t.graph = '' "
           "WHEN MATCHED AND NOT c.is_new THEN DELETE "
           "WHEN MATCHED AND (t.valid_from IS DISTINCT FROM c.valid_from "
           "OR t.valid_to IS DISTINCT FROM c.valid_to) "
           "THEN UPDATE SET valid_from = c.valid_from, valid_to = c.valid_to, "
           "source = c.source, author = current_user "
           "WHEN NOT MATCHED AND c.is_new THEN INSERT "
           "(subject, predicate, object, graph, valid_from, valid_to, author, source) "
           "VALUES (c.subject, c.predicate, c.object, '', c.valid_from, c.valid_to, "
           "current_user, c.source)";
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

FactChange remove(Term entity, Term attribute, Term value) {
    FactChange change = add(std::move(entity), std::move(attribute), std::move(value), {});
    change.kind = FactChange::Kind::kRemove;
    return change;
}

}  // namespace fact

// ---- Facts

std::string Facts::source() const {
    std::string sql = in_quotes(table_, '"');
    if (as_of_.is_set()) sql += " AT (TIMESTAMP => " + sdk::travel_time_sql(as_of_) + ")";
    return sql;
}

Result<void> Facts::transact(std::span<const FactChange> changes) const {
    if (as_of_.is_set()) {
        return std::unexpected(
            sdk::error_of(ErrorKind::kBadRequest, "transact: an as_of handle is read-only"));
    }
    if (changes.empty()) return {};
    const std::string table = in_quotes(table_, '"');
    const std::string sql = change_sql(table, changes);
    auto done = sdk::ask(core_, sql, {});
    if (!done && done.error().text.view().ends_with(kNoTable)) {
        DLOG_TRY(sdk::ask(core_, "CREATE FACTS IF NOT EXISTS " + table, {}));
        done = sdk::ask(core_, sql, {});
    }
    if (!done) return std::unexpected(std::move(done).error());
    return {};
}

Result<KnownFacts> Facts::entity(const Term& entity) const {
    std::string sql = std::string("SELECT predicate, object, ") + kColumns + " FROM " + source() +
                      " WHERE subject = $1";
    if (valid_at_.is_set()) {
        const std::string time = time_sql(valid_at_);
        sql += " AND coalesce(valid_from <= " + time + ", true) AND coalesce(valid_to > " + time +
               ", true)";
    }
    return read_facts(
        sdk::look_up(core_, sql + " ORDER BY predicate, object, graph", {entity.text()}));
}

Result<KnownFacts> Facts::history(const Term& entity, const Term& attribute) const {
    // Reads the topic's raw records. A deletion is a tombstone, with its author in a header.
    std::string start = "[";
    append_json_string(start, entity.text());
    start += ',';
    append_json_string(start, attribute.text());
    start += ',';
    // The log has no key index, so all records are read. Only the matching values are parsed;
    // `kColumns` would parse all of them.
    std::string sql =
        "SELECT $2::VARCHAR, json_extract_string(_key, '$[2]'), "
        "epoch_ms(TRY_CAST(row->>'valid_from' AS TIMESTAMPTZ)), "
        "epoch_ms(TRY_CAST(row->>'valid_to' AS TIMESTAMPTZ)), "
        "row->>'source', coalesce(row->>'author', _headers['author']), epoch_ms(_timestamp), "
        "_offset, _value IS NULL "
        "FROM (SELECT *, TRY_CAST(_value AS JSON) AS row FROM dlog_records." +
        in_quotes(table_, '"') + " WHERE starts_with(_key, $1)";
    if (as_of_.is_set()) sql += " AND _timestamp <= " + time_sql(as_of_);
    // Merge partitions by timestamp, but keep offset order within each even if a clock went back.
    sql +=
        ") ORDER BY max(_timestamp) OVER (PARTITION BY _partition ORDER BY _offset), _partition, "
        "_offset";
    return read_facts(sdk::ask(core_, sql, {start, attribute.text()}));
}

Result<QueryRows> Facts::query(std::string_view sparql) const {
    std::string sql = "CALL sparql(" + in_quotes(table_, '\'') + ", " + in_quotes(sparql, '\'');
    if (as_of_.is_set()) sql += ", at => " + sdk::travel_time_sql(as_of_);
    if (valid_at_.is_set()) sql += ", valid_at => " + time_sql(valid_at_);
    return sdk::ask(core_, sql + ")", {});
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
