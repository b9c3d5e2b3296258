// patterns BOOTSTRAP COMMAND NAME...: the C++ side of tests/features/actors/cpp_patterns_test.py. A
// command that keeps running prints "ready", and ends with its standard input.

#include <dlog/flock.h>
#include <dlog/reactive.h>
#include <dlog/session.h>
#include <dlog/stages.h>

#include <cstdio>
#include <cstdlib>
#include <functional>
#include <future>
#include <string>
#include <vector>

namespace patterns {

using namespace dlog::sessions;
using Words = std::vector<std::string>;

constexpr auto kPatience = dlog::TimeSpan::seconds(600);

void say(const std::string& line) {
    std::puts(line.c_str());
    std::fflush(stdout);
}

template <class T>
T must(dlog::Result<T> result) {
    if (!result) say(std::string("error: ") + result.error().text.c_str()), std::_Exit(1);
    if constexpr (!std::is_void_v<T>) return *std::move(result);
}

/// Returns an empty string at the end of the input.
std::string read_word() {
    char word[64] = {};
    return std::scanf("%63s", word) == 1 ? word : "";
}

// clang-format off
struct Open {};
struct Add { int price; };
struct Back {};
struct Buy {};
struct Total { int sum; };
struct Empty {};
struct Receipt { int sum; };
struct Abort {};
// clang-format on

using Bought = Offer<Receive<Empty, Again<>>, Receive<Total, Receive<Receipt, End>>>;
using Filling =
    Loop<Choose<Send<Add, Receive<Total, Again<>>>, Send<Back, Again<1>>, Send<Buy, Bought>>>;
using Shopping = Loop<Send<Open, Filling>>;
static_assert(std::is_same_v<Dual<Dual<Shopping>>, Shopping>);

struct Cart {
    using Handles = dlog::Messages<Abort>;
    static constexpr dlog::Supervision kSupervision{.attempts = 1};
    Progress session;
    int sum = 0;

    Turn on(const Open&, auto reply) { return reply; }
    Turn on(const Back&, auto reply) { return sum = 0, std::move(reply); }
    Turn on(const Add& add, auto reply) {
        if (add.price < 0) return dlog::reject("negative price");
        if (add.price == 13) static_cast<void>(std::move(reply).send(Total{0}));
        return std::move(reply).send(Total{sum += add.price});
    }
    Turn on(const Buy&, auto reply) {
        if (sum == 0) return std::move(reply).send(Empty{});
        return std::move(reply).send(Total{sum}).send(Receipt{sum});
    }
    void on(const Abort&) { session.aborted = "closed"; }
};

template <class Protocol>
void buy(Channel<Protocol> filling) {
    must(must(std::move(filling).send(Buy{}))
             .receive([](Empty, auto) { return say("empty"), dlog::Result<void>(); },
                      [](Total, auto rest) {
                          auto [receipt, end] = must(std::move(rest).receive());
                          std::move(end).close();
                          return say("receipt " + std::to_string(receipt.sum)),
                                 dlog::Result<void>();
                      }));
}

void shop(const dlog::ActorRef& cart) {
    auto first = start<Shopping>(cart);
    auto opened = must(std::move(first).send(Open{}));
    say(std::move(first).send(Open{}).error().text.c_str());
    auto filling = must(must(std::move(opened).send(Back{})).send(Open{}));
    auto stale = *must(resume<Shopping>(cart)).after<Open>();
    for (const int price : {1, 2}) {
        auto total = must(must(std::move(filling).send(Add{price})).receive());
        say("total " + std::to_string(total.message.sum));
        filling = std::move(total.next);
    }
    say(std::move(stale).send(Add{4}).error().text.c_str());
    using Other = Send<Open, Receive<Total, End>>;
    auto other = *Session<Other>{cart, {.last = "Open"}}.after<Open>();
    say(std::move(other).receive().error().text.c_str());
    buy(std::move(filling));
}

/// Repeats one step with a short timeout for each word of the input.
void shop_with_timeout(const dlog::ActorRef& cart) {
    static_cast<void>(must(start<Shopping>(cart).send(Open{})));
    const Session<Shopping> session = must(resume<Shopping>(cart));
    for (say("ready"); !read_word().empty();) {
        say((*session.after<Open>()).send(Add{5}, dlog::TimeSpan::seconds(1)) ? "sent" : "failed");
    }
}

void resume_shopping(const dlog::ActorRef& cart) {
    auto added = must(resume<Shopping>(cart)).after<Open, Add>();
    if (!added) return say("elsewhere");
    buy(must(std::move(*added).receive()).next);
}

struct Diary {
    using Handles = dlog::Messages<dlog::flocks::Joined, dlog::flocks::Left, dlog::ActorMessage>;
    Words events;

