#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <random>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "codec/varint.h"
#include "tiers/publication/history.h"

namespace dlog::publication {
namespace {

using nlohmann::json;

const std::string kRoot = "s3://bucket/table";

/// Reads the values of an Avro file that `iceberg::avro_file` has written.
class AvroValues {
  public:
    explicit AvroValues(std::string_view file) : rest_(file) {
        constexpr std::string_view kMarker = "dlog.sync.marker";
        rest_.remove_prefix(rest_.find(kMarker) + kMarker.size());
        if (rest_.empty()) return;
        left_ = number();
        number();
    }
    bool next() { return left_-- > 0; }
    std::int64_t number() {
        const ByteView bytes = as_bytes(rest_);
        std::uint64_t value = 0;
        const auto* end =
            codec::read_unsigned_varlong(bytes.data(), bytes.data() + bytes.size(), value);
        rest_.remove_prefix(static_cast<std::size_t>(end - bytes.data()));
        return codec::un_zig_zag(value);
    }
    void skip(int count) {
        while (count-- > 0) number();
    }
    std::string text() {
        const auto size = static_cast<std::size_t>(number());
        const std::string value(rest_.substr(0, size));
        rest_.remove_prefix(size);
        return value;
    }

  private:
    std::string_view rest_;
    std::int64_t left_ = 0;
};

/// A log, a store, and a publisher that takes the steps of `publisher::TablePublisher`.
struct World {
    struct Record {
        std::int64_t value = 0;  ///< Unique, or 0 if the offset has no row.
        std::int32_t epoch = 0;
    };
    struct Partition {
        std::vector<Record> records = {};
        std::int64_t start = 0;
        std::int32_t epoch = 0;
    };
    using Row = std::tuple<std::size_t, std::int64_t, std::int64_t>;  ///< Partition, offset, value.
    struct Data {
        std::int32_t schema_id = 0;
        std::vector<Row> rows = {};
    };

    explicit World(std::uint64_t seed) : random(seed) {}

    std::mt19937_64 random;
    std::vector<Partition> partitions{2};
    std::int32_t schema_id = 1;
    bool is_keyed = false;
    std::int64_t values = 0;
    std::int64_t row_bytes = 100'000;
    std::int64_t file_offsets_max = 60;
    /// Exports and commits fail, and the log changes during a visit.
    bool has_faults = false;
    CommitContext context{.now_ms = 1, .retention_ms = 5, .topic = "t", .location = kRoot};

    std::map<std::string, std::string> objects;
    std::map<std::string, Data> data;
    std::string pointer;
    std::int64_t version = 0;
    std::int64_t exported_offsets = 0;
    std::size_t largest_commit_objects = 0;

    State state;
    Layers layers;
    std::vector<Range> log;

    std::int64_t below(std::int64_t limit) {
        return static_cast<std::int64_t>(random() % static_cast<std::uint64_t>(limit));
    }
    bool fails() { return has_faults && below(25) == 0; }

    void append(Partition& to, std::int64_t count) {
        const bool is_aborted = has_faults && below(5) == 0;
        while (count-- > 0) to.records.push_back({is_aborted ? 0 : ++values, to.epoch});
    }

    /// Returns true if the table may have to go backwards.
    bool change_log() {
        Partition& one = partitions[static_cast<std::size_t>(below(std::ssize(partitions)))];
        const std::int64_t size = std::ssize(one.records);
        const std::int64_t kind = below(100);
        if (kind < 76) append(one, below(kind < 3 ? 200 : 6));
        if (kind >= 76 && kind < 84) one.start += below(size - one.start + 1) / (1 + below(8));
        if (kind == 84) one.start = size;
        if (kind >= 85 && kind < 93) ++one.epoch;
        if (kind == 93 || kind == 94) schema_id = static_cast<std::int32_t>(1 + below(3));
        if (kind == 95 && partitions.size() < 5) partitions.emplace_back();
        if (kind == 96) context.topic += 'x';
        if (kind == 97) one.start -= below(one.start + 1);
        if (kind < 98) return kind == 97;
        one.records.resize(static_cast<std::size_t>(size - below(size - one.start + 1)));
        ++one.epoch;
        append(one, below(80));
        return true;
    }

