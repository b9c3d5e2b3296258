#include "wire/startup_options.h"

#include <doctest/doctest.h>

#include "wire/settings.h"

namespace dlog::wire {
namespace {

/// "a=1;b=2;", or the error's code.
std::string parsed(std::string_view text) {
    const auto options = parse_options(text);
    if (!options) return options.error().sqlstate;
    std::string all;
    for (const auto& [name, value] : *options) all += name + '=' + value + ';';
    return all;
}

TEST_CASE("options are written as for a command line") {
    CHECK(parsed("") == "");
    CHECK(parsed("  -c a=1   -cb=2\t--c-d=3 ") == "a=1;b=2;c_d=3;");
    CHECK(parsed(R"(-c a=x\ y\\z -c b=)") == R"(a=x y\z;b=;)");
    for (const char* const wrong : {"a=1", "-c", "-c a", "--a", "-x a=1", "-c =1", "\\"}) {
        CAPTURE(wrong);
        CHECK(parsed(wrong) == "42601");
    }
}

/// Applies startup parameters, and returns the value of `name` or the error code.
std::string shown(const StartupParameters& parameters, std::string_view name) {
    Settings settings;
    const auto started = settings.start(parameters);
    return started ? *settings.find(name) : started.error().sqlstate;
}

TEST_CASE("a first message sets what SET would, and is refused for what SET refuses") {
    CHECK(shown({{"options", "-c statement_timeout=300"}}, "statement_timeout") == "300ms");
    CHECK(shown({{"options", "--statement-timeout=1h"}}, "statement_timeout") == "1h");
    // Explicit startup parameters override `options`, regardless of order.
    CHECK(shown({{"application_name", "a"}, {"options", "-c application_name=b"}},
                "application_name") == "a");
    CHECK(shown({{"Statement_Timeout", "90s"}}, "statement_timeout") == "90s");
    CHECK(shown({{"client_encoding", "'utf-8'"}}, "client_encoding") == "UTF8");
    CHECK(shown({{"replication", "false"}}, "client_encoding") == "UTF8");
    CHECK(shown({{"search_path", "public"}}, "search_path") == "public");
    CHECK(shown({{"options", "-c no_such_thing=1"}}, "timezone") == "42704");
    CHECK(shown({{"no_such_thing", "1"}}, "timezone") == "42704");
    CHECK(shown({{"client_encoding", "EUC_TW"}}, "client_encoding") == "22023");
    CHECK(shown({{"options", "-c statement_timeout=soon"}}, "timezone") == "22023");
    CHECK(shown({{"options", "-c search_path=tenant7"}}, "search_path") == "tenant7");
    CHECK(shown({{"options", "-c default_transaction_isolation=serializable"}},
                "transaction_isolation") == "serializable");
}

TEST_CASE("a time limit has a unit, and is shown in the largest that fits") {
    Settings settings;
    const auto set = [&](std::string_view value) {
        const auto changed = settings.set("statement_timeout", value);
        return changed ? *settings.find("statement_timeout") +
                             (' ' + std::to_string(settings.timeout("statement_timeout").ms()))
                       : changed.error().sqlstate;
    };
    CHECK(set("0") == "0 0");
    CHECK(set("1500") == "1500ms 1500");
    CHECK(set("120 s") == "2min 120000");
    CHECK(set("2h") == "2h 7200000");
    CHECK(set("1d") == "1d 86400000");
    for (const char* const wrong : {"", "x", "-1", "5 weeks", "1.5.2", "99999999999d"}) {
        CAPTURE(wrong);
        CHECK(set(wrong) == "22023");
    }
}

TEST_CASE("each setting of PostgreSQL takes the values of its type") {
    Settings settings;
    const auto set = [&](std::string_view name, std::string_view value) {
        const auto changed = settings.set(name, value);
        return changed ? *settings.find(name) : changed.error().sqlstate;
    };
    CHECK(settings.find("work_mem") == "4MB");
    CHECK(set("WORK_MEM", "65536") == "64MB");
    CHECK(set("temp_buffers", "1GB") == "1GB");
    CHECK(set("work_mem", "1s") == "22023");
    CHECK(set("random_page_cost", "1.10") == "1.1");
    CHECK(set("extra_float_digits", "4") == "22023");
    CHECK(set("enable_seqscan", "False") == "off");
    CHECK(set("synchronous_commit", "true") == "on");
    CHECK(set("intervalstyle", "ISO_8601") == "iso_8601");
    CHECK(set("datestyle", "german") == "German, DMY");
    CHECK(set("datestyle", "iso") == "ISO, DMY");
    CHECK(set("search_path", "tenant, \"Public\", public") == "tenant, \"Public\", public");
    CHECK(set("shared_buffers", "1GB") == "55P02");
    CHECK(set("standard_conforming_strings", "off") == "55P02");
    CHECK(set("app.user", "ann") == "ann");
    CHECK(set("app.user", std::string(10'000, 'x')) == "22023");
    for (const contract::Setting& row : Settings().rows()) {
        CAPTURE(row.name);
        if (row.context == "user") CHECK(set(row.name, row.value) == Settings().find(row.name));
    }
}

TEST_CASE("a transaction's changes of settings end with it, or are undone") {
    Settings settings;
    REQUIRE(settings.start({{"application_name", "first"}}));
    REQUIRE(settings.set("application_name", "kept"));
    REQUIRE(settings.set("application_name", "local", true));
    CHECK(settings.find("application_name") == "local");
    settings.end_transaction(true);
    CHECK(settings.find("application_name") == "kept");
    settings.reset_all();
    REQUIRE(settings.set("app.user", "ann"));
    CHECK(settings.find("application_name") == "first");
    settings.end_transaction(false);
    CHECK(settings.find("application_name") == "kept");
    CHECK(settings.find("app.user") == "");
    CHECK(!settings.find("app.other"));
}

}  // namespace
}  // namespace dlog::wire
