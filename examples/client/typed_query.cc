// typed_query BOOTSTRAP: creates tables of users and orders, and runs type-checked queries on them.

#include <dlog/query.h>

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <string>
#include <tuple>
#include <vector>

struct User {
    std::int64_t id;
    std::string name;
    int age;
};

struct Order {
    std::int64_t user_id;
    std::string item;
    int price;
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

namespace {

using namespace dlog::query;

int fail(const dlog::Error& error) {
    std::fprintf(stderr, "typed_query: %s\n", error.text.c_str());
    return 1;
}

int make_tables(dlog::Client& client) {
    for (const char* statement :
         {"CREATE TABLE users (id BIGINT PRIMARY KEY, name VARCHAR, age INTEGER)",
          "CREATE TABLE orders (user_id BIGINT, item VARCHAR, price INTEGER)",
          "INSERT INTO users VALUES (1, 'ann', 31), (2, 'bob', 19), (3, 'eve', 44)",
          "INSERT INTO orders VALUES (1, 'pen', 3), (1, 'ink', 7), (2, 'pot', 9)"}) {
        const auto done = client.query_sql(statement);
        if (!done) return fail(done.error());
    }
    return 0;
}

int ask_with_plain_structs(dlog::Client& client) {
    const auto users = from<User>("users");
    const auto adults =
        users.filter([](auto u) { return u[&User::age] > 25; }).order_by(&User::name);
    dlog::Result<std::vector<User>> found = adults.run(client);
    if (!found) return fail(found.error());
    for (const User& user : *found) std::printf("%s is %d\n", user.name.c_str(), user.age);

    const auto spent =
        users
            .join(from<Order>("orders"),
                  [](auto u, auto o) { return u[&User::id] == o[&Order::user_id]; })
            .group_by([](auto u, auto /*o*/) { return u[&User::name]; })
            .map([](auto name, auto /*u*/, auto o) { return row(name, sum(o[&Order::price])); })
            .as<Spent>()
            .order_by([](auto s) { return descending(s[&Spent::total]); });
    auto rows = spent.stream(client);
    if (!rows) return fail(rows.error());
    for (const Spent& each : *rows) {
        std::printf("%s spent %lld\n", each.name.c_str(), static_cast<long long>(each.total));
    }
    if (!rows->is_complete()) return fail(rows->error());
    return 0;
}

int ask_with_named_columns(dlog::Client& client) {
    const auto people = from<Person>("users");
    const auto older = people.flat_map([&](auto young) {
        return people.filter([=](auto old) { return old.age > young.age + 20; }).map([=](auto old) {
            return row(old.name, young.name);
        });
    });
    const auto pairs = older.run(client);
    if (!pairs) return fail(pairs.error());
    for (const auto& [old, young] : *pairs) {
        std::printf("%s is much older than %s\n", old.c_str(), young.c_str());
    }
    return 0;
}

int ask_without_arguments(dlog::Client& client) {
    const auto cheap = where(column(&Order::price) < 8) | order_by(&Order::item);
    const auto items = (from<Order>("orders") | cheap | select(&Order::item)).run(client);
    if (!items) return fail(items.error());
    for (const std::string& item : *items) std::printf("%s is cheap\n", item.c_str());
    return 0;
}

int ask_for_the_past(dlog::Client& client) {
    const auto count_users = [&client](const auto& users) {
        return users.aggregate([](auto /*u*/) { return count(); }).first(client);
    };
    const auto now = std::chrono::system_clock::now();
    const auto gone = client.query_sql("DELETE FROM users WHERE name = 'bob'");
    if (!gone) return fail(gone.error());
    const auto before = count_users(from<User>("users").as_of(now));
    const auto after = count_users(from<User>("users"));
    if (!before) return fail(before.error());
    if (!after) return fail(after.error());
    std::printf("%lld users are %lld now\n", static_cast<long long>(before->value_or(0)),
                static_cast<long long>(after->value_or(0)));
    return 0;
}

}  // namespace

int main(int argc, char** argv) {
    if (argc != 2) {
        std::fprintf(stderr, "usage: typed_query BOOTSTRAP\n");
        return 2;
    }
    dlog::Result<dlog::Client> client = dlog::Client::connect(argv[1], {.client_id = "example"});
    if (!client) return fail(client.error());
    for (const auto ask : {make_tables, ask_with_plain_structs, ask_with_named_columns,
                           ask_without_arguments, ask_for_the_past}) {
        if (const int failed = ask(*client); failed != 0) return failed;
    }
}
