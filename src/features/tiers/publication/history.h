/// The committed state of an Iceberg table in the object store, and the objects of each commit.
/// All names are relative to the table's location.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "iceberg/table.h"
#include "merkle/blake3.h"
#include "tiers/publication/planner.h"

namespace dlog::publication {

/// The store is untrusted, so an object is used only if it has the hash in its reference.
struct Reference {
    std::string name = {};
    merkle::Hash hash = {};
};

/// The contents of `tiers::TablePointer`.
struct Pointer {
    Reference state = {};
    Reference metadata = {};  ///< Iceberg's table metadata.
};

struct Entry {
    FilePtr file;
    std::int64_t snapshot_id = 0;  ///< The snapshot that added it, or 0 during a rebuild.
};
using Entries = std::vector<Entry>;

/// An immutable group of files. It has two objects: one from which a publisher loads the entries,
/// and the Iceberg manifest. Commits share the pages that they do not change.
struct Page {
    Reference reference = {};
    iceberg::Manifest manifest = {};  ///< Has no location if no visible file has rows.
    std::shared_ptr<const Entries> entries = {};
};

struct Snapshot {
    iceberg::Snapshot metadata = {};
    /// The objects that no later snapshot refers to. They are deleted when this one expires.
    std::vector<std::string> objects = {};
};

struct State {
    Pointer pointer = {};
    std::string location = {};  ///< The URL that the current snapshot's files are beneath.
    Layers layers = {};
    std::vector<std::vector<Page>> pages = {};  ///< By layer.
    std::vector<Snapshot> snapshots = {};       ///< Oldest first.
    std::vector<iceberg::Schema> schemas = {};  ///< Those of the snapshots.

    /// The names of all objects that must not be deleted.
    [[nodiscard]] std::set<std::string> objects() const;
};

struct CommitContext {
    std::int64_t version = 0;  ///< The version that the pointer gets.
    std::uint64_t random = 0;
    std::int64_t now_ms = 0;
    std::int64_t retention_ms = 0;  ///< How long a snapshot stays after the next one.
    std::string topic = {};
    std::string topic_id = {};
    std::string location = {};  ///< The table's URL, without a final slash.
    LogRanges log = {};
    bool is_merge = false;  ///< The new files have the same rows as those that they replace.
};

struct Commit {
    struct Object {
        std::string name;
        std::string contents;
    };
    State state = {};
    std::vector<Object> objects = {};       ///< They are written before the pointer.
    std::vector<std::string> garbage = {};  ///< They are deleted after the pointer is committed.
};

/// Returns the commit that gives the table these layers and expires old snapshots, or nullopt if
/// nothing would change. It takes time in proportion to the number of files.
[[nodiscard]] std::optional<Commit> prepare_commit(const State& before, Layers layers,
                                                   const CommitContext& context);

/// Names a data file for the commit with this version.
[[nodiscard]] std::string data_file_name(std::int64_t version, std::uint64_t random);
/// Whether the object was written for a commit up to `version`. If the state of that version does
/// not have it, no later state can.
[[nodiscard]] bool is_written_by(std::string_view name, std::int64_t version);

[[nodiscard]] std::string encode(const Pointer& pointer);
[[nodiscard]] std::string encode(const State& state);
[[nodiscard]] std::string encode(const Entries& entries);
// These return false if the bytes are malformed or have an unknown format version.
[[nodiscard]] bool decode(ByteView bytes, Pointer& pointer);
/// Sets neither the pointer nor the files. Call `load_page` for each page, and then `index_files`.
[[nodiscard]] bool decode(ByteView bytes, State& state);
[[nodiscard]] bool load_page(ByteView bytes, Page& page);
void index_files(State& state);

}  // namespace dlog::publication
