#include "statements/parser/transactions.h"

#include <doctest/doctest.h>

#include <string>

namespace dlog::parser {
namespace {

std::string described(const std::string& text) {
    const auto parsed = parse_transaction_command(text);
    if (!parsed) return parsed.error().sqlstate;
    if (!*parsed) return "other";
    const contract::TransactionCommand& command = **parsed;
    std::string result = std::string(command.tag) + command.modes.text() + command.savepoint;
    for (const auto& [schema, name] : command.tables) result += ' ' + schema + '.' + name;
    return command.excludes_writers() || command.is_chained ? result + '!' : result;
}

TEST_CASE("transaction statements have their modes, and tables their whole names") {
    CHECK(described("begin read write, deferrable;") == "BEGIN READ WRITE DEFERRABLE");
    CHECK(described("SET SESSION CHARACTERISTICS AS TRANSACTION READ ONLY") == "SET READ ONLY");
    CHECK(described("END AND CHAIN") == "COMMIT!");
    CHECK(described("ROLLBACK TO \" A\"") == "ROLLBACK A");
    const std::string name(100, 'n');
    CHECK(described("LOCK é, ONLY s." + name + " IN SHARE MODE") ==
          "LOCK TABLE .é s." + name + '!');
    CHECK(described("LOCK t IN SHARE UPDATE EXCLUSIVE MODE") == "LOCK TABLE .t");
}

TEST_CASE("malformed and unsupported transaction statements are rejected") {
    std::string deep = "BEGIN; SELECT 1";
    for (int i = 0; i < 100'000; ++i) deep += "+1";
    CHECK(described(deep) == "42601");
    CHECK(described("BEGIN READ") == "42601");
    CHECK(described("SAVEPOINT \"\xff\"") == "42601");
    CHECK(described("COMMIT PREPARED 'x'") == "0A000");
    CHECK(described("SET TRANSACTION SNAPSHOT 'x'") == "0A000");
    CHECK(described("SET transaction.x = 1") == "other");
}

}  // namespace
}  // namespace dlog::parser
