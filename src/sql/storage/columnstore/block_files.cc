#include "columnstore/block_files.h"

#include <fcntl.h>

#include <algorithm>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/sqlstate.h"
#include "columnstore/column_layout.h"
#include "contract/block_store.h"
#include "files/datafile/file.h"

namespace dlog::duck {
namespace {

/// As long as the longest pause between two checks of a topic's column files.
constexpr std::int64_t kBlockSweepPauseMs = 4'000;
constexpr std::size_t kDecryptedBytesMax = 32 << 20;

std::string block_series_id(const std::string& topic_id) {
    return columnar::FileName{.topic_id = topic_id, .offsets = {}, .series = kSampleBlockSeries}
        .series_id();
}

class MappedBlock final : public contract::Block {
  public:
    /// `bytes` stays empty if the file cannot be mapped.
    explicit MappedBlock(const ColumnFile& file) {
        first = file.name().offsets.first;
        mark = {.end = file.name().offsets.end, .epoch = file.name().epoch};
        const auto size = static_cast<std::size_t>(file.bytes());
        mapping_ = datafile::File(file.path(), O_RDONLY).map(size);
        if (mapping_ != nullptr) bytes = {mapping_.get(), size};
    }

  private:
    std::shared_ptr<std::uint8_t> mapping_;
};

class BlockFiles final : public contract::ColumnMaintainer, public contract::BlockStore {
  public:
    BlockFiles(std::unique_ptr<contract::ColumnMaintainer> others,
               std::shared_ptr<ColumnStore> store)
        : others_(std::move(others)), store_(std::move(store)) {}

    contract::Result<bool> keep(const Turn& turn) override {
        if (turn.now_ms >= sweep_due_ms_) {
            sweep_due_ms_ = turn.now_ms + kBlockSweepPauseMs;
            const contract::Result<void> swept = sweep(turn);
            unmap_removed();
            DLOG_TRY(swept);
        }
        return others_->keep(turn);
    }
    contract::ColumnUsage usage() override { return others_->usage(); }

    contract::Result<std::vector<contract::BlockPtr>> find(contract::Log& log,
                                                           const contract::TopicPtr& topic,
                                                           std::int32_t partition,
                                                           const contract::OffsetRange& cut,
                                                           std::int64_t from) override {
        std::vector<contract::BlockPtr> blocks;
        const std::uint32_t columns = hash_of_columns(*topic);
        for (const ColumnFilePtr& file : store_->files(block_series_id(topic->id), partition)) {
            const columnar::FileName& name = file->name();
            if (name.columns != columns || name.offsets.first < cut.first ||
                name.offsets.end > cut.end) {
                store_->remove(file);
                continue;
            }
            if (name.offsets.end <= from) continue;
            DLOG_TRY_ASSIGN(const bool is_valid,
                            store_->check_records(file, log, topic, cut.epoch));
            if (!is_valid || !store_->check_bytes(file)) continue;
            file->touch();
            if (contract::BlockPtr block = map(file)) blocks.push_back(std::move(block));
        }
        return blocks;
    }

    std::unique_ptr<contract::NewBlock> create(const contract::Topic& topic, std::int32_t partition,
                                               std::int64_t first,
                                               contract::ReadMark mark) override {
        // A file is validated by its leader epoch.
        if (!may_have_files(topic) || mark.epoch == contract::kNoEpoch) return nullptr;
        return std::make_unique<NewFile>(*this,
                                         columnar::FileName{.topic_id = topic.id,
                                                            .partition = partition,
                                                            .offsets = {first, mark.end},
                                                            .epoch = mark.epoch,
                                                            .columns = hash_of_columns(topic),
                                                            .generation = topic.cleanup_generation,
                                                            .series = kSampleBlockSeries});
    }

    void discard(const contract::BlockPtr& block) override {
        ColumnFilePtr file;
        {
            const std::lock_guard lock(mutex_);
            for (const auto& [stored, mapped] : mapped_)
                if (mapped == block) file = stored.lock();
        }
        if (file != nullptr) store_->remove_corrupt(file);
    }

  private:
    class NewFile final : public contract::NewBlock {
      public:
        NewFile(BlockFiles& files, columnar::FileName name)
            : files_(files), file_(*files.store_, std::move(name)) {}

