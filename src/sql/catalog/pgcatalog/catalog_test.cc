#include "pgcatalog/catalog.h"

#include <doctest/doctest.h>

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "pgcatalog/definitions.h"
#include "pgcatalog/object_names.h"
#include "pgcatalog/tables.h"

namespace dlog::pgcatalog {
namespace {

RelationSource source(contract::Topic topic) {
    return {.topic = std::make_shared<contract::Topic>(std::move(topic))};
}

std::vector<RelationSource> shop() {
    return {
        source({.name = "orders",
                .fields = {{"id", "BIGINT", true}, {"user", "INTEGER"}, {"price", "DECIMAL(9,2)"}},
                .indexes =
                    *schema::parse_indexes("by_price btree (price DESC, id)\nlost btree (gone)"),
                .constraints = *schema::parse_constraints(
                    "to_user FOREIGN KEY (\"user\") REFERENCES users ON DELETE CASCADE;"
                    "to_hidden FOREIGN KEY (id) REFERENCES hidden (id);"
                    "positive CHECK (price > 0);")}),
        source({.name = "users",
                .fields = {{"id", "INTEGER", true, false, "nextval('users_id_seq')"},
                           {"email", "VARCHAR(80)"}},
                .indexes = *schema::parse_indexes("users_email_key btree (email)"),
                .constraints = *schema::parse_constraints(
                    "users_email_key UNIQUE (email);"
                    "lower_email UNIQUE INDEX btree (lower(email) desc) WHERE (id > 5);")}),
        source({.name = "users__constraints"}),
        source({.name = "users_id_seq",
                .sequence = *schema::parse_sequence("AS integer OWNED BY users.id")}),
    };
}

std::string formatted(std::string_view field_type) {
    const Type type = type_of_field(field_type);
    return type_name(type.oid, type.modifier).value();
}

TEST_CASE("a column has the type that was declared, or the one that its values come in") {
    CHECK(formatted("VARCHAR(255)") == "character varying(255)");
    CHECK(formatted("TIMESTAMP(3) WITH TIME ZONE") == "timestamp(3) with time zone");
    CHECK(formatted("decimal(18, 2)[]") == "numeric(18,2)[]");
    CHECK(formatted("DECIMAL(38,18)") == "numeric");
    CHECK(formatted("FLOAT") == "real");
    CHECK(formatted("STRUCT(a INTEGER)") == "json");
    for (const char* const text : {"", "nobody_knows", "VARCHAR(", "INT[", "\"", "a.b.c"})
        CHECK(formatted(text) == "text");
    CHECK(parse_type("float").value().oid == kFloat8);
    CHECK(parse_type("\"char\"").value().oid == 18);
    CHECK(!parse_type("blob"));
}

TEST_CASE("defaults are printed as PostgreSQL 15 prints them") {
    CHECK(default_text("'it''s'", {kVarChar, 9}) == "'it''s'::character varying");
    CHECK(default_text("CAST('t' AS BOOLEAN)", {kBool}) == "true");
    CHECK(default_text("-5", {kInt4}) == "'-5'::integer");
    CHECK(default_text("1.50", {kNumeric}) == "1.50");
    CHECK(default_text("'{}'::jsonb", type_of_field("JSONB")) == "'{}'::jsonb");
    CHECK(default_text("current_timestamp", {kTimestamp}) == "CURRENT_TIMESTAMP");
    CHECK(default_text("nextval('s')", {kInt8}) == "nextval('s'::regclass)");
    CHECK(default_text("'a'::text || 'b'", {}) == "('a'::text || 'b')");
    CHECK(default_text("NULL", {}).empty());
}

TEST_CASE("settings become indexes and constraints, without those that name nothing") {
    const Catalog catalog(shop());
    std::string all;
    for (const Relation* relation : catalog.relations())
        if (relation->index) all += index_text({catalog}, *relation, false) + '\n';
    for (const Constraint& constraint : catalog.constraints())
        all += constraint_text({.catalog = catalog, .path = {}}, constraint, false) + '\n';
    CHECK(all == R"(CREATE UNIQUE INDEX orders_pkey ON public.orders USING btree (id)
CREATE INDEX by_price ON public.orders USING btree (price DESC, id)
CREATE UNIQUE INDEX users_pkey ON public.users USING btree (id)
CREATE UNIQUE INDEX users_email_key ON public.users USING btree (email)
CREATE UNIQUE INDEX lower_email ON public.users USING btree (lower(email) DESC) WHERE (id > 5)
PRIMARY KEY (id)
FOREIGN KEY ("user") REFERENCES public.users(id) ON DELETE CASCADE
CHECK ((price > 0))
PRIMARY KEY (id)
UNIQUE (email)
)");
    CHECK(catalog.find(kPublicSchema, "users__constraints") == nullptr);
    CHECK(catalog.find(kPublicSchema, "users")->columns[0].sequence ==
          catalog.find(kPublicSchema, "users_id_seq")->oid);
}

TEST_CASE("names and oids lead to each other") {
    const Catalog catalog(shop());
    const auto again = [&](ObjectKind kind, std::string_view text) {
        const auto oid = find_object({catalog}, kind, text);
        return oid ? object_name({catalog}, kind, *oid) : oid.error().sqlstate;
    };
    CHECK(again(ObjectKind::kRelation, "PUBLIC . \"users\"") == "users");
    CHECK(again(ObjectKind::kRelation, "information_schema.tables") == "information_schema.tables");
    CHECK(again(ObjectKind::kRelation, "1259") == "pg_class");
    for (const char* const text : {"", "\"Users\"", "\"users", "tables", "users.", "a.b.c.users"})
        CHECK(again(ObjectKind::kRelation, text) == "42P01");
    CHECK(again(ObjectKind::kType, "_int4") == "integer[]");
    CHECK(again(ObjectKind::kType, "users[]") == "users[]");
    CHECK(again(ObjectKind::kFunction, "abs") == "42725");
    CHECK(again(ObjectKind::kFunctionWithArguments, "abs(int4)") == "abs(integer)");
    CHECK(again(ObjectKind::kOperatorWithArguments, "-(NONE,int8)") == "-(NONE,bigint)");
}

TEST_CASE("oids differ even if so many tables make their hashes collide") {
    std::vector<RelationSource> sources;
    for (int i = 0; i < 40'000; ++i)
        sources.push_back(source({.name = "t" + std::to_string(i), .fields = {{"a", "INT"}}}));
    const Catalog catalog(sources);
    std::set<Oid> oids;
    for (const Relation* each : catalog.relations())
        if (!each->is_system()) oids.insert({each->oid, each->row_type, each->array_type});
    CHECK(oids.size() == 3 * sources.size());
    CHECK(*oids.rbegin() <= INT32_MAX);
}

TEST_CASE("each computed column is one that PostgreSQL has") {
    const Catalog catalog(shop());
    std::set<std::string_view> computed;
    std::set<std::string_view> used;
    for (const Relation& table : system_relations()) {
        const Rows rows = computed_rows(catalog, table);
        for (const std::string_view name : rows.names()) {
            computed.insert(name);
            if (table.column_number(name) != 0) used.insert(name);
        }
    }
    CHECK(computed.size() > 150);
    CHECK(computed == used);
}

}  // namespace
}  // namespace dlog::pgcatalog
