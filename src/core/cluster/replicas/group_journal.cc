#include "replicas/group_journal.h"

#include <algorithm>
#include <array>
#include <utility>
#include <variant>

#include "base/assert.h"
#include "base/buffer.h"
#include "base/log.h"
#include "base/result.h"
#include "partition/flusher.h"
#include "port/spawn.h"
#include "port/stored_twice.h"

namespace dlog::replicas {

namespace raft = consensus::raft;
using port::DiskResult;
using port::FilePtr;
using port::Task;

GroupJournal::GroupJournal(const port::Ports& ports, partition::Flusher& flusher, JournalPart part,
                           GroupJournalOptions options)
    : ports_(ports),
      flusher_(flusher),
      options_(options),
      path_(std::move(part.path)),
      groups_(std::move(part.groups)),
      size_bytes_(part.size_bytes),
      rewrite_at_(rewrite_limit(part.size_bytes)) {}

std::uint64_t GroupJournal::rewrite_limit(std::uint64_t begun_bytes) const {
    return std::max(options_.rewrite_bytes, 4 * begun_bytes);
}

const raft::GroupState* GroupJournal::find(const raft::GroupId& group) const {
    const auto at = groups_.find(group);
    return at == groups_.end() ? nullptr : &at->second;
}

// The entry is applied in memory now, even if its write fails. A rollback would also be safe, since
// no caller acts on an unconfirmed entry, but later entries may depend on it and would have to be
// rolled back too. Keeping it ensures that the disk always holds a prefix of the entries.
Task<DiskResult<void>> GroupJournal::note(raft::Note note) {
    DLOG_ASSERT(!gate_.is_closed());
    const raft::GroupId group = std::visit([](const auto& one) { return one.group; }, note);
    // An inconsistent journal entry would make the next startup reject the file.
    const bool follows = raft::fold(groups_, note);
    DLOG_ASSERT(follows, note.index(), group.topic.high, group.topic.low, group.partition);
    if (is_backing_off_) {
        ++metrics_.failed_notes;
        return fail(last_error_);
    }
    if (gathering_ == nullptr) gathering_ = std::make_shared<Batch>();
    gathering_->notes.push_back(std::move(note));
    if (gate_.held() == 0) ports_.spawn.spawn(run(*this));
    return wait(gathering_);
}

Task<DiskResult<void>> GroupJournal::wait(BatchPtr batch) {
    while (!batch->is_done) co_await batch->done.wait();
    co_return batch->result;
}

Task<DiskResult<void>> GroupJournal::fail(port::DiskError error) {
    co_return unexpected(error);
}

Task<void> GroupJournal::run(GroupJournal& self) {
    const port::Gate::Hold hold = self.gate_.enter();
    // Other coroutines that are ready on this core join the first batch too.
    co_await port::yield(self.ports_.spawn);
    while (true) {
        const BatchPtr batch = std::exchange(self.gathering_, nullptr);
        const bool is_wanted = batch != nullptr || (self.is_broken_ && !self.gate_.is_closed());
        if (!is_wanted) break;
        const bool was_broken = self.is_broken_;
        auto notes = batch == nullptr ? std::vector<raft::Note>() : std::move(batch->notes);
        const std::size_t count = notes.size();
        const DiskResult<void> done = co_await self.put(std::move(notes));
        if (!done) self.fell(done.error());
        (done ? self.metrics_.notes : self.metrics_.failed_notes) += count;
        if (self.is_broken_ && was_broken) self.is_backing_off_ = true;
        if (batch != nullptr) {
            batch->result = done;
            batch->is_done = true;
            batch->done.notify_all();
        }
        if (self.is_backing_off_) co_await self.back_off();
    }
}

Task<void> GroupJournal::back_off() {
    const Duration pause = backoff_.next({options_.backoff, options_.backoff_max});
    (void)co_await stopping_.pause_for(ports_.clock, pause);
    is_backing_off_ = false;
}

void GroupJournal::fell(port::DiskError error) {
    last_error_ = error;
    ++metrics_.failures;
    ports_.log.error("cannot write Raft votes to disk: elections on this node are blocked",
                     {{"file", path_}, {"error", port::disk_error_name(error)}});
}

Task<DiskResult<void>> GroupJournal::put(std::vector<raft::Note> notes) {
    if (is_broken_) co_return co_await rewrite();
    if (size_bytes_ > rewrite_at_) {
        const auto rewritten = co_await rewrite();
        if (rewritten || is_broken_) co_return rewritten;
        // The disk may be too full for two files. The old one is intact, so keep appending to it.
        ++metrics_.failures;
        rewrite_at_ = 2 * size_bytes_;
        for (const std::string& path : port::copies_of(path_)) {
            (void)co_await ports_.disk.remove(path + ".tmp");
        }
    }
    const auto appended = co_await append(std::move(notes));
    // An unknown part of the failed write may be in the file.
    if (!appended) is_broken_ = true;
    co_return appended;
}

Task<DiskResult<void>> GroupJournal::append(std::vector<raft::Note> notes) {
    DLOG_ASSERT(!is_broken_ && !notes.empty());
    while (files_.size() < 2) {
        DLOG_CO_TRY_ASSIGN(FilePtr file,
                           co_await ports_.disk.open(port::copies_of(path_)[files_.size()],
                                                     port::OpenMode::kReadWrite));
        files_.push_back(std::move(file));
    }
    std::vector<Buffer> parts;
    std::uint64_t bytes = 0;
    for (const raft::Note& note : notes) {
        parts.push_back(raft::encode_note(note, size_bytes_));
        bytes += parts.back().size();
    }
    for (const FilePtr& file : files_) {
        DLOG_CO_TRY(co_await ports_.disk.write(file, size_bytes_, parts));
    }
    DLOG_CO_TRY(co_await flusher_.sync(files_, {}));
    size_bytes_ += bytes;
    metrics_.bytes += bytes;
    ++metrics_.appends;
    co_return {};
}

Task<DiskResult<void>> GroupJournal::rewrite() {
    const std::array<std::string, 2> paths = port::copies_of(path_);
    const Buffer contents = raft::begin_journal(groups_, ++rewrites_);
    const std::uint64_t bytes = contents.size();
    std::vector<FilePtr> files;
    for (const std::string& path : paths) {
        DLOG_CO_TRY_ASSIGN(FilePtr file,
                           co_await port::write_file(ports_.disk, path + ".tmp", contents));
        files.push_back(std::move(file));
    }
    DLOG_CO_TRY(co_await flusher_.sync(files, {}));
    DiskResult<void> named;
    for (const std::string& path : paths) {
        if (named) named = co_await ports_.disk.rename(path + ".tmp", path);
    }
    if (named) {
        std::vector<std::string> directories(1, port::parent_path(path_));
        named = co_await flusher_.sync({}, std::move(directories));
    }
    const bool was_broken = std::exchange(is_broken_, !named);
    // If this failed, each path may refer to the old or the new file after a crash.
    if (!named) co_return named;
    files_ = std::move(files);
    size_bytes_ = bytes;
    rewrite_at_ = rewrite_limit(bytes);
    backoff_.reset();
    metrics_.bytes += bytes;
    ++metrics_.rewrites;
    if (was_broken) {
        ports_.log.info("Raft votes can be written to disk again", {{"file", path_}});
    }
    co_return {};
}

Task<void> GroupJournal::stop() {
    gate_.close();
    stopping_.raise();
    while (gate_.held() > 0) co_await gate_.left().wait();
}

}  // namespace dlog::replicas
