// typed BOOTSTRAP: runs each step of <dlog/query.h> on a node and checks the rows that come.

#include <dlog/query.h>
#include <dlog/table.h>

#include <algorithm>
#include <cstdio>
#include <limits>
#include <map>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <tuple>
#include <vector>

using namespace dlog::query;

struct User {
    std::int64_t id;
    std::string name;
    std::optional<int> age;
    bool operator==(const User&) const = default;
};

struct Order {
    std::int64_t user_id;
    Decimal price;
    dlog::TimePoint paid;
    std::vector<std::string> tags;
    bool operator==(const Order&) const = default;
};

template <template <class> class Of>
struct Person {
    Of<std::int64_t> id;
    Of<std::string> name;
};

struct Missing {
    std::int64_t id;
    int size;
};
struct Narrow {
    std::int32_t id;
};
struct Event {
    std::int64_t _offset;
    std::int64_t user_id;
};

namespace {

constexpr auto kLeast = std::numeric_limits<std::int64_t>::min();

dlog::Client* client = nullptr;

int failures = 0;

void fail(std::string_view what, std::string_view why) {
    std::fprintf(stderr, "%.*s: %.*s\n", static_cast<int>(what.size()), what.data(),
                 static_cast<int>(why.size()), why.data());
    ++failures;
}

template <class Query>
void expect(std::string_view what, const Query& query,
            const std::vector<typename Query::Value>& rows) {
    const auto found = query.run(*client);
    if (!found) return fail(what, found.error().text);
    if (*found != rows) fail(what, "other rows than expected by " + query.sql());
    const auto again = query.optimize().collect(*client);
    if (!again) return fail(what, again.error().text);
    if (*again != rows) fail(what, "other rows than expected by " + query.optimize().sql());
}

template <class Query>
void expect_error(std::string_view text, const Query& query) {
    const auto found = query.run(*client);
    if (found) return fail(text, "no such error");
    if (found.error().text.view() != text) fail(text, found.error().text);
}

void run(const char* statement) {
    const auto done = client->query_sql(statement);
    if (!done) fail(statement, done.error().text);
}

const User ann{1, "ann", 31};
const User bob{2, "it's bob\n", std::nullopt};
const User eve{3, "eve", 19};
const Order pen{1, {"1.50"}, dlog::TimePoint(1'700'000'000'123), {"a", "b c", "d,\"e\""}};
const Order ink{1, {"20.00"}, dlog::TimePoint(1'700'000'001'000), {}};

const Query users = from<User>("typed_users").order_by(&User::id);
const Query orders = from<Order>("typed_orders").order_by(&Order::paid);
const Query people = from<Person>("typed_users");

void check_single_tables() {
    expect("all", users, {ann, bob, eve});
    expect("types", orders, {pen, ink});
    expect("NULL is no condition", users.filter([](auto u) { return u[&User::age] < 99; }),
           {ann, eve});
    expect("NULL", users.filter([](auto u) { return is_null(u[&User::age]); }), {bob});
    expect("quotes", users.filter([](auto u) { return u[&User::name] == "it's bob\n"; }), {bob});
    expect("is_in", users.filter([](auto u) { return is_in(u[&User::name], {"eve", "x"}); }),
           {eve});
    expect("a time", orders.filter([](auto o) { return o[&Order::paid] == pen.paid; }), {pen});
    expect("a decimal", orders.filter([](auto o) { return o[&Order::price] == Decimal{"1.5"}; }),
           {pen});
    expect("limits", users.skip(1).limit(1), {bob});
    expect("a filter behind a limit",
           users.limit(2).filter([](auto u) { return u[&User::id] > 1; }), {bob});
    expect("an order behind a limit",
           users.limit(2).order_by([](auto u) { return descending(u[&User::id]); }), {bob, ann});
    expect("values", users.map([](auto u) { return value_or(u[&User::age], 0) / 2; }), {15, 0, 9});
    expect("texts", users.limit(1).map([](auto u) {
        return row(upper(u[&User::name]), length(u[&User::name]), u[&User::name] + "!",
                   call<std::string>("reverse", u[&User::name]));
    }),
           {{"ANN", 3, "ann!", "nna"}});
    expect("distinct", orders.map([](auto o) { return o[&Order::user_id]; }).distinct(), {1});
    expect("hidden columns",
           from<Event>("typed_orders").map([](auto e) { return e[&Event::_offset]; }).limit(1),
           {0});
    expect("the least number", users.filter([](auto u) { return u[&User::id] == kLeast; }), {});
}

void check_several_tables() {
    expect("left_join",
           users
               .left_join(orders.filter([](auto o) { return o[&Order::price] > 9; }),
                          [](auto u, auto o) { return u[&User::id] == o[&Order::user_id]; })
               .order_by([](auto u, auto /*o*/) { return u[&User::id]; }),
           {{ann, ink}, {bob, std::nullopt}, {eve, std::nullopt}});
    const auto plan = users.zip(orders).explain(*client);
    if (!plan || !plan->contains("JOIN")) fail("explain", plan ? *plan : plan.error().text.view());
    expect("zip", users.zip(orders), {{ann, pen}, {bob, ink}});
    expect("limited concat", users.concat(users).map([](auto /*u*/) { return 7; }).skip(4).limit(1),
           {7});
    expect("concat", users.limit(1).concat(users.skip(2)).order_by(&User::id), {ann, eve});
    expect("the dearest order of each", users.flat_map([](auto u) {
        return orders.filter([=](auto o) { return o[&Order::user_id] == u[&User::id]; })
            .order_by([](auto o) { return descending(o[&Order::price]); })
            .limit(1)
            .map([=](auto o) { return row(u[&User::name], o[&Order::price]); });
    }),
           {{"ann", {"20.00"}}});
    expect("pairs",
           people.join(people, [](auto a, auto b) { return a.id + 1 == b.id; })
               .map([](auto a, auto b) { return row(a.id, b.id); })
               .order_by([](auto a, auto /*b*/) { return a; }),
           {{1, 2}, {2, 3}});
}

void check_groups() {
    expect("a constant key",
           orders.group_by([](auto /*o*/) { return 9; }).map([](auto nine, auto /*o*/) {
               return nine + count();
           }),
           {11});
    expect("totals",
           orders.group_by([](auto o) { return o[&Order::user_id]; }).map([](auto user, auto o) {
               return row(user, sum(o[&Order::price]), count(), max(o[&Order::paid]));
           }),
           {{1, {"21.50"}, 2, ink.paid}});
    expect("none", users.filter([](auto u) { return u[&User::id] > 9; }).aggregate([](auto u) {
        return row(count(), sum(u[&User::id]), min(u[&User::name]), avg(u[&User::id]));
    }),
           {{0, 0, std::nullopt, std::nullopt}});
    expect("a filter of groups",
           people.group_by([](auto p) { return length(p.name); })
               .map([](auto letters, auto /*p*/) { return row(letters, count()); })
               .filter([](auto /*letters*/, auto rows) { return rows > 1; }),
           {{3, 2}});
}

/// A query, and the rows that it must have.
struct Sample {
    Query<Column<std::int64_t>> query;
    std::vector<std::int64_t> rows;
    bool is_ordered = false;
};

Sample in_order(const Sample& from) {
    Sample next{from.query.order_by([](auto n) { return n; }), from.rows, true};
    std::ranges::sort(next.rows);
    return next;
}

template <class Change>
Sample changed(const Sample& from, Query<Column<std::int64_t>> query, Change change) {
    Sample next{std::move(query), {}, from.is_ordered};
    for (const std::int64_t n : from.rows) change(n, next.rows);
    return next;
}

/// Adds one step to the query, and does the same to the rows.
Sample with_step(const Sample& from, const Sample& all, std::mt19937& random) {
    const auto some = static_cast<std::int64_t>(random() % 7 + 1);
    const auto count = static_cast<std::size_t>(some);
    switch (random() % 11) {
        case 0:
            return changed(from, from.query.filter([=](auto n) { return n % 5 != some % 5; }),
                           [=](auto n, auto& rows) {
                               if (n % 5 != some % 5) rows.push_back(n);
                           });
        case 1:
            return changed(from, from.query.map([=](auto n) { return n * 3 % 11 + some; }),
                           [=](auto n, auto& rows) { rows.push_back(n * 3 % 11 + some); });
        case 2: {
            Sample next = in_order(from);
            next.query = next.query.limit(count);
            next.rows.resize(std::min(next.rows.size(), count));
            return next;
        }
        case 3: {
            Sample next = in_order(from);
            next.query = next.query.skip(count);
            next.rows.erase(
                next.rows.begin(),
                next.rows.begin() + static_cast<std::ptrdiff_t>(std::min(next.rows.size(), count)));
            return next;
        }
        case 4: {
            const std::set<std::int64_t> different(from.rows.begin(), from.rows.end());
            return {from.query.distinct(), {different.begin(), different.end()}, false};
        }
        case 5: {
            Sample next{from.query.concat(all.query), from.rows, false};
            next.rows.insert(next.rows.end(), all.rows.begin(), all.rows.end());
            return next;
        }
        case 6: {
            const Sample left = in_order(from);
            const Sample right = in_order(all);
            Sample next{left.query.zip(right.query).map([](auto a, auto b) { return a * 2 + b; }),
                        {},
                        true};
            for (std::size_t i = 0; i < std::min(left.rows.size(), right.rows.size()); ++i) {
                next.rows.push_back(left.rows[i] * 2 + right.rows[i]);
            }
            return next;
        }
        case 7: {
            Sample next{from.query.flat_map([&](auto a) {
                            return all.query.filter([=](auto b) { return b > a; })
                                .limit(100)
                                .map([=](auto b) { return a + b; });
                        }),
                        {},
                        false};
            for (const std::int64_t a : from.rows) {
                for (const std::int64_t b : all.rows) {
                    if (b > a) next.rows.push_back(a + b);
                }
            }
            return next;
        }
        case 8: {
            const auto pairs =
                from.query.join(all.query, [=](auto a, auto b) { return a > b && b != some; });
            Sample next{pairs.map([](auto a, auto b) { return a - b; }), {}, false};
            for (const std::int64_t a : from.rows) {
                for (const std::int64_t b : all.rows) {
                    if (a > b && b != some) next.rows.push_back(a - b);
                }
            }
            return next;
        }
        case 9: {
            const auto groups =
                from.query.group_by([](auto n) { return n; }).map([](auto n, auto /*n*/) {
                    return row(n, dlog::query::count());
                });
            Sample next{groups.filter([=](auto n, auto times) { return n != some && times < 3; })
                            .map([](auto n, auto /*times*/) { return n; }),
                        {},
                        false};
            for (const std::int64_t n : std::set(from.rows.begin(), from.rows.end())) {
                if (n != some && std::ranges::count(from.rows, n) < 3) next.rows.push_back(n);
            }
            return next;
        }
        default: {
            Sample next{
                from.query.group_by([](auto n) { return n % 4; }).map([](auto rest, auto n) {
                    return sum(n) + rest;
                }),
                {},
                false};
            std::map<std::int64_t, std::int64_t> sums;
            for (const std::int64_t n : from.rows) sums[n % 4] += n;
            for (const auto& [rest, total] : sums) next.rows.push_back(total + rest);
            return next;
        }
    }
}

void check_random_steps() {
    struct Number {
        std::int64_t n;
    };
    run("CREATE TABLE typed_numbers (n BIGINT)");
    run("INSERT INTO typed_numbers VALUES (3), (1), (4), (1), (5), (9), (2), (6)");
    const Sample all{from<Number>("typed_numbers").map([](auto row) { return row[&Number::n]; }),
                     {3, 1, 4, 1, 5, 9, 2, 6}};
    std::mt19937 random(5);
    for (int round = 0; round < 150 && failures == 0; ++round) {
        Sample sample = all;
        for (std::size_t left = random() % 6; left > 0; --left) {
            sample = with_step(sample, all, random);
            if (sample.rows.size() > 300) sample = all;
        }
        if (!sample.is_ordered) std::ranges::sort(sample.rows);
        for (const auto& query : {sample.query, sample.query.optimize()}) {
            auto found = query.run(*client);
            if (!found) return fail(query.sql(), found.error().text);
            if (!sample.is_ordered) std::ranges::sort(*found);
            if (*found != sample.rows) fail("other rows than expected", query.sql());
        }
    }
}

void check_errors() {
    expect_error(
        "topic typed_users has no column \"size\", which the struct declares as std::int32_t; it "
        "has "
        "id BIGINT, name VARCHAR, age INTEGER",
        from<Missing>("typed_users"));
    expect_error(
        "topic typed_users: column \"id\" is BIGINT, but the struct declares it as std::int32_t",
        from<Narrow>("typed_users"));
    struct Sure {
        int age;
    };
    expect_error(
        "column 1 of the result is NULL: make its field a std::optional, or use value_or in the "
        "query",
        from<Sure>("typed_users"));
}

void check_record_time(const char* bootstrap) {
    run("CREATE TABLE typed_imported (name VARCHAR)");
    run("INSERT INTO typed_imported (_key, name, _timestamp) VALUES ('1', 'ann', '2020-01-01Z')");
    const dlog::TimePoint later{1'600'000'000'000};
    for (const bool record_time : {false, true}) {
        dlog::ClientOptions options;
        options.record_time = record_time;
        auto other = dlog::Client::connect(bootstrap, options);
        if (!other) return fail("connect", other.error().text);
        auto table = other->table("typed_imported");
        if (!table) return fail("table", table.error().text);
        const auto entries = table->get_many({"1"}, later);
        if (!entries || entries->at(0).exists() != record_time) fail("record time", "get");
        auto scan = table->scan({}, later);
        if (!scan || (scan->next() != nullptr) != record_time) fail("record time", "scan");
    }
}

}  // namespace

int main(int argc, char** argv) {
    if (argc != 2) return 2;
    auto connected = dlog::Client::connect(argv[1]);
    if (!connected) {
        fail("connect", connected.error().text);
        return 1;
    }
    client = &*connected;
    run("CREATE TABLE typed_users (id BIGINT PRIMARY KEY, name VARCHAR, age INTEGER)");
    run("CREATE TABLE typed_orders (user_id BIGINT, price DECIMAL(18,2), paid TIMESTAMPTZ, "
        "tags VARCHAR[])");
    run("INSERT INTO typed_users VALUES (1, 'ann', 31), (2, 'it''s bob\n', NULL), (3, 'eve', 19)");
    run("INSERT INTO typed_orders VALUES "
        "(1, 1.50, make_timestamptz(1700000000123000), ['a', 'b c', 'd,\"e\"']), "
        "(1, 20, make_timestamptz(1700000001000000), [])");
    check_single_tables();
    check_several_tables();
    check_groups();
    check_random_steps();
    check_errors();
    check_record_time(argv[1]);
    if (failures > 0) return 1;
    std::puts("every step gives its rows");
}