        contract::Result<void> append(ByteView bytes) override {
            return file_.append(as_text(bytes));
        }
        contract::Result<contract::BlockPtr> finish() override {
            DLOG_TRY_ASSIGN(const ColumnFilePtr file, file_.finish());
            files_.unmap_removed();
            if (contract::BlockPtr block = files_.map(file)) return block;
            return contract::fail(sqlstate::kIoError, "cannot map a sample block");
        }

      private:
        BlockFiles& files_;
        NewColumnFile file_;
    };

    /// Returns null if the file cannot be mapped. A mapping is kept for later queries.
    contract::BlockPtr map(const ColumnFilePtr& file) {
        const std::lock_guard lock(mutex_);
        contract::BlockPtr& block = mapped_[file];
        if (block == nullptr || block->bytes.empty()) block = std::make_shared<MappedBlock>(*file);
        return block->bytes.empty() ? nullptr : block;
    }

    /// A mapping would keep the disk space of a file that the store has removed.
    void unmap_removed() {
        const std::lock_guard lock(mutex_);
        std::erase_if(mapped_, [](const auto& entry) { return entry.first.expired(); });
        if (!datafile::is_encrypted()) return;
        // The kernel cannot evict a decrypted block.
        std::size_t idle_bytes = 0;
        std::erase_if(mapped_, [&](const auto& entry) {
            return entry.second.use_count() == 1 &&
                   (idle_bytes += entry.second->bytes.size()) > kDecryptedBytesMax;
        });
    }

    /// Removes the blocks with deleted records, also if no query follows.
    contract::Result<void> sweep(const Turn& turn) {
        std::set<std::string> ids;
        for (std::string& id : store_->index_series_ids())
            if (is_sample_block_series(id)) ids.insert(std::move(id));
        if (ids.empty()) return {};
        if (turn.topics_version < 0 || turn.topics_version != topics_version_ ||
            !std::ranges::equal(ids, topics_, {}, {}, &Topics::value_type::first)) {
            DLOG_TRY_ASSIGN(const std::vector<contract::TopicPtr> listed, turn.log.topics());
            topics_version_ = turn.topics_version;
            topics_.clear();
            for (const contract::TopicPtr& topic : listed) {
                if (topic->is_readable && may_have_files(*topic) &&
                    ids.erase(block_series_id(topic->id)) > 0)
                    topics_.emplace(block_series_id(topic->id), topic);
            }
            for (const std::string& id : ids) store_->remove_topic(id);
        }
        for (const auto& [id, topic] : topics_) DLOG_TRY(sweep_topic(turn.log, id, topic));
        return {};
    }

    contract::Result<void> sweep_topic(contract::Log& log, const std::string& id,
                                       const contract::TopicPtr& topic) {
        DLOG_TRY_ASSIGN(const contract::TopicCuts cuts, log.ranges({&topic, 1}));
        for (std::size_t number = 0; number < cuts.front().size(); ++number) {
            // A query may have added a block after the cut's end, so only `find` checks the end.
            for (const ColumnFilePtr& file : store_->files(id, static_cast<std::int32_t>(number))) {
                if (file->name().offsets.first < cuts.front()[number].first ||
                    file->name().generation < topic->cleanup_generation)
                    store_->remove(file);
            }
        }
        return {};
    }

    using Topics = std::map<std::string, contract::TopicPtr>;

    const std::unique_ptr<contract::ColumnMaintainer> others_;
    const std::shared_ptr<ColumnStore> store_;
    std::mutex mutex_;
    std::map<std::weak_ptr<ColumnFile>, contract::BlockPtr, std::owner_less<>> mapped_;
    // Only `keep` uses the following members.
    Topics topics_;  ///< by series id
    std::int64_t topics_version_ = -1;
    std::int64_t sweep_due_ms_ = 0;
};

}  // namespace

bool is_sample_block_series(std::string_view series_id) {
    return series_id.ends_with(block_series_id(""));
}

std::unique_ptr<contract::ColumnMaintainer> with_block_files(
    std::unique_ptr<contract::ColumnMaintainer> others, std::shared_ptr<ColumnStore> store) {
    return std::make_unique<BlockFiles>(std::move(others), std::move(store));
}

}  // namespace dlog::duck
