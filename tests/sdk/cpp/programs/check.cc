// check BOOTSTRAP TOPIC [START END [PARTITION]]: compares a verified log with what was signed.
// check BOOTSTRAP TOPIC OFFSET RECEIPT: asks whether the log still has the record of a receipt.

#include <dlog/proof.h>

#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <string>

namespace {

int fail(const dlog::Error& error) {
    std::fprintf(stderr, "check: %s\n", error.text.c_str());
    return 1;
}

int check_record(dlog::Client& client, const dlog::Receipt& receipt) {
    const auto proven = client.verify_record(receipt);
    if (!proven) return fail(proven.error());
    std::printf("%s\n", proven->value.c_str());
    return 0;
}

int check_log(dlog::Client& client, const char* topic, long long start, long long end,
              int partition = -1) {
    const auto checked = client.verify_log(topic, start, end, {.partition = partition});
    if (!checked) return fail(checked.error());
    std::printf("%lld of %lld, %lld missing\n", static_cast<long long>(checked->records),
                static_cast<long long>(checked->size), static_cast<long long>(checked->missing));
    return 0;
}

}  // namespace

int main(int argc, char** argv) {
    if (argc != 3 && argc != 5 && argc != 6) return 2;
    auto client = dlog::Client::connect(argv[1]);
    if (!client) return fail(client.error());
    if (argc == 3) return check_log(*client, argv[2], 0, -1);
    const long long number = std::atoll(argv[3]);
    std::ifstream file(argv[4]);
    const int partition = argc == 6 ? std::atoi(argv[5]) : -1;
    if (!file) return check_log(*client, argv[2], number, std::atoll(argv[4]), partition);
    return check_record(
        *client,
        {.text = {std::istreambuf_iterator<char>(file), {}}, .topic = argv[2], .offset = number});
}
