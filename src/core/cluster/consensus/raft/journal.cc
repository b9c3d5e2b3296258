#include "consensus/raft/journal.h"

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "codec/crc32c.h"
#include "consensus/messages/raft_messages.h"
#include "consensus/raft/wire_epochs.h"
#include "protocol/record_variant.h"

namespace dlog::consensus::raft {

namespace {

using Entry = std::variant<BallotEntry, EpochsEntry, GroupEntry, RemovedEntry, IntegrityEntry>;

/// File header: magic, CRC-32C of the rest of the header, initial file size, number of rewrites.
constexpr std::uint32_t kJournalMagic = 0x4a474c44;  // "DLGJ"
constexpr std::size_t kHeadBytes = 24;
/// Entry header: body length, CRC-32C of the rest of the entry, bytes synced before the entry.
constexpr std::size_t kEntryHeadBytes = 16;
constexpr std::uint32_t kBodyBytesMax = 1 << 26;

Entry to_entry(const BallotNote& note) {
    BallotEntry entry;
    entry.term = note.ballot.term.value;
    entry.vote = note.ballot.vote.value_or(NodeId(-1)).value;
    return entry;
}

Entry to_entry(const EpochsNote& note) {
    EpochsEntry entry;
    entry.keep_term = note.keep.term.value;
    entry.keep_offset = note.keep.end.value;
    put_epochs(note.epochs, entry.epochs);
    return entry;
}

Entry to_entry(const GroupNote& note) {
    GroupEntry entry;
    entry.term = note.state.ballot.term.value;
    entry.vote = note.state.ballot.vote.value_or(NodeId(-1)).value;
    entry.is_newcomer = note.state.is_newcomer;
    entry.rescue = note.state.rescue.value;
    entry.integrity = static_cast<std::int8_t>(note.state.integrity);
    put_epochs(note.state.epochs, entry.epochs);
    return entry;
}

Entry to_entry(const RemovedNote& /*note*/) {
    return RemovedEntry{};
}

Entry to_entry(const IntegrityNote& note) {
    IntegrityEntry entry;
    entry.integrity = static_cast<std::int8_t>(note.integrity);
    return entry;
}

std::optional<LogIntegrity> take_integrity(std::int8_t value) {
    if (value < 0 || value > static_cast<std::int8_t>(LogIntegrity::kDamaged)) return {};
    return static_cast<LogIntegrity>(value);
}

std::optional<Ballot> take_ballot(std::int32_t term, std::int32_t vote) {
    if (!is_term(term) || vote < -1) return {};
    Ballot ballot{.term = LeaderEpoch(term), .vote = {}};
    if (vote >= 0) ballot.vote = NodeId(vote);
    return ballot;
}

std::optional<Note> from_entry(const BallotEntry& entry, const GroupId& group) {
    const std::optional<Ballot> ballot = take_ballot(entry.term, entry.vote);
    if (!ballot) return {};
    return BallotNote{.group = group, .ballot = *ballot};
}

std::optional<Note> from_entry(const EpochsEntry& entry, const GroupId& group) {
    EpochsNote note{.group = group,
                    .keep = {LeaderEpoch(entry.keep_term), Offset(entry.keep_offset)},
                    .epochs = {}};
    const bool is_good =
        is_position(entry.keep_term, entry.keep_offset) && take_epochs(entry.epochs, note.epochs);
    return is_good ? std::optional<Note>(std::move(note)) : std::nullopt;
}

std::optional<Note> from_entry(const GroupEntry& entry, const GroupId& group) {
    const std::optional<Ballot> ballot = take_ballot(entry.term, entry.vote);
    GroupNote note{.group = group, .state = {}};
    const std::optional<LogIntegrity> integrity = take_integrity(entry.integrity);
    if (!ballot || !integrity || !take_epochs(entry.epochs, note.state.epochs)) return {};
    if (note.state.epochs.empty()) return {};
    note.state.ballot = *ballot;
    note.state.is_newcomer = entry.is_newcomer;
    note.state.rescue = RecoveryId(entry.rescue);
    note.state.integrity = *integrity;
    return note;
}

std::optional<Note> from_entry(const RemovedEntry& /*entry*/, const GroupId& group) {
    return RemovedNote{.group = group};
}

std::optional<Note> from_entry(const IntegrityEntry& entry, const GroupId& group) {
    const std::optional<LogIntegrity> integrity = take_integrity(entry.integrity);
    if (!integrity) return {};
    return IntegrityNote{.group = group, .integrity = *integrity};
}

/// Decodes the body of an entry. Returns nullopt if no known version could have written it.
std::optional<Note> decode_body(ByteView body) {
    auto entry = protocol::read_record<Entry>(body);
    if (!entry) return {};
    return std::visit(
        [](const auto& one) -> std::optional<Note> {
            return from_entry(one,
                              {.topic = one.topic_id, .partition = PartitionId(one.partition)});
        },
        *entry);
}

struct Framed {
    ByteView body;
    std::uint64_t synced_bytes = 0;
    std::size_t size_bytes = 0;
};

/// The entry that begins at `position`, if there is one with a correct checksum.
std::optional<Framed> entry_at(ByteView file, std::size_t position) {
    if (file.size() - position < kEntryHeadBytes) return {};
    const std::uint8_t* head = file.data() + position;
    const auto length = load_little_endian<std::uint32_t>(head);
    if (length > kBodyBytesMax || length > file.size() - position - kEntryHeadBytes) return {};
    const ByteView covered = file.subspan(position + 8, 8 + length);
    if (codec::crc32c(covered) != load_little_endian<std::uint32_t>(head + 4)) return {};
    const auto synced = load_little_endian<std::uint64_t>(head + 8);
    // A real entry cannot claim that bytes after itself were synced, so this checksum matched by
    // chance.
    if (synced > position) return {};
    return Framed{
        .body = covered.subspan(8), .synced_bytes = synced, .size_bytes = kEntryHeadBytes + length};
}

/// True if an entry after `position` shows that the byte at `position` was synced.
bool was_synced(ByteView file, std::size_t position) {
    for (std::size_t at = position + 1; at + kEntryHeadBytes <= file.size(); ++at) {
        const auto synced = load_little_endian<std::uint64_t>(file.data() + at + 8);
        if (synced > position && entry_at(file, at)) return true;
    }
    return false;
}

bool apply_epochs(GroupState& state, const EpochsNote& note) {
    std::vector<Epoch> epochs = state.epochs;
    while (!epochs.empty() && epochs.back().term > note.keep.term) epochs.pop_back();
    if (epochs.empty() || epochs.back().term != note.keep.term) return false;
    for (const Epoch& epoch : note.epochs) {
        if (epoch.term <= epochs.back().term || epoch.start < epochs.back().start) return false;
        epochs.push_back(epoch);
    }
    state.epochs = std::move(epochs);
    return true;
}

}  // namespace

bool fold(Groups& groups, const Note& note) {
    const GroupId id = std::visit([](const auto& one) { return one.group; }, note);
    if (const auto* whole = std::get_if<GroupNote>(&note)) {
        groups[id] = whole->state;
        return true;
    }
    const auto at = groups.find(id);
    if (at == groups.end()) return false;
    if (const auto* ballot = std::get_if<BallotNote>(&note)) {
        if (ballot->ballot.term < at->second.ballot.term) return false;
        at->second.ballot = ballot->ballot;
        at->second.is_newcomer = false;
    } else if (const auto* epochs = std::get_if<EpochsNote>(&note)) {
        return apply_epochs(at->second, *epochs);
    } else if (const auto* verdict = std::get_if<IntegrityNote>(&note)) {
        at->second.integrity = verdict->integrity;
    } else {
        groups.erase(at);
    }
    return true;
}

Buffer encode_note(const Note& note, std::uint64_t synced_bytes) {
    Entry entry = std::visit([](const auto& one) { return to_entry(one); }, note);
    const GroupId group = std::visit([](const auto& one) { return one.group; }, note);
    std::visit(
        [&](auto& one) {
            one.topic_id = group.topic;
            one.partition = group.partition.value;
        },
        entry);
    protocol::Writer writer;
    const auto written = protocol::write_record(writer, entry);
    DLOG_ASSERT(written.has_value() && writer.size() <= kBodyBytesMax, writer.size());
    Buffer bytes = Buffer::allocate(kEntryHeadBytes + writer.size());
    std::uint8_t* head = bytes.mutable_data();
    store_little_endian(head, static_cast<std::uint32_t>(writer.size()));
    store_little_endian(head + 8, synced_bytes);
    std::ranges::copy(writer.view(), head + kEntryHeadBytes);
    store_little_endian(head + 4, codec::crc32c(bytes.view().subspan(8)));
    return bytes;
}

Buffer begin_journal(const Groups& groups, std::uint64_t rewrites) {
    std::vector<Buffer> notes;
    std::size_t size = kHeadBytes;
    for (const auto& [id, state] : groups) {
        notes.push_back(encode_note(GroupNote{.group = id, .state = state}, 0));
        size += notes.back().size();
    }
    Buffer file = Buffer::allocate(size);
    std::uint8_t* at = file.mutable_data();
    store_little_endian(at, kJournalMagic);
    store_little_endian(at + 8, static_cast<std::uint64_t>(size));
    store_little_endian(at + 16, rewrites);
    store_little_endian(at + 4, codec::crc32c(file.view().subspan(8, 16)));
    at += kHeadBytes;
    for (const Buffer& note : notes) at = std::ranges::copy(note.view(), at).out;
    return file;
}

Result<JournalImage> read_journal(ByteView file) {
    if (file.size() < kHeadBytes ||
        load_little_endian<std::uint32_t>(file.data()) != kJournalMagic) {
        return std::unexpected(Error::kCorrupt);
    }
    const auto head_crc = load_little_endian<std::uint32_t>(file.data() + 4);
    if (codec::crc32c(file.subspan(8, 16)) != head_crc) return std::unexpected(Error::kCorrupt);
    const auto begun_bytes = load_little_endian<std::uint64_t>(file.data() + 8);
    if (begun_bytes < kHeadBytes || begun_bytes > file.size()) {
        return std::unexpected(Error::kCorrupt);
    }
    JournalImage image{.groups = {},
                       .rewrites = load_little_endian<std::uint64_t>(file.data() + 16),
                       .size_bytes = kHeadBytes,
                       .synced_bytes = begun_bytes};
    while (image.size_bytes < file.size()) {
        const std::optional<Framed> framed = entry_at(file, image.size_bytes);
        if (!framed) {
            const bool was_there =
                image.size_bytes < begun_bytes || was_synced(file, image.size_bytes);
            if (was_there) return std::unexpected(Error::kCorrupt);
            image.has_invalid_tail = true;
            return image;
        }
        // The checksum is valid, so an undecodable entry was written by a newer or faulty version.
        const std::optional<Note> note = decode_body(framed->body);
        if (!note) return std::unexpected(Error::kUnsupportedVersion);
        if (!fold(image.groups, *note)) return std::unexpected(Error::kCorrupt);
        image.size_bytes += framed->size_bytes;
        image.synced_bytes = std::max(image.synced_bytes, framed->synced_bytes);
    }
    return image;
}

bool is_complete(const JournalImage& copy, const JournalImage& other) {
    return copy.rewrites == other.rewrites && copy.size_bytes >= other.synced_bytes;
}

std::optional<std::size_t> choose_copy(std::span<const std::optional<JournalImage>, 2> copies) {
    const auto rank = [](const std::optional<JournalImage>& copy) {
        return copy ? std::tuple(copy->rewrites, copy->size_bytes, !copy->has_invalid_tail)
                    : std::tuple<std::uint64_t, std::uint64_t, bool>();
    };
    const std::size_t best = rank(copies[1]) > rank(copies[0]) ? 1 : 0;
    const std::optional<JournalImage>& other = copies[1 - best];
    if (!copies[best]) return std::nullopt;
    const bool is_confirmed = other && is_complete(*other, *copies[best]);
    return !copies[best]->has_invalid_tail || is_confirmed ? std::optional(best) : std::nullopt;
}

Result<History> recover_history(const GroupState& state, Offset start, Offset end) {
    std::vector<Epoch> epochs = state.epochs;
    while (!epochs.empty() && epochs.back().start > end) epochs.pop_back();
    while (epochs.size() > 1 && epochs[1].start < start) epochs.erase(epochs.begin());
    if (!History::is_valid(epochs, start, end)) return std::unexpected(Error::kCorrupt);
    return History(std::move(epochs), start, end);
}

}  // namespace dlog::consensus::raft