    Range range_of(std::size_t partition) const {
        const auto& [records, start, epoch] = partitions[partition];
        return {start, std::ssize(records), records.empty() ? -1 : records.back().epoch};
    }

    std::vector<Row> rows_of(std::size_t partition, std::int64_t first, std::int64_t end) const {
        std::vector<Row> rows;
        for (; first < end; ++first) {
            const Record& record =
                partitions[partition].records.at(static_cast<std::size_t>(first));
            if (record.value != 0) rows.emplace_back(partition, first, record.value);
        }
        return rows;
    }

    iceberg::DataFile upload(std::vector<Row> rows) {
        if (rows.empty()) return {};
        const std::int64_t count = std::ssize(rows);
        const std::string name = data_file_name(version + 1, random());
        objects[name];
        data[name] = {schema_id, std::move(rows)};
        return {name, count * row_bytes, {.row_count = count}};
    }

    bool export_file(Job& job) {
        if (fails() || layers.back().schema.id != schema_id) return false;
        if (job.partition == Job::kAllRows) {
            if (partitions.size() != log.size()) return false;
            std::vector<Range> sources;
            std::vector<Row> rows;
            for (std::size_t i = 0; i < log.size(); ++i) {
                sources.push_back(range_of(i));
                for (const Row& row : rows_of(i, sources[i].first, sources[i].end))
                    rows.push_back(row);
            }
            job.add_rows(sources, upload(std::move(rows)));
            return true;
        }
        const auto partition = static_cast<std::size_t>(job.partition);
        const std::int64_t first = std::max(job.next().first, range_of(partition).first);
        const std::int64_t end =
            std::min({job.next().end, range_of(partition).end, first + file_offsets_max});
        if (!job.accepts(first, end)) return false;
        exported_offsets += end - first;
        job.add(first, end, upload(rows_of(partition, first, end)));
        return true;
    }

    bool commit(bool is_merge) {
        finish_rebuild(layers, log);
        context.version = version + 1;
        context.random = random();
        context.log = log;
        context.is_merge = is_merge;
        auto next = prepare_commit(state, layers, context);
        if (!next) return true;
        largest_commit_objects = std::max(largest_commit_objects, next->objects.size());
        for (const auto& [name, contents] : next->objects)
            REQUIRE(objects.emplace(name, contents).second);
        if (fails()) return false;
        pointer = encode(next->state.pointer);
        ++version;
        if (fails()) return false;
        state = std::move(next->state);
        for (const std::string& name : next->garbage) REQUIRE(objects.erase(name) == 1);
        return true;
    }

    /// Takes over as a new publisher.
    void load() {
        state = {};
        if (!pointer.empty()) {
            REQUIRE(decode(as_bytes(pointer), state.pointer));
            REQUIRE(decode(as_bytes(objects.at(state.pointer.state.name)), state));
        }
        for (auto& pages : state.pages)
            for (Page& page : pages)
                REQUIRE(load_page(as_bytes(objects.at(page.reference.name)), page));
        index_files(state);
        ++version;
        const std::set<std::string> used = state.objects();
        std::erase_if(objects, [&](const auto& one) {
            return !used.contains(one.first) && is_written_by(one.first, version);
        });
    }

    void follow_log(Layer& layer) {
        drop_deleted(layer, log);
        std::vector<std::int64_t> ends;
        do {
            ends.clear();
            for (const std::int32_t epoch : epochs_to_check(layer, log)) {
                const std::vector<Record>& all = partitions[ends.size()].records;
                const auto last =
                    std::ranges::find(all.rbegin(), all.rend(), epoch, &Record::epoch);
                ends.push_back(last == all.rend() ? -1 : all.rend() - last);
            }
        } while (drop_lost(layer, log, ends));
    }

