// The C++ side of tests/sdk/languages/languages_test.py, which describes the commands.
// peer BOOTSTRAP CA_FILE USER PASSWORD

#include <dlog/facts.h>
#include <dlog/proof.h>
#include <dlog/table.h>

#include <cstdlib>
#include <fstream>
#include <iostream>
#include <iterator>
#include <sstream>

namespace {

constexpr auto kPatience = dlog::TimeSpan::seconds(240);

template <class T>
T must(dlog::Result<T> result) {
    if (!result) {
        std::cerr << "peer: " << result.error().text.c_str() << std::endl;
        std::_Exit(1);
    }
    return *std::move(result);
}

std::string row_key(const std::string& language) {
    return "[\"" + language + "\",1]";
}

void write(dlog::Client& client, dlog::Table& table, int number) {
    const std::string key = R"(["cpp", "01"])";  // The SDK finds its canonical spelling.
    must(table.put_if(key, "{\"n\":" + std::to_string(number) + "}", must(table.get(key)).version));
    must(client.transact(
        {dlog::fact::set(dlog::entity("languages"), dlog::attr("cpp"), number * 1e21)}));
    std::ofstream("cpp.receipt") << must(client.notarize(dlog::blake3("cpp"))).text;
}

void read(dlog::Client& client, dlog::Table& table, const std::string& language) {
    const std::string row = must(table.get(row_key(language))).value;
    const int number = std::stoi(row.substr(row.find("\"n\":") + 4));
    std::ifstream file(language + ".receipt");
    const std::string receipt(std::istreambuf_iterator<char>(file), {});
    const dlog::ProvenRecord proven =
        must(dlog::verify(receipt, must(client.verify_log("notary")).key_of_log));
    const auto hash = dlog::blake3(language);
    if (proven.value != dlog::Bytes(hash).text()) return;
    for (const dlog::KnownFact& fact : must(client.facts().entity(dlog::entity("languages"))))
        if (fact.attribute.plain() == language && std::stod(fact.value.plain()) == number * 1e21)
            std::cout << number;
    const auto records = must(client.consume_from_timestamp("events", dlog::TimePoint(0), 10'000));
    for (const dlog::Record& record : records)
        if (record.key.text() == language) std::cout << ' ' << record.value.text();
}

}  // namespace

int main(int /*argc*/, char** argv) {
    dlog::ClientOptions options{.request_timeout = kPatience, .security = {}};
    options.security.ssl_ca_location = argv[2];
    options.security.sasl_username = argv[3];
    options.security.sasl_password = argv[4];
    auto client = must(dlog::Client::connect(argv[1], options));
    auto table = must(client.table("shared"));
    auto producer = must(client.producer());
    auto watch = must(table.watch(row_key("python")));
    for (std::string line; std::getline(std::cin, line); std::cout << std::endl) {
        std::istringstream words(line);
        std::string command, first, second;
        words >> command >> first >> second;
        if (command == "send") {
            for (int number = std::stoi(first); number < std::stoi(second); ++number)
                must(producer.send(
                    {.topic = "events", .key = "cpp", .value = std::to_string(number)}));
        } else if (command == "flush") {
            must(producer.flush(kPatience));
        } else if (command == "write") {
            write(client, table, std::stoi(first));
        } else if (command == "watch") {
            std::cout << must(watch.next(kPatience)).value().version;
        } else {
            read(client, table, first);
        }
    }
}
