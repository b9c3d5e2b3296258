#include "cli/records/rewind_plan.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/assert.h"
#include "base/lookup.h"
#include "base/rank.h"
#include "base/sorted.h"
#include "merkle/blake3.h"
#include "record/expectation.h"
#include "schema/constraints.h"
#include "schema/kind.h"
#include "schema/live.h"
#include "schema/sequence.h"

namespace dlog::cli {

namespace {

/// The approximate size of a hash table node, its bucket and a KeyChange.
constexpr std::size_t kBytesPerKey = 200;

/// Length-prefixes the field, so that different field lists never produce the same hash input.
void append_field(merkle::Blake3& hasher, std::optional<ByteView> field) {
    std::array<std::uint8_t, 8> length{};
    store_little_endian<std::uint64_t>(length.data(), field ? field->size() + 1 : 0);
    hasher.update(length);
    if (field) hasher.update(*field);
}

}  // namespace

std::vector<record::RecordHeader> copyable_headers(const record::Record& record) {
    std::vector<record::RecordHeader> headers;
    for (record::RecordHeaders rest = record.headers; rest.count() > 0;) {
        const record::RecordHeader header = rest.next();
        if (!record::is_expect_header(header.key)) headers.push_back(header);
    }
    return headers;
}

Fingerprint fingerprint_of(const record::Record& record) {
    if (!record.value) return std::nullopt;
    merkle::Blake3 fields;
    append_field(fields, record.value);
    for (const record::RecordHeader& header : copyable_headers(record)) {
        append_field(fields, header.key);
        append_field(fields, header.value);
    }
    const merkle::Hash hash = fields.finish();
    Fingerprint print(std::in_place);
    std::copy_n(hash.begin(), print->size(), print->begin());
    return print;
}

void RewindPlan::add_later(const record::Record& record) {
    if (!record.key) return;  // The record predates the topic's compact cleanup policy.
    std::string scratch;
    Key& key = keys_[std::string(prefixes_.unify(as_text(*record.key), scratch))];
    DLOG_ASSERT(key.earlier == kNoOffset, key.earlier);
    if (key.latest == kNoOffset) memory_bytes_ += kBytesPerKey + record.key->size();
    key.latest = record.offset;
    key.latest_print = fingerprint_of(record);
}

void RewindPlan::add_earlier(const record::Record& record) {
    DLOG_ASSERT(record.offset < cut_, record.offset, cut_);
    if (!record.key) return;
    std::string scratch;
    const auto found = keys_.find(prefixes_.unify(as_text(*record.key), scratch));
    if (found == keys_.end()) return;
    found->second.earlier = record.offset;
    found->second.earlier_print = fingerprint_of(record);
}

void RewindPlan::add_gap(Offset first, Offset end) {
    DLOG_ASSERT(first < end, first, end);
    has_earlier_gap_ = has_earlier_gap_ || first < cut_;
    has_later_gap_ = has_later_gap_ || end > cut_;
}

HistoryLoss RewindPlan::loss(bool is_protected) const {
    if (log_start_ > Offset(0) && cut_ <= log_start_) return HistoryLoss::kRetention;
    // The state at the rewind point (the cut) survives only if compaction stopped before it. An
    // offset gap after the cut shows that compaction went further, regardless of the current
    // setting.
    if (has_earlier_gap_ && (has_later_gap_ || !is_protected)) return HistoryLoss::kCompaction;
    return HistoryLoss::kNone;
}

std::vector<KeyChange> RewindPlan::take_changes() {
    std::vector<KeyChange> changes;
    changes.reserve(keys_.size());
    while (!keys_.empty()) {
        auto node = keys_.extract(keys_.begin());
        const Key& key = node.mapped();
        if (key.earlier_print == key.latest_print) continue;
        changes.push_back({.kind = !key.earlier_print ? KeyChange::Kind::kDelete
                                   : key.latest_print ? KeyChange::Kind::kRestore
                                                      : KeyChange::Kind::kUndelete,
                           .key = std::move(node.key()),
                           .latest = key.latest,
                           .source = key.earlier_print ? key.earlier : kNoOffset,
                           .source_print = key.earlier_print});
    }
    std::ranges::sort(changes, {}, [](const KeyChange& change) {
        return std::tie(change.source, change.latest);
    });
    return changes;
}

std::optional<std::string> find_obstacle(const std::string& topic, const TopicSettings& settings) {
    const auto has = [&](std::string_view name) { return !value_or_empty(settings, name).empty(); };
    if (has("mirror.source")) {
        return topic + " is a mirror topic and accepts no other writes\n  rewind its source topic";
    }
    if (has("view") || has(schema::kLiveQuerySetting)) {
        return topic +
               " is a view, whose rows are derived from its query\n  rewind the tables that it "
               "reads";
    }
    if (has(schema::kSequenceSetting)) {
        return topic +
               " is a sequence and would return duplicate numbers\n  use SQL's setval() to change "
               "its next value";
    }
    if (topic.ends_with(schema::kConflictTableEnding)) {
        return topic + " is a conflict table and has no state to restore\n  rewind its base table";
    }
    if (parse_strategy(value_or_empty(settings, kStrategySetting), "", "") !=
        CompactionStrategy()) {
        return topic +
               " has a compaction.strategy, which may discard a rewritten old record\n  restore a "
               "backup up to that time instead";
    }
    if (!value_or_empty(settings, "cleanup.policy").contains("compact")) {
        if (value_or_empty(settings, schema::kKindSetting) == "table") {
            return topic +
                   " has no PRIMARY KEY\n  replace its rows in SQL, with INSERT INTO ... SELECT "
                   "... AT (TIMESTAMP => ...)";
        }
        return topic +
               " is not compacted, so its records do not replace each other by key\n  use `dlog "
               "group reset` to re-read it from a time, or restore a backup up to that time";
    }
    return std::nullopt;
}

std::vector<std::string> related_tables(const std::string& topic, const TopicSettings& settings) {
    std::vector<std::string> tables;
    const auto constraints =
        schema::parse_constraints(value_or_empty(settings, schema::kConstraintsSetting));
    if (!constraints) return tables;
    for (const schema::Constraint& constraint : *constraints) {
        if (!constraint.table.empty() && constraint.table != topic) {
            tables.push_back(constraint.table);
        }
    }
    sort_unique(tables);
    return tables;
}

}  // namespace dlog::cli
