#include "translate/scopes/object_names.h"

#include <set>

#include <doctest/doctest.h>

#include "statements/parser/parser.h"

namespace dlog::names {
namespace {

struct FixedDirectory : Directory {
    std::optional<std::string> find_namespace(const std::string& topic) override {
        return topics.contains(topic) ? std::optional(topic) : std::nullopt;
    }
    bool may_know(const std::string& /*topic*/) override { return true; }
    bool has(Kind kind, const Name& name) override {
        return topics.contains(topic_of(name) + (kind == Kind::kFunction ? "__fn" : ""));
    }
    bool is_implicit(Kind /*kind*/, const std::string& name) override { return name == "pg_class"; }

    std::set<std::string> topics = {"s.", "s.t", "s.mood", "s.f__fn", "t", "p", "shop.."};
};

struct FixedNames : parser::NameSource {
    FixedNames(std::vector<std::string> path, std::string database)
        : scope{std::move(database), std::move(path), directory} {}
    Binder& binder() override { return own; }
    contract::Result<std::string> stored_form(std::string_view sql, bool /*is_body*/) override {
        return duck::stored_form(sql, own);
    }

    FixedDirectory directory;
    Scope scope;
    Binder own{scope};
};

/// Returns the stored form, or the SQLSTATE. Checks that it is its own stored form.
std::string bound(std::string_view sql, std::vector<std::string> path = {"s", "public"},
                  std::string database = "") {
    FixedNames names(std::move(path), std::move(database));
    const auto text = names.stored_form(sql, false);
    if (!text) return text.error().sqlstate;
    CHECK(names.stored_form(*text, false).value_or("") == *text);
    return *text;
}

/// Returns the name of an ALTER and its new name, the first name of a DROP, or the SQLSTATE.
std::string names_in(std::string_view sql) {
    FixedNames names({"s", "public"}, "");
    const auto statement = parser::parse(sql, &names);
    if (!statement) return statement.error().sqlstate;
    const auto& definition = std::get<parser::Definition>((*statement)->body);
    if (const auto* const drop = std::get_if<parser::Drop>(&definition)) return drop->names.at(0);
    const auto& alter = std::get<parser::Alter>(definition);
    return alter.name + ' ' + alter.first<parser::Rename>()->name;
}

TEST_CASE("a prefix is a namespace only if that exists") {
    const HasNamespace exists = [](const std::string& topic) {
        return topic == "s." || topic == "shop.." || topic == "shop..a.";
    };
    for (const Name& name :
         {Name{"", "public", "x.t"}, Name{"", "s", "t.u"}, Name{"", "s", ""},
          Name{"", "public", "s..t"}, Name{"shop", "public", "s.t"}, Name{"shop", "a", "t"}})
        CHECK(name_of(topic_of(name), exists) == name);
}

TEST_CASE("the default scope changes no statement without a schema") {
    for (const char* const sql :
         {"SELECT t.a FROM t, public.p, \"s.t\", \"x.y\", dlog.public.t WHERE public.t.a = f(1)",
          "SELECT nextval('q'::regclass), nextval(a), a.lower()"})
        CHECK(bound(sql, {"ann", "public"}) == sql);
}

TEST_CASE("a table gets an alias only if the statement needs it") {
    CHECK(bound("FROM t, p, pg_class") == R"(FROM "s.t", p, pg_class)");
    CHECK(bound("SELECT t.a, s.t.b FROM s.t") == R"(SELECT t.a, "t".b FROM "s.t" AS "t")");
    CHECK(bound("SELECT s.t.* FROM s.t") == R"(SELECT "t".* FROM "s.t" AS "t")");
    CHECK(bound("SELECT s.t.a FROM t, public.t") ==
          R"(SELECT "s.t".a FROM "s.t" AS "s.t", public.t AS "public.t")");
}

TEST_CASE("types, functions and names in strings are bound") {
    CHECK(bound("SELECT f(a::mood), nextval('t'::regclass) FROM query('FROM t')") ==
          R"(SELECT "s.f"(a::"s.mood"), nextval('"s.t"') FROM query('FROM "s.t"'))");
    CHECK(bound("NULL::STRUCT(a mood[])") == R"(NULL::STRUCT(a "s.mood"[]))");
}

TEST_CASE("a new name is in the schema of the old one") {
    CHECK(names_in("ALTER TABLE t RENAME TO u") == "s.t s.u");
    CHECK(names_in("ALTER TABLE p RENAME TO u") == "p u");
    CHECK(names_in("ALTER TABLE p SET SCHEMA s") == "p s.p");
}

TEST_CASE("no name leaves a created database") {
    CHECK(bound("FROM t, \"s.t\", shop.public.p", {"public"}, "shop") ==
          R"(FROM "shop..t", "shop..s.t", "shop..p")");
    CHECK(bound("FROM dlog.public.t", {"public"}, "shop") == "0A000");
    CHECK(bound("FROM s.t", {"public"}, "shop") == "42P01");
    CHECK(bound("FROM shop.public.t") == "0A000");
}

TEST_CASE("the temporary schema never means a stored object") {
    CHECK(names_in("DROP TABLE pg_temp.t") == "42P01");
    CHECK(names_in("ALTER TABLE temp.public.t ADD n INT") == "42P01");
    CHECK(names_in("DROP TABLE IF EXISTS pg_temp.t") == "pg_temp/t");
    CHECK(names_in("CREATE SEQUENCE pg_temp.q") == "0A000");
    CHECK(names_in("ALTER TABLE t RENAME TO temp.u") == "0A000");
    CHECK(bound("SELECT temp.lower() FROM p") == "SELECT temp.lower() FROM p");
}

TEST_CASE("unbinding restores qualified names") {
    const HasNamespace exists = [](const std::string& topic) { return topic == "s."; };
    const auto sql = duck::find_references(R"(SELECT nextval('"s.q"') FROM "s.t" AS t, p, "x.y")");
    CHECK(unbind(sql, exists, [](const Reference& each) { return each.kind == Kind::kRelation; }) ==
          R"(SELECT nextval('s.q') FROM s.t AS t, public.p, public."x.y")");
}

}  // namespace
}  // namespace dlog::names
