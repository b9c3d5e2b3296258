#include "federation/member/testing_network.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "federation/chain/actions.h"
#include "federation/chain/testing_federation.h"

namespace dlog::member::testing {

using chain::testing::key_of;
using chain::testing::member_name;

Network::Network(std::uint64_t seed, chain::CharterPtr genesis)
    : random(seed),
      genesis_(std::move(genesis)),
      first_state_(std::make_shared<chain::State>(chain::genesis_state(genesis_).value())) {
    for (int key = 0; key < std::ssize(genesis_->members); ++key) add(key);
}

Process& Network::add(int key, std::vector<std::string> seeds) {
    return processes.emplace_back(
        Process{key, member_name(key) + ":1", Fault::kNone, std::move(seeds)});
}

Now Network::clock_of(const Process& process) const {
    constexpr std::int64_t kEpochMs = 1'800'000'000'000;
    return {now_, Timestamp{kEpochMs + (now_ + process.clock_skew).ns / 1'000'000}};
}

void Network::start(Process& process, bool forces_voting) {
    DLOG_ASSERT(process.member == nullptr);
    Journal journal;
    for (const Buffer& entry : process.disk.journal)
        journal.apply(chain::decode<JournalEntry>(entry).value());
    chain::State state = chain::decode_state(journal.checkpoint).value_or(*first_state_);
    if (state.height > process.height()) state = *first_state_;
    while (state.height < process.height()) {
        const Decision& next = process.disk.blocks[static_cast<std::size_t>(state.height)];
        state = chain::replay_block(state, next.executed->block).value().state;
    }
    process.member = std::make_unique<Member>(clock_of(process),
                                              Config{key_of(process.key), genesis_, process.address,
                                                     process.seeds, forces_voting, random.next()},
                                              std::make_shared<chain::State>(std::move(state)),
                                              std::move(journal));
    step(process, Tick());
}

void Network::start_all() {
    for (Process& process : processes) {
        if (process.member == nullptr) start(process);
    }
}

void Network::restore(Process& process, Disk backup, bool is_declared) {
    process.disk = std::move(backup);
    const JournalEntry abstention = Abstention{clock_of(process).wall.ms};
    if (is_declared) process.disk.journal.push_back(chain::encode(abstention));
}

void Network::crash(Process& process) {
    process.member.reset();
    ++process.life;
    process.writes.clear();
    process.tick_at = kNever;
    process.outbox_epoch = -1;
    for (const auto& [link, end] : std::map(ends_)) {
        if (end.process == &process) close(link);
    }
}

void Network::cut(Process& left, Process& right) {
    cuts_.insert({{&left, &right}, {&right, &left}});
}

void Network::write(Process& process) {
    process.outbox.push_back(process.address + '/' + std::to_string(process.outbox.size()));
    if (process.member != nullptr) forward(process);
}

std::string Network::submit(Process& process, std::vector<std::string> words) {
    const chain::State& state = *process.member->state();
    const std::string account = member_name(process.key);
    const std::int64_t nonce =
        chain::find_action(words[0])->uses_nonce() ? state.accounts.at(account).nonce : 0;
    chain::Transaction transaction{
        state.chain_id, account, nonce, words[0], {words.begin() + 1, words.end()}};
    transaction.sign(key_of(process.key));
    return step(process, Submit{transaction}).rejection.value_or("");
}

void Network::inject(Process& from, Process& to, Buffer bytes) {
    for (const auto& [link, end] : ends_) {
        const auto other = ends_.find(end.other);
        if (end.process == &from && other != ends_.end() && other->second.process == &to)
            transmit(link, bytes);
    }
}

void Network::run_for(Duration span) {
    static_cast<void>(run_until([] { return false; }, span));
}

bool Network::run_until(const std::function<bool()>& is_done, Duration limit) {
    for (const Instant end = now_ + limit; !is_done();) {
        if (now_ >= end || !violation.empty()) return false;
        const Instant until = std::min(end, now_ + milliseconds(50));
        while (!events_.empty() && events_.begin()->first <= until) {
            auto event = events_.extract(events_.begin());
            now_ = std::max(now_, event.key());
            event.mapped()();
        }
        now_ = until;
    }
    return true;
}

bool Network::has_converged() {
    std::vector<const Process*> correct;
    for (const Process& process : processes) {
        if (process.fault == Fault::kNone && process.member != nullptr) correct.push_back(&process);
    }
    const Process& slowest = **std::ranges::min_element(correct, {}, &Process::height);
    std::map<std::string, std::vector<std::string>> by_origin;
    for (const Decision& decision : slowest.disk.blocks) {
        for (const std::string& value : chain::testing::values_of(decision.executed->records)) {
            by_origin[value.substr(0, value.find('/'))].push_back(value);
        }
    }
    return std::ranges::all_of(correct, [&](const Process* process) {
        const std::vector<std::string>& agreed = by_origin[process->address];
        if (std::ranges::mismatch(agreed, process->outbox).in1 != agreed.end())
            violation = "exactly once";
        return agreed == process->outbox;
    });
}

void Network::at(Instant time, Process& process, std::function<void()> event) {
    events_.emplace(time, [&process, life = process.life, event = std::move(event)] {
        if (process.life == life && process.member != nullptr) event();
    });
}

Effects Network::step(Process& process, const Input& input) {
    Effects effects = process.member->step(clock_of(process), input);
    const bool was_idle = process.writes.empty();
    process.writes.insert(process.writes.end(), effects.writes.begin(), effects.writes.end());
    if (was_idle && !process.writes.empty()) {
        at(now_ + process.write_latency, process, [this, &process] { persist(process); });
    }
    for (const auto& [link, bytes] : effects.sends) send(process, link, bytes);
    for (const auto& [link, reason] : effects.closes) {
        const auto end = ends_.find(link);
        const auto other = end == ends_.end() ? end : ends_.find(end->second.other);
        if (reason.contains("violation")) process.warnings.push_back(reason);
        if (reason.contains("violation") && other != ends_.end() &&
            other->second.process->fault == Fault::kNone) {
            violation = "a correct peer is never banned: " + reason;
        }
        close(link);
    }
    for (const Dial& wanted : effects.dials) dial(process, wanted);
    for (const Effects::Warning& warning : effects.warnings)
        process.warnings.emplace_back(warning.message);
    if (effects.serve) serve(process, *effects.serve);
    if (const Instant deadline = process.member->deadline(); deadline < process.tick_at) {
        at(process.tick_at = deadline, process, [this, &process, deadline] {
            if (process.tick_at != deadline) return;
            process.tick_at = kNever;
            step(process, Tick());
        });
    }
    forward(process);
    return effects;
}

void Network::forward(Process& process) {
    const Member& member = *process.member;
    if (process.outbox.empty() || !member.wants_run()) return;
    if (std::exchange(process.outbox_epoch, member.outbox_epoch()) != member.outbox_epoch()) {
        process.forwarded =
            static_cast<std::size_t>(member.state()->members.at(member.name()).outbox.next_offset);
    }
    if (process.forwarded >= process.outbox.size()) return;
    const auto first = process.outbox.begin() + static_cast<std::int64_t>(process.forwarded);
    const auto last = first + random.between(1, process.outbox.end() - first);
    process.forwarded += static_cast<std::size_t>(last - first);
    step(process, Forward{process.outbox_epoch,
                          chain::testing::make_run(member.state()->charter, {first, last},
                                                   first - process.outbox.begin())});
}

void Network::persist(Process& process) {
    const Write write = std::move(process.writes.front());
    process.writes.pop_front();
    if (!process.writes.empty())
        at(now_ + process.write_latency, process, [this, &process] { persist(process); });
    if (write.is_checkpoint) process.disk.journal.clear();
    if (!write.decision) {
        process.disk.journal.push_back(write.entry);
    } else {
        const chain::State& state = *write.decision->executed->after;
        process.disk.blocks.push_back(*write.decision);
        if (state.height != process.height()) violation = "consecutive heights";
        if (decided_.try_emplace(state.height, state.last_block).first->second !=
            state.last_block) {
            violation = "agreement";
        }
    }
    step(process, Persisted{1});
}

void Network::dial(Process& process, const Dial& wanted) {
    std::vector<Process*> targets;
    for (Process& other : processes) {
        if (other.address == wanted.address && other.member != nullptr &&
            !cuts_.contains({&process, &other})) {
            targets.push_back(&other);
        }
    }
    if (targets.empty()) return;
    Process& target = *targets[random.below(targets.size())];
    const LinkId outbound = ++last_link_;
    const LinkId inbound = ++last_link_;
    ends_[outbound] = {&process, inbound};
    ends_[inbound] = {&target, outbound};
    at(now_, process, [=, this, &process, key = target.member->config().key.public_key()] {
        step(process, Connected{outbound, key, wanted});
    });
    at(now_, target, [=, this, &target, key = process.member->config().key.public_key()] {
        step(target, Connected{inbound, key});
    });
}

void Network::close(LinkId link) {
    const auto closed = ends_.extract(link);
    const auto other = closed ? ends_.find(closed.mapped().other) : ends_.end();
    if (other == ends_.end()) return;
    Process& process = *other->second.process;
    at(std::max(now_, closed.mapped().last_arrival), process, [this, &process, id = other->first] {
        ends_.erase(id);
        step(process, Disconnected{id});
    });
}

void Network::transmit(LinkId link, Buffer bytes) {
    const auto from = ends_.find(link);
    const auto to = from == ends_.end() ? from : ends_.find(from->second.other);
    if (to == ends_.end()) return;
    Process& sender = *from->second.process;
    Process& receiver = *to->second.process;
    if (cuts_.contains({&sender, &receiver})) {
        // Only the receiver's side ends, so the sender notices later, as it would by a timeout.
        at(now_ + seconds(2), sender, [this, &sender, link] { step(sender, Disconnected{link}); });
        return close(link);
    }
    if (filter && !filter(sender, receiver, chain::decode<Message>(bytes).value_or(Message())))
        return;
    trace = chain::hash_of(trace, now_.ns, link, bytes);
    Instant& arrival = from->second.last_arrival;
    arrival = std::max(arrival, now_ + nanoseconds(random.between(0, latency_max.ns)));
    at(arrival, receiver, [this, &receiver, id = to->first, bytes] {
        if (receiver.fault == Fault::kReplay) receiver.overheard.push_back(bytes);
        if (receiver.fault == Fault::kWithhold && bytes.data()[0] == Message(chain::Run()).index())
            return;
        if (!ends_.contains(id)) return;
        ends_[id].inbox.push_back(bytes);
        deliver(receiver, id);
    });
}

void Network::deliver(Process& receiver, LinkId link) {
    if (!ends_.contains(link)) return;
    if (receiver.member->is_congested()) {
        return at(now_ + milliseconds(50), receiver,
                  [this, &receiver, link] { deliver(receiver, link); });
    }
    const Buffer bytes = ends_[link].inbox.front();
    ends_[link].inbox.pop_front();
    if (bytes.size() <= receiver.member->message_bytes_max(link))
        step(receiver, Received{link, bytes});
}

void Network::send(Process& process, LinkId link, Buffer bytes) {
    const Message message = chain::decode<Message>(bytes).value();
    const bool is_hello = std::holds_alternative<Hello>(message);
    if (process.fault == Fault::kNone) check_signatures(process, message);
    if (process.fault == Fault::kEquivocate && (link / 2) % 2 == 0)
        return equivocate(process, link, message);
    if (process.fault == Fault::kWithhold && !is_hello && random.chance(1, 8)) return;
    transmit(link, std::move(bytes));
    if (process.fault == Fault::kReplay && !process.overheard.empty()) {
        const Buffer& old = process.overheard[random.below(process.overheard.size())];
        if (old.data()[0] >= Message(Status()).index()) transmit(link, old);
    }
}

void Network::check_signatures(const Process& process, const Message& message) {
    const auto note = [&](Height height, Round round, int step, const std::optional<Hash>& value) {
        const auto earlier = signed_.try_emplace({process.key, height, round, step}, value).first;
        if (earlier->second != value) violation = "nothing is signed twice";
    };
    const PublicKey& key = process.member->config().key.public_key();
    if (const auto* const proposal = std::get_if<cometbft::Proposal>(&message)) {
        if (cometbft::verifies(key, as_bytes(proposal->signed_bytes(first_state_->chain_id)),
                               proposal->signature)) {
            note(proposal->height, proposal->round, 0, proposal->value);
        }
    } else if (const auto* const votes = std::get_if<Votes>(&message)) {
        const auto before = static_cast<std::size_t>(votes->votes.front().height - 1);
        const auto& blocks = process.disk.blocks;
        const chain::State& state = before < blocks.size() ? *blocks[before].executed->before
                                    : blocks.empty()       ? *first_state_
                                                           : *blocks.back().executed->after;
        for (const cometbft::Vote& vote : votes->votes) {
            if (state.height + 1 != vote.height || vote.validator != state.validators.find(key))
                continue;
            note(vote.height, vote.round, std::to_underlying(vote.type), vote.value);
        }
    }
}

/// Replaces the process's own votes, and its own blocks by ones that are a millisecond later.
void Network::equivocate(Process& process, LinkId link, Message message) {
    const chain::PrivateKey& key = process.member->config().key;
    const std::string& chain_id = first_state_->chain_id;
    if (auto* const votes = std::get_if<Votes>(&message)) {
        for (cometbft::Vote& vote : votes->votes) {
            if (!vote.is_signed_by(key.public_key(), chain_id)) continue;
            if (vote.value && alternatives_.contains(*vote.value)) {
                vote.value = alternatives_[*vote.value];
            } else {
                vote.value = vote.value ? std::nullopt : std::optional(Hash{1});
            }
            vote.signature = key.sign(as_bytes(vote.signed_bytes(chain_id)));
        }
    } else if (std::holds_alternative<cometbft::Proposal>(message)) {
        process.overheard = {encode_message(message)};
        return;
    } else if (auto* const block = std::get_if<chain::Block>(&message);
               block && !process.overheard.empty()) {
        auto proposal =
            std::get<cometbft::Proposal>(chain::decode<Message>(process.overheard[0]).value());
        if (block->header.proposer == cometbft::address_of(key.public_key())) {
            ++block->header.time_ms;
            proposal.value = alternatives_[proposal.value] = block->header.hash();
            proposal.signature = key.sign(as_bytes(proposal.signed_bytes(chain_id)));
        }
        transmit(link, encode_message(proposal));
    }
    transmit(link, encode_message(message));
}

void Network::serve(Process& process, const Effects::Serve& blocks) {
    for (Height height = blocks.from; height <= blocks.to && height < blocks.from + 16; ++height) {
        const auto& [executed, commit] =
            process.disk.blocks.at(static_cast<std::size_t>(height - 1));
        const auto runs = chain::extract_runs(executed->block, executed->records.view());
        send(process, blocks.link, encode_message(Decided{executed->block, commit, runs.value()}));
    }
    send(process, blocks.link, encode_message(BlocksEnd()));
}

}  // namespace dlog::member::testing
