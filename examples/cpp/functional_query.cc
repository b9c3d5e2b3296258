// functional_query [BOOTSTRAP]: composes type-checked, lazy queries, and optimizes one.

#include <dlog/query.h>

#include <cstdint>
#include <cstdio>
#include <string>

using namespace dlog::query;

struct User {
    std::int64_t id;
    std::string name;
    int age;
};

struct Purchase {
    std::int64_t user_id;
    std::string item;
    int price;
};

template <template <class> class Of>
struct Person {
    Of<std::string> name;
    Of<int> age;
};

namespace {

int fail(const dlog::Error& error) {
    std::fprintf(stderr, "functional_query: %s\n", error.text.c_str());
    return 1;
}

}  // namespace

int main(int argc, char** argv) {
    auto client = dlog::Client::connect(argc > 1 ? argv[1] : "127.0.0.1:9092");
    if (!client) return fail(client.error());
    for (const char* statement :
         {"CREATE TABLE IF NOT EXISTS users (id BIGINT, name TEXT, age INTEGER)",
          "CREATE TABLE IF NOT EXISTS purchases (user_id BIGINT, item TEXT, price INTEGER)",
          "INSERT INTO users VALUES (1, 'Alice', 44), (2, 'Bob', 19)",
          "INSERT INTO purchases VALUES (1, 'lamp', 40), (2, 'pen', 3)"}) {
        if (const auto done = client->query_sql(statement); !done) return fail(done.error());
    }

    const auto query =
        from<User>("users")
            .filter([](auto u) { return u[&User::age] > 25; })
            .join(from<Purchase>("purchases"),
                  [](auto u, auto p) { return u[&User::id] == p[&Purchase::user_id]; })
            .map([](auto u, auto p) { return row(u[&User::name], p[&Purchase::item]); })
            .optimize();
    const auto rows = query.collect(*client);
    if (!rows) return fail(rows.error());
    for (const auto& [name, item] : *rows) std::printf("%s: %s\n", name.c_str(), item.c_str());
    // → Alice: lamp

    std::fputs(query.explain().c_str(), stdout);
    // → Project t1."name", t2."item"
    // →   Join (t1."id" = t2."user_id")
    // →     Subquery t1("id", "name")
    // →       Project t3."id", t3."name"
    // →         Filter (t3."age" > 25)
    // →           Scan "users" AS t3
    // →     Scan "purchases" AS t2

    // flat_map is the monadic bind: the inner query depends on each outer row.
    const auto people = from<Person>("users");
    const auto older = people.flat_map([&](auto young) {
        return people.filter([=](auto old) { return old.age > young.age + 20; }).map([=](auto old) {
            return row(old.name, young.name);
        });
    });
    const auto pairs = older.collect(*client);
    if (!pairs) return fail(pairs.error());
    for (const auto& [old, young] : *pairs) std::printf("%s > %s\n", old.c_str(), young.c_str());
    // → Alice > Bob

    const auto cheap = where(column(&Purchase::price) < 8) | select(&Purchase::item);
    const auto items = (from<Purchase>("purchases") | cheap).collect(*client);
    if (!items) return fail(items.error());
    for (const std::string& item : *items) std::printf("%s is cheap\n", item.c_str());
    // → pen is cheap
}
