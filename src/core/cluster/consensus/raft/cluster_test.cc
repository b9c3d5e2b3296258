/// The test harness, and tests that its checks detect violations.
#include "consensus/raft/testing_cluster.h"

#include <doctest/doctest.h>

namespace dlog::consensus::raft {

void TestCluster::start(int count, int voters, std::size_t write_quorum) {
    std::vector<NodeId> voting;
    for (int i = 1; i <= voters; ++i) voting.push_back(NodeId(i));
    for (int i = 1; i <= count; ++i) {
        Node& node = nodes[NodeId(i)];
        node.id = NodeId(i);
        node.skew_ns = random.between(0, 1'000'000'000'000);
        node.drift = random.between(-10, 10);
        node.is_newcomer = i > voters;
        node.durable = TestLog{
            .history = History(Epoch{.configuration = make_configuration(voting, write_quorum)})};
    }
    for (auto& [id, node] : nodes) restart(id);
}

void TestCluster::restart(NodeId id) {
    Node& node = nodes.at(id);
    ensure(!node.is_up, "only a dead node starts");
    node.is_up = true;
    node.wakes_at = {};
    node.is_disk_busy = false;
    node.log = node.durable;
    node.failure_detector.emplace(++node.incarnation, detector_options);
    std::vector<NodeId> others;
    for (const auto& [other, unused] : nodes) {
        if (other != id) others.push_back(other);
    }
    node.failure_detector->set_nodes(others);
    const Duration silence = detector_options.support + milliseconds(30);
    node.group.emplace(
        id, group_options,
        Recovered{.ballot = node.durable_ballot,
                  .history = node.log->history,
                  .commit = node.log->history.start(),
                  .started_at = clock(node),
                  .silent_until = node.incarnation == 1 ? Instant{} : clock(node) + silence,
                  .refills_among = is_refill_skipped ? Configuration() : node.refills_among,
                  .is_newcomer = node.is_newcomer,
                  .spreads_records = spreads_records,
                  .is_suspect = node.is_suspect && !is_refill_skipped},
        random.fork());
    if (answers_from_memory) node.group->ack_before_sync();
    wake(node);
}

bool TestCluster::may_lose_disk(NodeId id) const {
    const auto lost = static_cast<std::size_t>(std::ranges::count_if(nodes, [&](const auto& one) {
        const Node& node = one.second;
        return one.first == id || node.has_lost_tail || !node.refills_among.voters.empty();
    }));
    // A leader without a known commit position cannot advance its log start, even if retention has
    // deleted the other copies of those records.
    if (spreads_records && lost > 1) return false;
    return std::ranges::all_of(nodes, [&](const auto& one) {
        const TestLog& log = one.second.is_up ? *one.second.log : *one.second.durable;
        const Configuration& known = log.history.configuration();
        const auto survives = [&](const Voters& voters) { return voters.write_quorum > lost; };
        return survives(known.voters) && (!known.is_joint() || survives(known.outgoing));
    });
}

Configuration TestCluster::all_voters() const {
    std::set<NodeId> voters;
    for (const auto& [id, node] : nodes) {
        const TestLog& log = node.is_up ? *node.log : *node.durable;
        // The node may be about to vote, and may have entries that the others lack.
        if (log.history.end().term != kNoEpoch) voters.insert(id);
        for (const Epoch& epoch : node.durable->history.epochs()) {
            for (const NodeId voter : epoch.configuration.nodes()) {
                if (!nodes.at(voter).is_newcomer) voters.insert(voter);
            }
        }
    }
    return make_configuration(std::vector(voters.begin(), voters.end()), voters.size());
}

void TestCluster::replace_disk(NodeId id) {
    if (!may_lose_disk(id)) return;
    Node& node = nodes.at(id);
    ++node.disk;
    node.refills_among = all_voters();
    node.durable_ballot = {};
    node.durable = TestLog{.history = History(Epoch{.configuration = node.refills_among})};
    restart(id);
}

void TestCluster::lose_tail(NodeId id) {
    if (spreads_records || !may_lose_disk(id)) return;
    Node& node = nodes.at(id);
    const History& history = node.durable->history;
    const Offset end =
        history.start().end + random.between(0, history.end().end.since(history.start().end));
    const LogPosition left = history.position_at(end);
    const auto last = std::ranges::find(history.epochs(), left.term, &Epoch::term);
    // A write quorum of one promises nothing.
    if (last->configuration.voters.write_quorum == 1) return;
    // The journal still has the lost epochs.
    if (node.durable_ballot.term < history.end().term) {
        node.durable_ballot = {.term = history.end().term, .vote = {}};
    }
    node.durable->cut(left);
    node.is_suspect = node.has_lost_tail = true;
    ++node.disk;
}

void TestCluster::forget_group(NodeId id) {
    const auto leader = this->leader();
    if (!leader || !group(*leader).may_serve_reads(clock(nodes.at(*leader)),
                                                   nodes.at(*leader).failure_detector->peers())) {
        return;
    }
    const Configuration& configuration = group(*leader).history().configuration();
    Node& node = nodes.at(id);
    const bool is_gone = !configuration.is_joint() && configuration.find(id) == nullptr;
    if (!is_gone || group(*leader).followers().contains(id)) return;
    if (node.is_up) crash(id);
    ++node.disk;
    node.is_newcomer = true;
    node.is_suspect = node.has_lost_tail = false;
    node.durable_ballot = {};
    node.durable = TestLog{.history = History(Epoch{.configuration = configuration})};
    restart(id);
    for (auto& [other, refilling] : nodes) {
        if (refilling.refills_among.voters.empty()) continue;
        refilling.refills_among = all_voters();
        if (refilling.is_up) step(other, SetPossibleVoters{.among = refilling.refills_among});
    }
}

void TestCluster::crash(NodeId id) {
    Node& node = nodes.at(id);
    ensure(node.is_up, "only a live node dies");
    node.is_up = false;
    if (answers_from_memory) ++node.disk;
    node.is_suspect = node.is_suspect || answers_from_memory;
    std::uint64_t done = random.below(node.writing.size() + 1);
    while (done-- > 0) finish_write(node, false);
    if (!node.writing.empty() && random.chance(1, 2)) {
        DiskWrite& torn = node.writing.front();
        torn.values.resize(random.below(torn.values.size() + 1));
        torn.ballot.reset();
        // Recovery cannot tell that a torn write was not acknowledged.
        if (torn.write && !torn.values.empty()) node.is_suspect = true;
        finish_write(node, false);
    }
    node.writing.clear();
    node.group.reset();
    node.failure_detector.reset();
    node.log.reset();
}

void TestCluster::fail_writes(NodeId id) {
    Node& node = nodes.at(id);
    LogPosition left = node.durable->history.end();
    std::deque<DiskWrite> votes;
    for (const DiskWrite& writing : node.writing) {
        if (writing.install || writing.trim) return;
        if (writing.write) left = std::min(left, writing.write->keep);
        if (writing.ballot) votes.push_back(writing);
    }
    node.writing = std::move(votes);
    node.log->cut(left);
    node.writing.push_back(
        {.write = WriteLog{.keep = left, .epochs = {}, .from = left.end, .end = left}});
    start_disk(node);
    step(id, Lost{.end = left});
}

Instant TestCluster::clock(const Node& node) const {
    return {now.ns + node.skew_ns + now.ns / 1000 * node.drift};
}

void TestCluster::step(NodeId id, const Input& input, std::vector<Value> values) {
    Node& node = nodes.at(id);
    const Role before = node.group->role();
    const LogPosition commit_before = node.group->commit();
    Effects effects = node.group->step(clock(node), node.failure_detector->peers(), input);
    if (!node.group->is_refilling()) {
        node.refills_among = {};
        node.is_suspect = node.has_lost_tail = false;
    }
    // With disjoint election quorums, a restarted follower may have forgotten a later leader that
    // replaced uncommitted entries.
    const bool may_forget = node.group->history().configuration().voters.may_elect_disjoint();
    const bool has_old_disk = effects.forgetful && nodes.at(*effects.forgetful).disk == 0;
    if (has_old_disk && !may_forget && !answers_from_memory) ++forgetful;
    perform(node, effects, values);
    check(node, before, commit_before);
    wake(node);
}

bool TestCluster::propose(NodeId id) {
    Node& node = nodes.at(id);
    if (!node.is_up || !node.group->accepts_proposals()) return false;
    const LogPosition keep = node.log->history.end();
    std::vector<Value> values(1 + random.below(3));
    for (Value& value : values) value = ++last_value;
    node.log->add({}, values);
    const LogPosition end = node.log->history.end();
    node.writing.push_back(
        {.write = WriteLog{.keep = keep, .epochs = {}, .from = keep.end, .end = end},
         .values = values});
    answer_early(node);
    start_disk(node);
    step(id, Proposed{.end = end.end});
    return true;
}

void TestCluster::trim(NodeId id) {
    Node& node = nodes.at(id);
    const Offset start = node.log->history.start().end;
    const std::int64_t most = node.group->commit().end.since(start);
    if (most > 0) trim_to(id, start + random.between(1, most));
}

void TestCluster::trim_to(NodeId id, Offset to) {
    Node& node = nodes.at(id);
    if (to <= node.log->history.start().end) return;
    node.log->trim(to);
    node.writing.push_back({.trim = to});
    start_disk(node);
    step(id, Trimmed{.start = to});
}

void TestCluster::run_for(Duration span) {
    const Instant end = now + span;
    while (!events_.empty() && events_.top().at <= end) {
        const Event event = std::move(const_cast<Event&>(events_.top()));
        events_.pop();
        now = event.at;
        event.run();
    }
    now = end;
}

std::vector<NodeId> TestCluster::leaders() const {
    std::vector<NodeId> all;
    for (const auto& [id, node] : nodes) {
        if (node.is_up && node.group->role() == Role::kLeader) all.push_back(id);
    }
    return all;
}

std::optional<NodeId> TestCluster::leader() const {
    std::optional<NodeId> best;
    for (const NodeId id : leaders()) {
        if (!best || group(*best).term() < group(id).term()) best = id;
    }
    return best;
}

std::string TestCluster::describe() const {
    std::string text;
    for (const auto& [id, node] : nodes) {
        text += "\n" + std::to_string(id.value);
        if (!node.is_up) continue;
        const Group& g = *node.group;
        const auto put = [&](const char* name, std::int64_t value) {
            text += std::string(" ") + name + " " + std::to_string(value);
        };
        put("role", static_cast<int>(g.role()));
        put("refilling", g.is_refilling() ? 1 : 0);
        put("term", g.term().value);
        put("leader", g.leader() ? g.leader()->value : 0);
        put("last term", g.history().end().term.value);
        put("start", g.history().start().end.value);
        put("end", g.history().end().end.value);
        put("persisted", g.persisted().end.value);
        put("commit", g.commit().end.value);
        put("commit term", g.commit().term.value);
        const Configuration& configuration = g.history().configuration();
        for (const Voters* voters : {&configuration.voters, &configuration.outgoing}) {
            put("quorum", static_cast<std::int64_t>(voters->write_quorum));
            for (const Voter& voter : voters->members) put("of", voter.node.value);
        }
    }
    for (const auto& [id, node] : nodes) {
        if (!node.is_up) continue;
        for (const auto& [peer, progress] : node.group->followers()) {
            text += "\n" + std::to_string(id.value) + " -> " + std::to_string(peer.value) +
                    " state " + std::to_string(static_cast<int>(progress.state())) +
                    (progress.loading() ? " loading" : "") + " match " +
                    std::to_string(progress.match().term.value) + ":" +
                    std::to_string(progress.match().end.value) + " next " +
                    std::to_string(progress.next().term.value) + ":" +
                    std::to_string(progress.next().end.value) + " epochs";
        }
        for (const Epoch& epoch : node.group->history().epochs()) {
            text +=
                " " + std::to_string(epoch.term.value) + ":" + std::to_string(epoch.start.value);
        }
    }
    return text;
}

void TestCluster::at(Instant when, std::function<void()> run) {
    events_.push({.at = std::max(when, now), .order = ++order_, .run = std::move(run)});
}

void TestCluster::perform(Node& node, const Effects& effects, const std::vector<Value>& values) {
    if (effects.ballot) node.writing.push_back({.ballot = effects.ballot});
    if (effects.write) {
        const WriteLog& write = *effects.write;
        node.log->cut(write.keep);
        const auto wanted = static_cast<std::size_t>(write.end.end.since(write.from));
        ensure(wanted <= values.size(), "records to write came beside the message");
        const std::vector<Value> taken(values.end() - static_cast<std::ptrdiff_t>(wanted),
                                       values.end());
        node.log->add(write.epochs, taken);
        ensure(node.log->history.end() == write.end, "a write leads to the end that it names");
        node.writing.push_back({.write = write, .values = taken});
        answer_early(node);
    }
    if (effects.install) {
        restart_empty(node.log, *effects.install);
        node.writing.push_back({.install = effects.install});
    }
    start_disk(node);
    for (const Load& load : effects.loads) {
        at(now + milliseconds(random.between(0, faults.disk_ms_max)),
           [this, id = node.id, process = node.incarnation, load] {
               const Node& reader = nodes.at(id);
               if (reader.is_up && reader.incarnation == process) this->load(id, load);
           });
    }
    for (const Outgoing& outgoing : effects.messages) send(node, outgoing, values);
}

void TestCluster::load(NodeId id, const Load& load) {
    const Node& reader = nodes.at(id);
    const History& history = reader.log->history;
    if (load.from.end < history.start().end || load.until > history.end().end) {
        return step(id, LinkReset{.peer = load.to});
    }
    const Offset end = load.from.end + random.between(1, load.until.since(load.from.end));
    std::vector<Value> values;
    loaded_records += static_cast<std::uint64_t>(end.since(load.from.end));
    for (Offset o = load.from.end; o < end; ++o) {
        Value value = reader.log->at(o);
        const bool is_placeholder =
            load.extent == Extent::kOutline || (is_outlined_early && spreads_records);
        if (is_placeholder) value |= kOutlined;
        if (load.extent == Extent::kWhole) {
            const auto whole = find_whole(reader, o);
            if (!whole) return follow_start(id, load.to);
            value = *whole;
        }
        values.push_back(value);
    }
    step(id,
         Loaded{.to = load.to, .term = load.term, .from = load.from, .end = end, .bytes = 1 << 20},
         values);
}

/// Retention deleted the records, so a log that has only their placeholders advances its start too.
void TestCluster::follow_start(NodeId id, NodeId waiting) {
    Offset start;
    for (const auto& [other, node] : nodes) {
        if (node.is_up) start = std::max(start, node.log->history.start().end);
    }
    trim_to(id, std::min(start, nodes.at(id).group->commit().end));
    at(now + milliseconds(100), [this, id, waiting, process = nodes.at(id).incarnation] {
        const Node& node = nodes.at(id);
        if (node.is_up && node.incarnation == process) step(id, LinkReset{.peer = waiting});
    });
}

std::optional<Value> TestCluster::find_whole(const Node& reader, Offset offset) const {
    const auto held = [&](const std::optional<TestLog>& log) -> std::optional<Value> {
        if (!log || offset < log->history.start().end || offset >= log->history.end().end) {
            return {};
        }
        const Value value = log->at(offset);
        return (value & kOutlined) == 0 ? std::optional(value) : std::nullopt;
    };
    if (const auto own = held(reader.log)) return own;
    const Value wanted = reader.log->at(offset) & ~kOutlined;
    for (const auto& [id, node] : nodes) {
        const auto value = held(node.durable);
        if (node.is_up && value == wanted) return value;
    }
    return {};
}

std::size_t TestCluster::copies_of(Offset offset, NodeId node) const {
    std::size_t copies = 0;
    for (const NodeId voter : nodes.at(node).log->history.configuration().nodes()) {
        const TestLog& log = *nodes.at(voter).durable;
        // Offsets before the log start existed once and are no longer needed.
        const bool is_gone = offset < log.history.start().end;
        const bool is_here = !is_gone && offset < log.history.end().end;
        if (is_gone ||
            (is_here &&
             log.at(offset) == committed.at(static_cast<std::size_t>(offset.value)).first)) {
            ++copies;
        }
    }
    return copies;
}

void TestCluster::restart_empty(std::optional<TestLog>& log, const Install& install) {
    log = TestLog{.history = History(Epoch{.term = install.start.term,
                                           .start = install.start.end,
                                           .configuration = install.configuration})};
}

void TestCluster::send(Node& node, const Outgoing& outgoing, const std::vector<Value>& values) {
    const auto* append = std::get_if<Append>(&outgoing.message);
    const bool has_records = append != nullptr && append->previous.end < append->end.end;
    ensure(
        !has_records || std::cmp_equal(values.size(), append->end.end.since(append->previous.end)),
        "records that were read go beside the message");
    deliver(node.id, outgoing.to,
            [this, from = node.id, outgoing, values = has_records ? values : std::vector<Value>()] {
                step(outgoing.to, Received{.from = from, .message = outgoing.message}, values);
            });
}

void TestCluster::deliver(NodeId from, NodeId to, std::function<void()> run) {
    ++messages;
    const std::uint64_t copies = random.chance(faults.repeated_percent, 100) ? 2 : 1;
    for (std::uint64_t i = 0; i < copies; ++i) {
        if (random.chance(faults.lost_percent, 100)) continue;
        const bool is_late = random.chance(1, 50);
        const std::int64_t most = faults.delay_ms_max * (is_late ? 20 : 1);
        const std::uint64_t disks = nodes.at(from).disk + nodes.at(to).disk;
        at(now + microseconds(random.between(50, most * 1000)), [this, from, to, disks, run] {
            const bool is_lost = disks != nodes.at(from).disk + nodes.at(to).disk;
            if (nodes.at(to).is_up && !is_lost && !cut.contains({from, to})) run();
        });
    }
}

/// Acknowledges records before they are on disk. Epoch entries are always persisted first.
void TestCluster::answer_early(Node& node) {
    const bool has_epochs = std::ranges::any_of(node.writing, [](const DiskWrite& writing) {
        return writing.write && !writing.write->epochs.empty();
    });
    if (answers_from_memory && !has_epochs) report(node, node.writing.back());
}

void TestCluster::start_disk(Node& node) {
    if (node.is_disk_busy || node.writing.empty()) return;
    node.is_disk_busy = true;
    at(now + microseconds(random.between(20, faults.disk_ms_max * 1000 + 20)),
       [this, id = node.id, process = node.incarnation] {
           Node& writer = nodes.at(id);
           if (writer.is_up && writer.incarnation == process) finish_write(writer, true);
       });
    if (is_flush_skipped) report(node, node.writing.front());
}

void TestCluster::finish_write(Node& node, bool is_alive) {
    DiskWrite done = std::move(node.writing.front());
    node.writing.pop_front();
    if (done.ballot) node.is_newcomer = false;
    if (done.ballot && !is_vote_forgotten) node.durable_ballot = *done.ballot;
    if (done.write) {
        node.durable->cut(done.write->keep);
        node.durable->add(done.write->epochs, done.values);
    }
    if (done.install) restart_empty(node.durable, *done.install);
    if (done.trim) node.durable->trim(*done.trim);
    if (!is_alive) return;
    node.is_disk_busy = false;
    start_disk(node);
    if (!is_flush_skipped) report(node, done);
}

void TestCluster::report(Node& node, const DiskWrite& done) {
    at(now, [this, id = node.id, process = node.incarnation, done] {
        Node& writer = nodes.at(id);
        if (!writer.is_up || writer.incarnation != process) return;
        if (done.ballot) step(id, BallotPersisted{.ballot = *done.ballot});
        if (done.write) step(id, Persisted{.position = done.write->end});
        if (done.install) step(id, Installed{.start = done.install->start});
    });
}

void TestCluster::wake(Node& node) {
    const Instant deadline =
        std::min(node.group->next_deadline(), node.failure_detector->next_deadline());
    if (deadline == kNever) return;
    const Duration wait = std::max(deadline - clock(node), Duration{});
    const Instant when = now + wait + Duration{wait.ns / 50} + microseconds(1);
    if (node.wakes_at > now && node.wakes_at <= when) return;
    node.wakes_at = when;
    at(when, [this, id = node.id, process = node.incarnation] {
        Node& sleeper = nodes.at(id);
        if (sleeper.is_up && sleeper.incarnation == process) tick(sleeper);
    });
}

void TestCluster::tick(Node& node) {
    if (node.failure_detector->next_deadline() <= clock(node)) {
        heartbeat(node, node.failure_detector->tick(clock(node)));
    }
    if (node.group->next_deadline() <= clock(node)) step(node.id, Tick{});
    wake(node);
}

void TestCluster::heartbeat(Node& node, const FailureDetector::Effects& effects) {
    for (const FailureDetector::Outgoing& outgoing : effects.heartbeats) {
        deliver(node.id, outgoing.to, [this, from = node.id, outgoing] {
            Node& to = nodes.at(outgoing.to);
            heartbeat(to, to.failure_detector->received(clock(to), from, outgoing.heartbeat));
            wake(to);
        });
    }
    for (const NodeId peer : effects.changed) step(node.id, PeerChanged{.peer = peer});
}

void TestCluster::check(Node& node, Role before, LogPosition committed_before) {
    const Group& group = *node.group;
    ensure(group.history().end() == node.log->history.end(),
           "the machine knows where its log ends");
    if (group.role() == Role::kLeader && before != Role::kLeader) check_leader(node);
    if (group.commit().end > committed_before.end) check_commit(node, committed_before.end);
    for (const auto& [id, other] : nodes) check_lease(other);
}

void TestCluster::check_lease(const Node& node) const {
    if (may_lose_committed || !node.is_up) return;
    if (!node.group->may_serve_reads(clock(node), node.failure_detector->peers())) return;
    ensure(node.group->commit().end.value == static_cast<std::int64_t>(committed.size()),
           "who serves reads knows all that is committed");
}

void TestCluster::check_leader(Node& node) {
    const auto [at, is_new] = leader_of.try_emplace(node.group->term(), node.id);
    ensure(at->second == node.id, "a term has one leader");
    ensure(is_new, "a term has one leader, once");
    // Leader completeness.
    if (may_lose_committed) return;
    const History& history = node.log->history;
    ensure(history.end().end.value >= static_cast<std::int64_t>(committed.size()),
           "a leader has all that is committed");
    for (auto i = history.start().end.value; std::cmp_less(i, committed.size()); ++i) {
        ensure(
            (node.log->at(Offset(i)) & ~kOutlined) == committed[static_cast<std::size_t>(i)].first,
            "a leader has what is committed");
    }
}

void TestCluster::check_commit(Node& node, Offset from) {
    if (may_lose_committed) return;
    const TestLog& log = *node.log;
    const Offset first = std::max(from, log.history.start().end);
    for (Offset o = first; o < node.group->commit().end; ++o) {
        const auto index = static_cast<std::size_t>(o.value);
        const std::pair entry{log.at(o) & ~kOutlined, log.history.position_at(o).term};
        ensure(index <= committed.size(), "commits have no gaps");
        if (index == committed.size()) {
            committed.push_back(entry);
            // Some replicas may since have lost acknowledged records.
            const auto lost = std::ranges::count_if(
                nodes, [](const auto& one) { return !one.second.refills_among.voters.empty(); });
            const std::size_t held = copies_of(o, node.id) + static_cast<std::size_t>(lost);
            ensure(is_flush_skipped || !spreads_records ||
                       held >= log.history.configuration().voters.write_quorum,
                   "what is committed lies with a write quorum");
        } else {
            ensure(committed[index] == entry, "what is committed never changes");
        }
    }
}

namespace {

TEST_CASE("the harness notices two leaders of one term and a commit that changes") {
    TestCluster cluster(1);
    cluster.start(1, 1);
    cluster.leader_of[LeaderEpoch(0)] = NodeId(2);
    CHECK_THROWS_AS(cluster.run_for(seconds(1)), Broken);

    TestCluster other(1);
    other.start(1, 1);
    other.run_for(seconds(1));
    other.committed.push_back({Value{99}, LeaderEpoch(0)});
    CHECK_THROWS_AS(
        [&] {
            other.propose(NodeId(1));
            other.run_for(seconds(1));
        }(),
        Broken);
}

}  // namespace
}  // namespace dlog::consensus::raft