    /// Returns whether the log has changed during the visit.
    bool visit() {
        ++context.now_ms;
        log.clear();
        for (std::size_t i = 0; i < partitions.size(); ++i) log.push_back(range_of(i));
        layers = state.layers;
        for (Layer& layer : layers) follow_log(layer);
        bool is_alive = commit(false);
        if (is_alive) adopt_schema(layers, {schema_id, {{1, "a", "long"}}}, is_keyed, log);
        bool has_changed = false;
        is_alive = is_alive && commit(false);
        for (const Step step : {Step::kTrim, Step::kAppend, Step::kMerge}) {
            if (!is_alive) break;
            for (Job& job : plan(layers.back(), step, log)) {
                do {
                    if (!fails()) continue;
                    change_log();
                    has_changed = true;
                } while (export_file(job) && job.next().first < job.next().end);
                (void)apply(layers.back(), job);
            }
            is_alive = commit(step == Step::kMerge);
        }
        if (!is_alive || fails()) load();
        return has_changed || !is_alive;
    }

    json metadata() const {
        Pointer current;
        REQUIRE(decode(as_bytes(pointer), current));
        return json::parse(objects.at(current.metadata.name));
    }

    std::string name_in(const std::string& url) const {
        REQUIRE(url.starts_with(context.location + '/'));
        return url.substr(context.location.size() + 1);
    }

    /// Reads a snapshot as a client does. `added` gets the rows that the snapshot has added.
    std::multiset<Row> read(const json& snapshot, std::multiset<Row>* added = nullptr) const {
        std::multiset<Row> rows;
        for (AvroValues list(objects.at(name_in(snapshot["manifest-list"]))); list.next();) {
            AvroValues entries(objects.at(name_in(list.text())));
            list.skip(5);
            const bool is_new = list.number() == snapshot["snapshot-id"];
            list.skip(6);
            while (entries.next()) {
                const std::int64_t status = entries.number();
                for (int i = 0; i < 3; ++i) entries.skip(static_cast<int>(entries.number()));
                entries.skip(1);
                const std::string name = name_in(entries.text());
                entries.text();
                entries.skip(4);
                if (status == 2) continue;
                const Data& file = data.at(name);
                REQUIRE((objects.contains(name) && file.schema_id == snapshot["schema-id"]));
                rows.insert(file.rows.begin(), file.rows.end());
                if (added != nullptr && is_new && status == 1)
                    added->insert(file.rows.begin(), file.rows.end());
            }
        }
        REQUIRE(snapshot["summary"]["total-records"] == std::to_string(rows.size()));
        return rows;
    }

    std::vector<std::int64_t> ends() const {
        const std::string text = metadata()["properties"]["dlog.end-offsets"];
        std::vector<std::int64_t> all;
        const json offsets = json::parse(text);
        for (const json& end : offsets.at(context.topic)) all.push_back(end);
        return all;
    }

    /// The snapshot and the log's tail have each record once. Deleted ones may still be there.
    void check_current(bool has_caught_up) const {
        std::multiset<Row> rows = read(metadata()["snapshots"].back());
        const std::vector<std::int64_t> table_ends = ends();
        REQUIRE(table_ends.size() == partitions.size());
        std::multiset<Row> wanted;
        for (std::size_t i = 0; i < partitions.size(); ++i) {
            if (has_caught_up) REQUIRE(table_ends[i] == range_of(i).end);
            for (const Row& row : rows_of(i, partitions[i].start, table_ends[i]))
                wanted.insert(row);
        }
        std::erase_if(rows, [&](const Row& row) {
            return !has_caught_up && std::get<1>(row) < partitions[std::get<0>(row)].start;
        });
        REQUIRE(rows == wanted);
    }

    /// Every snapshot can be read, and its operation describes its change.
    void check_history() const {
        const json table = metadata();
        std::multiset<Row> before;
        for (std::size_t i = 0; i < table["snapshots"].size(); ++i) {
            const json& snapshot = table["snapshots"][i];
            std::multiset<Row> added;
            const std::multiset<Row> rows = read(snapshot, &added);
            const std::string operation = snapshot["summary"]["operation"];
            if (i > 0) {
                REQUIRE(snapshot["parent-snapshot-id"] == table["snapshots"][i - 1]["snapshot-id"]);
                if (operation == "append") before.merge(added);
                if (operation == "append" || operation == "replace") REQUIRE(rows == before);
            }
            REQUIRE(std::ranges::any_of(table["schemas"], [&](const json& schema) {
                return schema["schema-id"] == snapshot["schema-id"];
            }));
            before = rows;
        }
    }

