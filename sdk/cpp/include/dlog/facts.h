/// Facts are RDF triples (entity, attribute, value) with a valid time and an author. They are
/// stored in a topic (`CREATE FACTS`) that keeps its full history. Not included by <dlog/client.h>.
/// Requires DLog brokers.
///
///     using dlog::attr, dlog::entity;
///     auto done = client.transact({
///         dlog::fact::add(entity("user:123"), attr("name"), "Alice"),
///         dlog::fact::add(entity("user:123"), attr("friend"), entity("user:456")),
///     });
///     if (!done) return fail(done.error().text.c_str());
///     auto then = client.entity_at(entity("user:123"), yesterday);
#pragma once

#include <concepts>
#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "dlog/client.h"
#include "dlog/result.h"
#include "dlog/sql.h"
#include "dlog/time.h"

namespace dlog {

/// An RDF term: the entity, attribute or value of a fact. Strings, numbers and bools convert to
/// literals; `entity` and `attr` create IRIs.
class Term {
  public:
    Term(std::string_view text);    // NOLINT(google-explicit-constructor)
    Term(const char* text);         // NOLINT(google-explicit-constructor)
    Term(const std::string& text);  // NOLINT(google-explicit-constructor)
    Term(bool value);               // NOLINT(google-explicit-constructor)
    Term(double value);             // NOLINT(google-explicit-constructor)
    template <std::integral Number>
    Term(Number value)  // NOLINT(google-explicit-constructor)
        : Term(integer(std::to_string(value))) {}
    /// Creates a term from its N-Triples form, such as `"chat"@fr` or the date
    /// `"2024-05-01"^^<http://www.w3.org/2001/XMLSchema#date>`.
    [[nodiscard]] static Term written(std::string text);

    /// Returns the term in N-Triples syntax.
    [[nodiscard]] const std::string& text() const { return text_; }
    /// Returns an IRI without angle brackets, or a literal without quotes and datatype.
    [[nodiscard]] std::string plain() const;

  private:
    Term() = default;
    [[nodiscard]] static Term integer(std::string_view digits);
    std::string text_;
};

/// Returns the IRI of an entity: "user:123" is `<user:123>` in SPARQL. Characters that an IRI
/// cannot contain are percent-encoded.
[[nodiscard]] Term entity(std::string_view name);
/// Returns the IRI of an attribute, like `entity`: "name" is `<name>` in SPARQL.
[[nodiscard]] Term attr(std::string_view name);

/// Optional metadata of a fact.
struct FactNotes {
    /// The valid time, [`valid_from`, `valid_to`): when the fact is true in the real world.
    /// A change affects only this period. `Facts::valid_at` filters by it. An unset bound is open.
    TimePoint valid_from = {};
    TimePoint valid_to = {};
    /// The provenance of the fact: a record such as "orders/0/17", a file or a URL.
    std::string source = {};
};

/// One change for `Facts::transact`. Create it with `fact::add`, `fact::set` or `fact::remove`.
struct FactChange {
    enum class Kind : std::uint8_t { kAdd, kSet, kRemove };
    Kind kind = Kind::kAdd;
    Term entity;
    Term attribute;
    Term value;
    FactNotes notes = {};
};

namespace fact {
/// Returns a change that adds the value and keeps the attribute's other values.
[[nodiscard]] FactChange add(Term entity, Term attribute, Term value, FactNotes notes = {});
/// Returns a change that adds the value and removes all other values of the attribute.
[[nodiscard]] FactChange set(Term entity, Term attribute, Term value, FactNotes notes = {});
/// Returns a change that removes the value. It has no effect if the fact does not exist.
[[nodiscard]] FactChange remove(Term entity, Term attribute, Term value, FactNotes notes = {});
}  // namespace fact

/// A stored fact in one period, or one change to it, with its provenance.
struct KnownFact {
    Term attribute;
    Term value;
    /// True if this change removed the fact. Only `history` returns such changes.
    bool is_removed = false;
    FactNotes notes = {};
    /// The user who last changed the fact. Empty if the record has no author.
    std::string author = {};
    /// The timestamp and offset of the record.
    TimePoint written = {};
    std::int64_t offset = -1;
};

/// A vector of facts. It is a struct so that <dlog/client.h> can forward-declare it.
struct KnownFacts : std::vector<KnownFact> {
    using std::vector<KnownFact>::vector;
};

/// A handle to a table of facts, current or as of a time. Thread-safe. Calls that return a `Result`
/// block, and fail like `Client::query_sql`. The client must outlive it.
class Facts {
  public:
    /// Applies the changes atomically, in order, and creates the table if it does not exist. Fails
    /// with kBadRequest on a handle from `as_of`.
    Result<void> transact(std::span<const FactChange> changes) const;
    Result<void> transact(std::initializer_list<FactChange> changes) const {
        return transact(std::span(changes.begin(), changes.size()));
    }

    /// Returns the entity's facts, sorted by attribute and value.
    [[nodiscard]] Result<KnownFacts> entity(const Term& entity) const;
    /// Shorthand for `as_of(time).entity(entity)`.
    [[nodiscard]] Result<KnownFacts> entity_at(const Term& entity, TimePoint time) const {
        return as_of(time).entity(entity);
    }
    /// Returns every change to the attribute's values, oldest first. Scans the whole topic, and
    /// ignores `valid_at`.
    [[nodiscard]] Result<KnownFacts> history(const Term& entity, const Term& attribute) const;
    /// Runs one SPARQL 1.1 query or update. Each row has the variables' values as plain text.
    [[nodiscard]] Result<QueryRows> query(std::string_view sparql) const;

    /// Returns a read-only handle to the table as it was at `time` (time travel).
    [[nodiscard]] Facts as_of(TimePoint time) const;
    /// Returns a handle that reads only the facts whose valid time includes `time`. Facts without
    /// `valid_from` and `valid_to` are always included.
    [[nodiscard]] Facts valid_at(TimePoint time) const;

  private:
    friend class Client;
    Facts(sdk::Core* core, std::string_view table) : core_(core), table_(table) {}
    /// Returns a CALL with the table, these SQL arguments, and the handle's times.
    [[nodiscard]] std::string call(std::string_view procedure, const std::string& arguments) const;

    sdk::Core* core_;
    std::string table_;
    TimePoint as_of_;
    TimePoint valid_at_;
};

}  // namespace dlog
