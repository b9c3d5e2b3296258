/// A simulated federation: real `Member` machines with real signatures, on links and disks that one
/// seed controls. Every message and write is checked as it happens.
///
/// Links are ordered, and break instead of losing messages. A crash loses the unfinished writes.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "base/random.h"
#include "federation/member/member.h"

namespace dlog::member::testing {

/// How a process departs from the protocol.
enum class Fault : std::uint8_t {
    kNone,
    kEquivocate,  ///< Sends other votes and blocks to half of its peers.
    kWithhold,    ///< Drops messages at random, and ignores the others' runs.
    kReplay,      ///< Repeats old messages of anyone.
    kTwin,        ///< Runs twice with one key, each copy with its own disk and peers.
};

struct Disk {
    std::vector<Decision> blocks;
    std::vector<Buffer> journal;
};

struct Process {
    int key = 0;  ///< See `chain::testing::key_of`.
    std::string address;
    Fault fault = Fault::kNone;
    std::vector<std::string> seeds = {};
    Duration clock_skew = {};
    Duration write_latency = milliseconds(2);
    Disk disk = {};
    std::vector<std::string> outbox = {};

    /// Null while the process is down.
    std::unique_ptr<Member> member = nullptr;
    std::uint64_t life = 0;
    std::deque<Write> writes = {};
    Instant tick_at = kNever;
    std::int64_t outbox_epoch = -1;
    std::size_t forwarded = 0;
    std::vector<Buffer> overheard = {};
    std::vector<std::string> warnings = {};

    [[nodiscard]] Height height() const { return std::ssize(disk.blocks); }
};

class Network {
  public:
    /// Adds the genesis' members, which are not started yet.
    Network(std::uint64_t seed, chain::CharterPtr genesis);

    Process& add(int key, std::vector<std::string> seeds = {});
    [[nodiscard]] Process& operator[](std::size_t index) { return processes.at(index); }
    void start(Process& process, bool forces_voting = false);
    void start_all();
    /// Replaces the disk of a process that is down. `is_declared` is the option --restored.
    void restore(Process& process, Disk backup, bool is_declared);
    void crash(Process& process);
    /// Breaks the link between two processes and prevents new ones, until `heal`.
    void cut(Process& left, Process& right);
    void heal() { cuts_.clear(); }

    /// Appends a unique value to the outbox.
    void write(Process& process);
    /// Signs with the process's key for its account. Returns the rejection, or an empty string.
    std::string submit(Process& process, std::vector<std::string> words);
    /// Sends arbitrary bytes on the link between two processes, if there is one.
    void inject(Process& from, Process& to, Buffer bytes);

    void run_for(Duration span);
    [[nodiscard]] bool run_until(const std::function<bool()>& is_done,
                                 Duration limit = seconds(300));
    /// True if each correct process has each correct member's outbox, once and in order.
    [[nodiscard]] bool has_converged();

    [[nodiscard]] Instant now() const { return now_; }

    Random random;
    std::deque<Process> processes;
    Duration latency_max = milliseconds(20);
    /// Drops the messages for which it returns false.
    std::function<bool(const Process& from, const Process& to, const Message&)> filter;
    /// The first violated property, or empty.
    std::string violation;
    /// A hash of all messages so far.
    Hash trace = {};

  private:
    struct End {
        Process* process = nullptr;
        LinkId other = 0;
        Instant last_arrival = {};
        /// Arrived messages, which wait while the process is congested.
        std::deque<Buffer> inbox = {};
    };

    void at(Instant time, Process& process, std::function<void()> event);
    [[nodiscard]] Now clock_of(const Process& process) const;
    Effects step(Process& process, const Input& input);
    void forward(Process& process);
    void persist(Process& process);
    void dial(Process& process, const Dial& wanted);
    void close(LinkId link);
    void send(Process& process, LinkId link, Buffer bytes);
    void deliver(Process& receiver, LinkId link);
    void transmit(LinkId link, Buffer bytes);
    void check_signatures(const Process& process, const Message& message);
    void equivocate(Process& process, LinkId link, Message message);
    void serve(Process& process, const Effects::Serve& blocks);

    const chain::CharterPtr genesis_;
    const chain::StatePtr first_state_;
    Instant now_;
    std::multimap<Instant, std::function<void()>> events_;
    std::map<LinkId, End> ends_;
    LinkId last_link_ = 0;
    /// The second block that an equivocator has proposed in place of each.
    std::map<Hash, Hash> alternatives_;
    std::set<std::pair<const Process*, const Process*>> cuts_;
    /// The hash of each height's block, and what each key has signed in each step.
    std::map<Height, Hash> decided_;
    std::map<std::tuple<int, Height, Round, int>, std::optional<Hash>> signed_;
};

}  // namespace dlog::member::testing
