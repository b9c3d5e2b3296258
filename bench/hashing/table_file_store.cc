// A table file, with the command line of store.h. `load` takes a node's address and writes to its
// topic "users", from which `dlog table build` makes the file.

#include <dlog/client.h>
#include <dlog/table_file.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "store.h"

namespace {

template <class T>
T checked(dlog::Result<T> result) {
    if (!result) bench::fail(result.error().text.c_str());
    return *std::move(result);
}

class Store {
  public:
    static void load(const char* bootstrap, const std::vector<std::string_view>& keys) {
        dlog::Client client = checked(dlog::Client::connect(bootstrap));
        dlog::Producer producer = checked(client.producer());
        for (const std::string_view key : keys) {
            const std::string value = bench::value_of(key);
            checked(producer.send({.topic = "users", .key = key, .value = value}));
        }
        checked(producer.flush(dlog::TimeSpan::seconds(120)));
    }

    explicit Store(const char* path) : file_(checked(dlog::TableFile::open(path))) {}

    std::string_view get(std::string_view key) {
        const auto value = file_.get(key);
        if (!value) bench::fail(value.error().text.c_str());
        if (!*value) bench::fail("a key is missing");
        return **value;
    }

  private:
    dlog::TableFile file_;
};

}  // namespace

int main(int argc, char** argv) {
    return bench::run_store<Store>(argc, argv);
}
