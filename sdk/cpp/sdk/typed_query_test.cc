#include "dlog/query.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace dlog::query {
namespace {

struct User {
    std::int64_t id;
    std::string name;
    std::optional<int> age;
};

struct Order {
    std::int64_t user_id;
    int amount;
    TimePoint paid;
};

struct Spent {
    std::string name;
    std::int64_t total;
};

template <template <class> class Of>
struct Person {
    Of<std::int64_t> id;
    Of<std::string> name;
    Of<int> age;
};

const Query kUsers = from<User>("users");
const Query kOrders = from<Order>("orders");
const Query kPeople = from<Person>("people");

TEST_CASE("a plain struct's fields are columns, and so are those of one with open types") {
    CHECK(kUsers.sql() == R"(SELECT t1."id", t1."name", t1."age" FROM "users" AS t1)");
    CHECK(kPeople.sql() == R"(SELECT t1."id", t1."name", t1."age" FROM "people" AS t1)");
}

TEST_CASE("filter and map are WHERE and SELECT") {
    const auto adults = kUsers.filter([](auto u) { return u[&User::age] > 25; });
    CHECK(adults.map([](auto u) { return u[&User::name]; }).sql() ==
          R"(SELECT t1."name" FROM "users" AS t1 WHERE (t1."age" > 25))");
    CHECK(kPeople.map([](auto p) { return row(p.name, p.age + 1); })
              .filter([](auto name, auto next) { return next > 3 && name != "ann"; })
              .sql() == R"(SELECT t1."name", (t1."age" + 1) FROM "people" AS t1 )"
                        R"(WHERE (((t1."age" + 1) > 3) AND (t1."name" <> 'ann')))");
}

TEST_CASE("a query is not changed by what is made of it") {
    const std::string before = kUsers.sql();
    (void)kUsers.filter([](auto u) { return u[&User::age] > 25; }).limit(3);
    CHECK(kUsers.sql() == before);
}

TEST_CASE("a query may be joined with itself") {
    CHECK(kPeople.join(kPeople, [](auto a, auto b) { return a.id < b.id; })
              .map([](auto a, auto b) { return row(a.name, b.name); })
              .sql() == R"(SELECT t1."name", t2."name" FROM "people" AS t1 )"
                        R"(CROSS JOIN "people" AS t2 WHERE (t1."id" < t2."id"))");
    const auto same_age = kPeople.flat_map([](auto a) {
        return kPeople.filter([=](auto b) { return a.age == b.age; }).map([=](auto b) {
            return row(a.name, b.name);
        });
    });
    CHECK(same_age.sql() == R"(SELECT t1."name", t2."name" FROM "people" AS t1 )"
                            R"(CROSS JOIN "people" AS t2 WHERE (t1."age" = t2."age"))");
}

TEST_CASE("what cannot be one SELECT becomes several") {
    CHECK(kPeople.limit(3).filter([](auto p) { return p.age > 25; }).sql() ==
          R"(SELECT t1.c1, t1.c2, t1.c3 FROM (SELECT t2."id", t2."name", t2."age" )"
          R"(FROM "people" AS t2 LIMIT 3) AS t1(c1, c2, c3) WHERE (t1.c3 > 25))");
    CHECK(kPeople.limit(3).limit(5).skip(1).sql().ends_with("LIMIT 3) AS t1(c1, c2, c3) OFFSET 1"));
    const auto few = kPeople.order_by([](auto p) { return p.age; }).limit(3);
    CHECK(few.map([](auto p) { return p.name; }).filter([](auto n) { return n > "b"; }).sql() ==
          R"(SELECT t1.c1 FROM (SELECT t2."name", t2."age" FROM "people" AS t2 )"
          R"(ORDER BY t2."age" LIMIT 3) AS t1(c1, c2) WHERE (t1.c1 > 'b') ORDER BY t1.c2)");
}

TEST_CASE("groups have totals") {
    const auto spent =
        kOrders.group_by([](auto o) { return o[&Order::user_id]; }).map([](auto user, auto o) {
            return row(user, sum(o[&Order::amount]), count());
        });
    CHECK(spent.sql() == R"(SELECT t1."user_id", CAST(coalesce(sum(t1."amount"), 0) AS BIGINT), )"
                         R"(count(*) FROM "orders" AS t1 GROUP BY t1."user_id")");
    CHECK(kUsers.aggregate([](auto u) { return max(u[&User::age]); }).sql() ==
          R"(SELECT max(t1."age") FROM "users" AS t1)");
}

TEST_CASE("steps can be put together without a query or an argument") {
    const auto names = where(column(&User::age) > 25) | select(&User::name);
    CHECK((kUsers | names).sql() == kUsers.filter([](auto u) { return u[&User::age] > 25; })
                                        .map([](auto u) { return u[&User::name]; })
                                        .sql());
    CHECK((kOrders | group_by(&Order::user_id) | select(group_key, sum(&Order::amount)) | limit(3))
              .sql()
              .ends_with("LIMIT 3"));
}

TEST_CASE("texts cannot leave their quotes") {
    const auto named = [](std::string_view name) {
        const std::string sql = kUsers.filter([=](auto u) { return u[&User::name] == name; }).sql();
        return sql.substr(sql.find(" = ") + 3);
    };
    CHECK(named("it's") == "'it''s')");
    CHECK(named("") == "'')");
    CHECK(named("\\'; DROP TABLE users; --") == "'\\''; DROP TABLE users; --')");
    CHECK(named(std::string_view("a\0b\x01", 4)) == "('a' || chr(0) || 'b' || chr(1)))");
    CHECK(named("\x01"
                "1\x02") == "(chr(1) || '1' || chr(2)))");
    CHECK(from<User>("a\"b").sql().ends_with(R"(FROM "a""b" AS t1)"));
}

TEST_CASE("times are asked for as numbers, and each side keeps its own moment") {
    const auto late = kOrders.filter([](auto o) { return o[&Order::paid] > TimePoint(5); });
    CHECK(late.sql() == R"(SELECT t1."user_id", t1."amount", epoch_ms(t1."paid") )"
                        R"(FROM "orders" AS t1 WHERE (t1."paid" > make_timestamptz(5000)))");
    const auto both = kPeople.as_of(TimePoint(1))
                          .join(kUsers, [](auto p, auto u) { return p.id == u[&User::id]; })
                          .as_of(TimePoint(2));
    CHECK(both.sql().find(R"("people" AS t1 AT (TIMESTAMP => make_timestamptz(1999)))") !=
          std::string::npos);
    CHECK(both.sql().find(R"("users" AS t2 AT (TIMESTAMP => make_timestamptz(2999)))") !=
          std::string::npos);
}

TEST_CASE("repeated steps do not make the statement grow without bounds") {
    auto numbers = kPeople.map([](auto p) { return p.age; });
    for (int i = 0; i < 40; ++i) numbers = numbers.map([](auto n) { return n + n; });
    CHECK(numbers.sql().size() < 20'000);
}

TEST_CASE("a constant key is not the position of a column") {
    const auto tagged = kPeople.map([](auto p) { return row(p.name, 1); });
    CHECK(tagged.order_by([](auto /*name*/, auto tag) { return tag; })
              .sql()
              .ends_with("ORDER BY (1 + 0)"));
}

TEST_CASE("later steps do not evaluate a volatile column again") {
    const auto drawn = kPeople.map([](auto /*p*/) { return call<double>("random"); });
    const std::string from = R"( FROM (SELECT random() FROM "people" AS t2) AS t1(c1))";
    CHECK(drawn.filter([](auto x) { return x > 0; }).optimize().sql() ==
          "SELECT t1.c1" + from + " WHERE (t1.c1 > 0)");
    CHECK(drawn.map([](auto x) { return x - x; }).sql() == "SELECT (t1.c1 - t1.c1)" + from);
    CHECK(drawn.order_by([](auto x) { return x * 2; }).sql() ==
          "SELECT t1.c1" + from + " ORDER BY (t1.c1 * 2)");
}

TEST_CASE("optimize turns a filtered cross join into a join of filtered, pruned scans") {
    const auto query =
        kPeople
            .join(kOrders, [](auto p, auto o) { return p.id == o[&Order::user_id] && p.age > 25; })
            .map([](auto p, auto o) { return row(p.id, o[&Order::amount]); });
    CHECK(query.explain() == R"(Project t1."id", t2."amount"
  Filter ((t1."id" = t2."user_id") AND (t1."age" > 25))
    Cross join
      Scan "people" AS t1
      Scan "orders" AS t2
)");
    CHECK(query.optimize().explain() == R"(Project t1."id", t2."amount"
  Join (t1."id" = t2."user_id")
    Subquery t1("id")
      Project t3."id"
        Filter (t3."age" > 25)
          Scan "people" AS t3
    Scan "orders" AS t2
)");
    CHECK(query.optimize().optimize().sql() == query.optimize().sql());
    CHECK(query.optimize().as_of(TimePoint(1)).sql() == query.as_of(TimePoint(1)).optimize().sql());
}

TEST_CASE("optimize filters keys before grouping, and limits the branches of a union") {
    const auto ages = kPeople.group_by([](auto p) { return p.age; }).map([](auto age, auto /*p*/) {
        return row(age, count());
    });
    CHECK(ages.filter([](auto age, auto n) { return age > 3 && n > 1; }).optimize().sql() ==
          R"(SELECT t1.c1, t1.c2 FROM (SELECT t2."age", count(*) FROM "people" AS t2 )"
          R"(WHERE (t2."age" > 3) GROUP BY t2."age") AS t1(c1, c2) WHERE (t1.c2 > 1))");
    const auto ids = kPeople.concat(kPeople).map([](auto p) { return p.id; });
    CHECK(ids.skip(2).limit(3).optimize().sql() ==
          R"(SELECT t1.c1 FROM ((SELECT t2."id" FROM "people" AS t2 LIMIT 5) UNION ALL )"
          R"((SELECT t3."id" FROM "people" AS t3 LIMIT 5)) AS t1(c1) LIMIT 3 OFFSET 2)");
}

TEST_CASE("optimize leaves a query alone if a rewrite would change its rows") {
    const auto is_kept = [](const auto& query) { return query.optimize().sql() == query.sql(); };
    const auto adult = [](auto p) { return p.age > 25; };
    CHECK(is_kept(kPeople.limit(3).filter(adult)));
    CHECK(is_kept(kPeople.skip(3).filter(adult)));
    CHECK(is_kept(kPeople.concat(kPeople).filter(adult).limit(3)));
    CHECK(is_kept(kPeople.concat(kPeople).distinct().limit(3)));
    CHECK(is_kept(kPeople.distinct().map([](auto p) { return p.age; })));
    CHECK(is_kept(kPeople.zip(kPeople).filter([](auto a, auto /*b*/) { return a.age > 25; })));
    CHECK(is_kept(kPeople.left_join(kPeople, [](auto a, auto b) { return a.id < b.id; })
                      .filter([](auto /*a*/, auto b) { return is_null(b.age); })));
    const auto total = kPeople.aggregate([](auto /*p*/) { return row(1, count()); });
    CHECK(is_kept(
        total.filter([](auto one, auto /*n*/) { return one > 1; }).map([](auto one, auto /*n*/) {
            return one;
        })));
    CHECK(is_kept(kPeople.distinct().filter([](auto p) { return call<bool>("f", p.age); })));
    CHECK(is_kept(kPeople.limit(3).filter([](auto p) { return p.name == "(a AND b"; })));
    CHECK(is_kept(kPeople.filter([](auto p) { return (p.id > 1 && p.id < 4) || p.age > 2; })));
}

TEST_CASE("types follow from the columns") {
    const auto named = kPeople.map([](auto p) { return row(p.name, p.age * 2); }).as<Spent>();
    static_assert(std::same_as<decltype(named)::Value, Spent>);
    const auto either =
        kPeople.left_join(kOrders, [](auto p, auto o) { return p.id == o[&Order::user_id]; });
    static_assert(
        std::same_as<decltype(either)::Value, std::tuple<Person<Plain>, std::optional<Order>>>);
    const auto ages = kUsers.map([](auto u) { return u[&User::age] + 1; });
    static_assert(std::same_as<decltype(ages)::Value, std::optional<int>>);
    const auto shares = kOrders.map([](auto o) { return o[&Order::amount] / 2; });
    static_assert(std::same_as<decltype(shares)::Value, int>);
}

TEST_CASE("the items of a list are read as PostgreSQL writes them") {
    using Items = std::vector<std::optional<std::string>>;
    CHECK(sdk::list_items("{}") == Items());
    CHECK(sdk::list_items("{1,NULL,3}") == Items{"1", std::nullopt, "3"});
    CHECK(sdk::list_items(R"({"a,b","NULL","x\"y\\",""})") == Items{"a,b", "NULL", "x\"y\\", ""});
    CHECK(sdk::list_items("{\"a") == Items{"a"});
}

}  // namespace
}  // namespace dlog::query