    std::size_t file_count() const {
        std::size_t count = 0;
        for (const auto& files : state.layers.at(0).partitions) count += files.size();
        return count;
    }
};

void run_random_history(std::uint64_t seed) {
    CAPTURE(seed);
    World world(seed);
    world.is_keyed = seed % 5 == 0;
    world.visit();
    world.has_faults = true;
    // The table follows a log start that has moved back only once it has caught up again.
    bool may_lack_front = false;
    std::vector<std::int64_t> last_ends;
    for (int round = 0; round < 80; ++round) {
        for (std::int64_t i = world.below(4); i > 0; --i) {
            if (!world.change_log()) continue;
            may_lack_front = true;
            last_ends.clear();
        }
        world.has_faults = round % 8 != 7;
        if (world.visit()) {
            may_lack_front = true;
            last_ends.clear();
            continue;
        }
        if (!world.has_faults) may_lack_front = false;
        if (!may_lack_front) world.check_current(!world.has_faults);
        if (!world.has_faults) world.check_history();
        const std::vector<std::int64_t> ends = world.ends();
        for (std::size_t i = 0; i < last_ends.size(); ++i) REQUIRE(ends[i] >= last_ends[i]);
        last_ends = ends;
    }
    world.has_faults = false;
    world.load();
    for (int i = 0; i < 2; ++i, world.context.now_ms += 1000) world.visit();
    const std::int64_t version = world.version;
    world.visit();
    CHECK(world.version == version);
    const json snapshots = world.metadata()["snapshots"];
    REQUIRE(snapshots.size() == 1);
    std::multiset<World::Row> stored;
    for (const auto& [name, file] : world.data)
        if (world.objects.contains(name)) stored.insert(file.rows.begin(), file.rows.end());
    CHECK(stored == world.read(snapshots[0]));
    CHECK(world.objects.size() == world.state.objects().size());
}

TEST_CASE("a snapshot and the log's tail have each record once, whatever happens to either") {
    for (std::uint64_t seed = 0; seed < 10; ++seed) run_random_history(seed);
}

TEST_CASE("merges bound the number of files, and rewrite a record only a few times") {
    World world(1);
    world.row_bytes = 1;
    world.file_offsets_max = 10'000;
    world.context.retention_ms = 0;
    for (int i = 0; i < 300; ++i) {
        world.append(world.partitions[0], 1 + world.below(4));
        world.visit();
        REQUIRE(world.file_count() < 30);
    }
    CHECK(world.exported_offsets < 5 * world.values);
    world.check_current(true);
}

TEST_CASE("retention in small steps does not rewrite the first file in full each time") {
    World world(1);
    world.file_offsets_max = 10'000;
    world.context.retention_ms = 0;
    world.append(world.partitions[0], 1000);
    for (; world.partitions[0].start < 1000; world.partitions[0].start += 10) world.visit();
    CHECK(world.exported_offsets < 10 * world.values);
}

TEST_CASE("a commit to a table of a thousand files writes one manifest") {
    World world(1);
    world.file_offsets_max = 1;
    world.append(world.partitions[0], 1050);
    world.visit();
    world.load();
    world.largest_commit_objects = 0;
    world.append(world.partitions[1], 1);
    world.visit();
    // These are a page, its manifest, the manifest list, the metadata and the state.
    CHECK(world.largest_commit_objects == 5);
    CHECK(world.file_count() == 1051);
    world.check_current(true);
    world.check_history();

    world.context.location = "gs://moved";
    world.visit();
    world.check_current(true);
}

TEST_CASE("an object whose name has no version, or a later one, is not an orphan") {
    CHECK(is_written_by(data_file_name(7, 1), 7));
    CHECK(!is_written_by(data_file_name(8, 1), 7));
    CHECK(!is_written_by("data/notes.txt", 7));
}

}  // namespace
}  // namespace dlog::publication
