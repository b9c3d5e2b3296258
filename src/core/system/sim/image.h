/// A simulated disk, and its contents after a power loss.
///
/// Fault model:
/// - A sector is 512 bytes and is written atomically. Synced bytes never change, except for bits
///   that a test flips.
/// - Content. All writes and truncations since the last sync are tracked. At a power loss, each
///   file gets one of four outcomes at random: all are lost; all are kept; all are kept up to one
///   write, which is cut at a sector boundary; or each write is independently kept, lost or torn. A
///   torn write keeps any subset of its sectors, and later writes can survive earlier ones.
/// - Size. Size changes, including truncations, have their own ordered journal. Any prefix of it
///   survives, independently of the data. A file may therefore end in zeros, or end before data
///   that did reach the disk.
/// - Names. A create, remove or rename is volatile until its directory is synced (either directory,
///   for a rename between two). At a power loss each is kept or lost independently, but is always
///   lost if an earlier change of the same name is. A rename is atomic: the new name refers to the
///   old or the new file, and the old name is gone exactly if the rename survived. Syncing a file
///   does not persist its name.
/// - A failed sync leaves its writes visible until the power loss. Any subset of their sectors is
///   on disk, and the rest never will be, because Linux marks the pages clean. Open handles reject
///   writes and syncs until the file is reopened. Other files in the same sync may be unaffected.
/// - A failed write leaves any prefix.
/// - Space is counted in 4 KiB pages. A write that does not fit leaves a prefix.
/// - A bad page can be neither read nor partially written.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/random.h"
#include "port/disk.h"

namespace dlog::sim {

inline constexpr std::uint64_t kPageBytes = 4096;
inline constexpr std::uint64_t kSectorBytes = 512;

/// A sparse byte array in which unwritten bytes read as zero. Pages are copy-on-write.
class Pages {
  public:
    void write(std::uint64_t position, ByteView bytes);
    /// Like `write`, but shares the pages of `other` that have identical contents.
    void write_shared(std::uint64_t position, ByteView bytes, const Pages& other);
    void read(std::uint64_t position, MutableBytes into) const;
    /// Discards all bytes from `size` on.
    void cut(std::uint64_t size);
    [[nodiscard]] std::uint64_t count() const { return pages_.size(); }
    /// Returns how many pages a write to [position, position + length) would allocate.
    [[nodiscard]] std::uint64_t missing(std::uint64_t position, std::uint64_t length) const;

  private:
    struct Page {
        std::uint8_t bytes[kPageBytes] = {};
    };
    [[nodiscard]] static Page& own(std::shared_ptr<Page>& page);

    std::map<std::uint64_t, std::shared_ptr<Page>> pages_;
};

struct Inode;
using InodePtr = std::shared_ptr<Inode>;

/// A file or a directory.
struct Inode {
    /// A write or truncation that has not been synced.
    struct Change {
        std::uint64_t sequence = 0;
        bool is_truncation = false;
        std::uint64_t position = 0;
        std::vector<std::uint8_t> bytes;
        std::uint64_t size_after = 0;
    };

    std::uint64_t id = 0;
    bool is_directory = false;

    Pages visible;
    std::uint64_t size = 0;
    Pages durable;
    std::uint64_t durable_size = 0;
    std::vector<Change> unsynced;
    std::uint64_t failed_syncs = 0;
    std::set<std::uint64_t> bad_pages;  // page numbers

    std::map<std::string, InodePtr> entries;
    std::map<std::string, InodePtr> durable_entries;

    std::uint32_t names = 0;    // the current link count
    std::uint32_t handles = 0;  // open handles
    const void* locked_by = nullptr;
};

/// One host's file system. It is synchronous, and `SimDisk` adds latency and errors.
class Image {
  public:
    explicit Image(std::uint64_t capacity_bytes);

    template <class T>
    using Result = port::DiskResult<T>;

    [[nodiscard]] Result<InodePtr> find(std::string_view path) const;
    Result<InodePtr> open(std::string_view path, port::OpenMode mode);
    /// Writes as much as fits. Fails with kNoSpace if the write is incomplete.
    Result<void> write(Inode& file, std::uint64_t position, ByteView bytes);
    static std::size_t read(const Inode& file, std::uint64_t position, MutableBytes into);
    void truncate(Inode& file, std::uint64_t size);
    Result<void> remove(std::string_view path);
    Result<void> remove_all(std::string_view path);
    Result<void> rename(std::string_view from, std::string_view to);
    Result<void> make_directories(std::string_view path);

    /// The sequence number of the next change. A sync covers the changes made before it began.
    [[nodiscard]] std::uint64_t sequence() const { return next_sequence_; }
    static void sync_file(Inode& file, std::uint64_t until);
    static void fail_sync_of_file(Inode& file, std::uint64_t until, Random& random);
    void sync_directory(const InodePtr& directory, std::uint64_t until);

    void opened(Inode& file) { ++file.handles; }
    void closed(Inode& file);

    /// Simulates a power loss: unsynced changes are kept, torn or lost. Invalidates all handles.
    void lose_power(Random& random);
    /// Simulates a process crash: handles are closed, and all visible data stays.
    void forget_handles();

    /// Flips one bit of the file, both on disk and in the page cache.
    static void flip_bit(Inode& file, std::uint64_t position, unsigned bit);

    /// Makes the page at `position` unreadable until it is completely overwritten.
    static void corrupt_page(Inode& file, std::uint64_t position);
    [[nodiscard]] static bool is_readable(const Inode& file, std::uint64_t position,
                                          std::uint64_t length);
    /// Makes all bad pages readable again, with their previous contents.
    void heal_pages();
    /// Repairs the bad pages that a write fully covers. Returns false if it partly covers one.
    [[nodiscard]] static bool renew_pages(Inode& file, std::uint64_t position,
                                          std::uint64_t length);

    [[nodiscard]] std::uint64_t used_bytes() const { return used_pages_ * kPageBytes; }
    [[nodiscard]] std::uint64_t capacity_bytes() const { return capacity_bytes_; }
    void set_capacity_bytes(std::uint64_t bytes) { capacity_bytes_ = bytes; }
    [[nodiscard]] const InodePtr& root() const { return root_; }
    /// Returns the sorted paths of all files in a directory tree.
    [[nodiscard]] std::vector<std::string> files_under(std::string_view path) const;

  private:
    /// A directory entry change that has not been synced.
    struct NameChange {
        std::uint64_t sequence = 0;
        InodePtr directory;
        std::string name;
        InodePtr made;  // null: the name was removed
        // For a rename, the source entry to remove.
        InodePtr from_directory;
        std::string from_name;
    };
    struct Place {
        InodePtr directory;
        std::string name;
    };
    [[nodiscard]] Result<Place> locate(std::string_view path) const;
    InodePtr make_inode(bool is_directory);
    void link(const Place& place, InodePtr inode);
    void unlink(const Place& place);
    void release_if_gone(Inode& inode);
    void remove_tree(const Place& place);
    static void persist(const NameChange& change);
    static void settle_file(Inode& file, Random& random);
    void settle_names(Random& random);
    void reload(Inode& inode, Random* random);

    InodePtr root_;
    std::vector<NameChange> name_changes_;
    std::uint64_t capacity_bytes_;
    std::uint64_t used_pages_ = 0;
    std::uint64_t next_sequence_ = 1;
    std::uint64_t next_inode_ = 1;
};

}  // namespace dlog::sim
