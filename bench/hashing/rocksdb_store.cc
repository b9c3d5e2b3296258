// RocksDB, with the command line of store.h. It is tuned for look-ups: fully compacted, read-only,
// not compressed, with a Bloom filter, a hash index in each block and a cache that holds them all.

#include <rocksdb/cache.h>
#include <rocksdb/db.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/table.h>

#include <memory>
#include <string_view>
#include <vector>

#include "store.h"

namespace {

void check(const rocksdb::Status& status) {
    if (!status.ok()) bench::fail(status.ToString());
}

rocksdb::Options tuned() {
    rocksdb::BlockBasedTableOptions table;
    table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
    table.data_block_index_type = rocksdb::BlockBasedTableOptions::kDataBlockBinaryAndHash;
    table.block_cache = rocksdb::NewLRUCache(std::size_t{1} << 38);  // It takes what it needs.
    rocksdb::Options options;
    options.create_if_missing = true;
    options.compression = rocksdb::kNoCompression;
    options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
    return options;
}

class Store {
  public:
    static void load(const char* path, const std::vector<std::string_view>& keys) {
        rocksdb::DB* opened = nullptr;
        check(rocksdb::DB::Open(tuned(), path, &opened));
        const std::unique_ptr<rocksdb::DB> database(opened);
        rocksdb::WriteOptions unlogged;
        unlogged.disableWAL = true;
        for (const std::string_view key : keys) {
            check(database->Put(unlogged, key, bench::value_of(key)));
        }
        check(database->CompactRange({}, nullptr, nullptr));
    }

    explicit Store(const char* path) {
        rocksdb::DB* opened = nullptr;
        check(rocksdb::DB::OpenForReadOnly(tuned(), path, &opened));
        database_.reset(opened);
    }

    std::string_view get(std::string_view key) {
        value_.Reset();
        check(database_->Get(options_, database_->DefaultColumnFamily(), key, &value_));
        return value_.ToStringView();
    }

  private:
    std::unique_ptr<rocksdb::DB> database_;
    rocksdb::ReadOptions options_;
    rocksdb::PinnableSlice value_;
};

}  // namespace

int main(int argc, char** argv) {
    return bench::run_store<Store>(argc, argv);
}