    void on(const dlog::flocks::Joined& joined) {
        events.push_back("joined " + joined.data.text());
    }
    void on(const dlog::flocks::Left& left) { events.push_back(left.reason); }
    Words on(const dlog::ActorMessage&) { return events; }
};

void be_member(const dlog::flocks::Flock& flock, const Words& words) {
    const auto lease = dlog::TimeSpan::seconds(std::stoi(words[2]));
    const dlog::flocks::Member member = must(flock.join(
        words[1],
        {.data = must(dlog::Json::from(7)), .lease = lease, .timeout = dlog::TimeSpan()}));
    say("ready");
    for (std::string word; !(word = read_word()).empty();) {
        if (word == "session") say(member.session());
        if (word == "members") say(must(dlog::Json::from(must(flock.members()))).text());
        if (word == "state")
            say(Words{"held", "uncertain", "lost"}[static_cast<int>(member.state())]);
        if (word == "undeploy") must(flock.undeploy(words[0] + "_diary")), say("done");
    }
}

/// Prints each signal, and requests the numbers that it reads.
struct Printer final : dlog::reactive::Subscriber<dlog::Record> {
    void on_subscribe(std::shared_ptr<dlog::reactive::Subscription> given) override {
        subscription.set_value(std::move(given));
    }
    void on_next(const dlog::Record& record) override { say(std::string(record.value.text())); }
    void on_error(const dlog::Error& error) override { say(error.text.c_str()); }
    void on_complete() override { say("complete"); }
    std::promise<std::shared_ptr<dlog::reactive::Subscription>> subscription;
};

void print_topic(dlog::Client& client, const Words& words) {
    const auto printer = std::make_shared<Printer>();
    dlog::reactive::TopicPublisher source(client, {words[0]}, {.group = words[1]});
    source.subscribe(printer);
    const auto subscription = printer->subscription.get_future().get();
    say("ready");
    for (std::string word; !(word = read_word()).empty();) subscription->request(std::stoll(word));
}

/// Copies numbers from a topic to a mailbox or a topic, until the input or the stream ends.
void pump(dlog::Client& client, const Words& words) {
    using namespace dlog::reactive;
    const auto number = [](const dlog::Record& r) {
        return std::stoi(std::string(r.value.text()));
    };
    const auto item = [=](const dlog::Record& r) {
        return std::pair(r.key.text(), dlog::stages::Item{number(r)});
    };
    const auto copy = [=](const dlog::Record& r) { return Output{{}, std::to_string(number(r))}; };
    const bool to_mailbox = words[2] == "mailbox";
    const auto writer =
        must(to_mailbox ? mailbox_subscriber<dlog::Record>(client, words[1], item, {.max_lag = 20})
                        : topic_subscriber<dlog::Record>(client, words[1], copy, 7));
    dlog::Result<std::int64_t> written;
    {
        TopicPublisher source(client, {words[0]}, {.group = words[0]});
        source.subscribe(writer);
        say("ready");
        written = to_mailbox ? (read_word(), writer->close()) : writer->wait();
    }
    say(std::to_string(must(written)));
}

std::vector<dlog::ActorHost> host(dlog::Client& client, const Words& words) {
    namespace stages = dlog::stages;
    const dlog::HostOptions small{.partitions = 1};
    const std::string& name = words[1];
    const dlog::flocks::Flock flock(client, name);
    if (words[0] == "cart")
        return {must(dlog::sessions::host<Shopping, Cart>(client, name, small))};
    if (words[0] == "flock") return {must(flock.host(small))};
    if (words[0] == "diary") return {must(deploy<Diary>(flock, name + "_diary", small))};
    const auto square = stages::map<int>([](int n) { return n * n; }, name + "_python");
    const auto odd = stages::filter<int>([](int n) { return n % 2 == 1; }, name + "_sum");
    const auto sum = stages::fold<int>(std::plus(), std::int64_t{1000});
    return {must(client.host(name + "_sum", sum, small)),
            must(client.host(name + "_odd", odd, small)), must(client.host(name, square, small))};
}

}  // namespace patterns

int patterns_main(int argc, char** argv) {
    using namespace patterns;
    dlog::ClientOptions options;
    options.request_timeout = kPatience;
    dlog::Client client = must(dlog::Client::connect(argv[2], options));
    const std::string command = argv[3];
    const Words words(argv + 4, argv + argc);
    if (command == "shop") shop(client.actor(words[0], words[1]));
    if (command == "timeout") shop_with_timeout(client.actor(words[0], words[1]));
    if (command == "resume") resume_shopping(client.actor(words[0], words[1]));
    if (command == "member") be_member({client, words[0]}, words);
    if (command == "print") print_topic(client, words);
    if (command == "pump") pump(client, words);
    if (command == "host") {
        const auto hosts = patterns::host(client, words);
        say("ready"), read_word();
    }
    return 0;
}
