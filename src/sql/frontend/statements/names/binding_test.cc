#include "statements/names/binding.h"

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
        return std::string(sql);
    }

    FixedDirectory directory;
    Scope scope;
    Binder own{scope};
};

/// Returns the name of an ALTER and its new name, the first name of a DROP, or the SQLSTATE.
std::string names_in(std::string_view sql, std::vector<std::string> path = {"s", "public"},
                     std::string database = "") {
    FixedNames names(std::move(path), std::move(database));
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

TEST_CASE("a new name is in the schema of the old one") {
    CHECK(names_in("ALTER TABLE t RENAME TO u") == "s.t s.u");
    CHECK(names_in("ALTER TABLE p RENAME TO u") == "p u");
    CHECK(names_in("ALTER TABLE p SET SCHEMA s") == "p s.p");
}

TEST_CASE("no name leaves a created database") {
    CHECK(names_in("DROP TABLE t", {"public"}, "shop") == "shop..t");
    CHECK(names_in("DROP TABLE \"s.t\"", {"public"}, "shop") == "shop..s.t");
    CHECK(names_in("DROP TABLE shop.public.p", {"public"}, "shop") == "shop..p");
    CHECK(names_in("DROP TABLE dlog.public.t", {"public"}, "shop") == "0A000");
    CHECK(names_in("DROP TABLE s.t", {"public"}, "shop") == "3F000");
    CHECK(names_in("DROP TABLE shop.public.t") == "0A000");
}

TEST_CASE("a binder notices that a name has another meaning") {
    FixedNames names({"s", "public"}, "");
    CHECK(names.own.full_name(Kind::kRelation, Role::kUse, {"p"}).value() == std::nullopt);
    CHECK(names.own.holds_in(names.scope));
    names.directory.topics.insert("s.p");
    CHECK(!names.own.holds_in(names.scope));
}

TEST_CASE("the temporary schema never means a stored object") {
    CHECK(names_in("DROP TABLE pg_temp.t") == "42P01");
    CHECK(names_in("ALTER TABLE temp.public.t ADD n INT") == "42P01");
    CHECK(names_in("DROP TABLE IF EXISTS pg_temp.t") == "pg_temp/t");
    CHECK(names_in("CREATE SEQUENCE pg_temp.q") == "0A000");
    CHECK(names_in("ALTER TABLE t RENAME TO temp.u") == "0A000");
}

}  // namespace
}  // namespace dlog::names
