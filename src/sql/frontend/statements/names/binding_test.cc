#include "statements/names/binding.h"

#include <set>

#include <doctest/doctest.h>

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

/// Returns the bound text, or the SQLSTATE. Checks that binding is idempotent.
std::string bound(std::string_view sql, std::vector<std::string> path = {"s", "public"},
                  std::string database = "") {
    FixedDirectory directory;
    const Scope scope{std::move(database), std::move(path), directory};
    const auto text = names::bind(sql, scope);
    if (!text) return text.error().sqlstate;
    CHECK(names::bind(*text, scope).value_or("") == *text);
    return *text;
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
          "ALTER TABLE t RENAME TO \"x.y\"",
          "SELECT nextval('q'::regclass), nextval(a), a.lower()"})
        CHECK(bound(sql, {"ann", "public"}) == sql);
}

TEST_CASE("a table gets an alias only if the statement needs it") {
    CHECK(bound("FROM t, p, pg_class") == R"(FROM "s.t", p, pg_class)");
    CHECK(bound("SELECT t.a, s.t.b FROM s.t") == R"(SELECT t.a, "t".b FROM "s.t" AS "t")");
    CHECK(bound("INSERT INTO t (t) VALUES (1)") == R"(INSERT INTO "s.t" (t) VALUES (1))");
    CHECK(bound("INSERT INTO t VALUES (1) RETURNING s.t.a, abs(t.b), (SELECT t.c FROM p t)") ==
          R"(INSERT INTO "s.t" VALUES (1) RETURNING  a, abs( b), (SELECT t.c FROM p t))");
    CHECK(bound("SELECT s.t.a FROM t, public.t") ==
          R"(SELECT "s.t".a FROM "s.t" AS "s.t", public.t AS "public.t")");
}

TEST_CASE("keywords that do not introduce a table are recognized") {
    for (const char* const sql :
         {"SELECT extract(day FROM t), a IS NOT DISTINCT FROM t, 1 AS from, t FROM p ORDER BY a, t",
          "WITH t AS (FROM p) FROM t JOIN p USING (t) FOR UPDATE OF p, t",
          "ALTER TABLE p ADD FOREIGN KEY (t) REFERENCES p ON UPDATE CASCADE ON DELETE SET NULL",
          "COPY p (t) FROM STDIN", "SHOW timezone"})
        CHECK(bound(sql) == sql);
}

TEST_CASE("types, functions and names in strings are bound") {
    CHECK(bound("SELECT f(a::mood), nextval('t'::regclass) FROM query('FROM t')") ==
          R"(SELECT "s.f"(a::"s.mood"), nextval('"s.t"') FROM query( 'FROM "s.t"'))");
    CHECK(bound("ALTER TABLE p ALTER COLUMN type TYPE mood, ADD mood mood") ==
          R"(ALTER TABLE p ALTER COLUMN type TYPE "s.mood", ADD mood "s.mood")");
    CHECK(bound("ALTER TABLE p SET SCHEMA s") == R"(ALTER TABLE p RENAME TO "s.p")");
}

TEST_CASE("no name leaves a created database") {
    CHECK(bound("FROM t, \"s.t\", shop.public.p", {"public"}, "shop") ==
          R"(FROM "shop..t", "shop..s.t", "shop..p")");
    CHECK(bound("FROM dlog.public.t", {"public"}, "shop") == "0A000");
    CHECK(bound("FROM s.t", {"public"}, "shop") == "42P01");
    CHECK(bound("FROM shop.public.t") == "0A000");
}

TEST_CASE("the temporary schema never means a stored object") {
    CHECK(bound("DROP TABLE pg_temp.t") == "42P01");
    CHECK(bound("ALTER TABLE temp.public.t ADD n INT") == "42P01");
    CHECK(bound("DROP TABLE IF EXISTS pg_temp.t", {"public"}) ==
          R"(DROP TABLE IF EXISTS public."pg_temp/t")");
    CHECK(bound("CREATE SEQUENCE pg_temp.q") == "0A000");
    CHECK(bound("ALTER TABLE t RENAME TO temp.u") == "0A000");
    for (const char* const sql : {"CREATE TABLE pg_temp.t (n INT)", "SELECT temp.lower() FROM p"})
        CHECK(bound(sql) == sql);
}

TEST_CASE("unbinding restores qualified names") {
    const HasNamespace exists = [](const std::string& topic) { return topic == "s."; };
    CHECK(unbind(R"(SELECT nextval('"s.q"') FROM "s.t" AS t, p, "x.y")", exists, true) ==
          R"(SELECT nextval('s.q') FROM s.t AS t, public.p, public."x.y")");
}

}  // namespace
}  // namespace dlog::names
