// LMDB, with the command line of store.h. All look-ups share one transaction, which is its fastest
// way to read.

#include <lmdb.h>

#include <string>
#include <string_view>
#include <vector>

#include "store.h"

namespace {

void check(int code) {
    if (code != MDB_SUCCESS) bench::fail(mdb_strerror(code));
}

MDB_val bytes_of(std::string_view text) {
    return {.mv_size = text.size(), .mv_data = const_cast<char*>(text.data())};
}

class Store {
  public:
    static void load(const char* path, const std::vector<std::string_view>& keys) {
        Store store(path, 0);
        for (const std::string_view key : keys) {
            const std::string value = bench::value_of(key);
            MDB_val key_bytes = bytes_of(key), value_bytes = bytes_of(value);
            check(mdb_put(store.transaction_, store.table_, &key_bytes, &value_bytes, MDB_APPEND));
        }
        check(mdb_txn_commit(store.transaction_));
    }

    /// The end of the process closes it.
    explicit Store(const char* path, unsigned flags = MDB_RDONLY) {
        MDB_env* environment = nullptr;
        check(mdb_env_create(&environment));
        check(mdb_env_set_mapsize(environment, std::size_t{1} << 38));
        check(mdb_env_open(environment, path, flags | MDB_NOSUBDIR, 0600));
        check(mdb_txn_begin(environment, nullptr, flags, &transaction_));
        check(mdb_dbi_open(transaction_, nullptr, 0, &table_));
    }

    std::string_view get(std::string_view key) {
        MDB_val key_bytes = bytes_of(key), value{};
        check(mdb_get(transaction_, table_, &key_bytes, &value));
        return {static_cast<const char*>(value.mv_data), value.mv_size};
    }

  private:
    MDB_txn* transaction_ = nullptr;
    MDB_dbi table_ = 0;
};

}  // namespace

int main(int argc, char** argv) {
    return bench::run_store<Store>(argc, argv);
}
