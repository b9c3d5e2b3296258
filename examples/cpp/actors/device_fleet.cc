// device_fleet [BOOTSTRAP]: a flock knows which devices are online, each has a twin actor, and
// their readings flow through stages.

#include <dlog/admin.h>
#include <dlog/flock.h>
#include <dlog/reactive.h>
#include <dlog/sql.h>
#include <dlog/stages.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <random>

using namespace dlog::flocks;
using namespace std::chrono_literals;
namespace stages = dlog::stages;

struct Device {
    std::string room;
};

/// The server's view of one device. It outlasts the device's connections.
struct Twin {
    using Handles = dlog::Messages<Joined, Left, stages::Item<double>>;
    std::string status = "unknown";
    std::string room;
    std::optional<double> peak_celsius;

    void on(const Joined& joined) {
        status = "online";
        room = joined.data.as<Device>().value_or(Device{"unknown"}).room;
    }
    void on(const Left& left, dlog::ActorContext& context) {
        status = left.reason;
        if (status != "expired") return;
        context.emit({.topic = "plant_alerts", .key = context.key(), .value = "no heartbeat"});
    }
    void on(const stages::Item<double>& peak) { peak_celsius = peak.value; }
};

/// Returns the result's value, or ends the program with its error.
template <class T>
T must(dlog::Result<T> result) {
    if (!result) {
        std::fprintf(stderr, "error: %s\n", result.error().text.c_str());
        std::fflush(stdout);
        std::_Exit(1);
    }
    if constexpr (!std::is_void_v<T>) return *std::move(result);
}

/// Returns a new key, so that an example can run again.
std::string new_key(const std::string& prefix) {
    return prefix + "-" + std::to_string(std::random_device()());
}

/// Prints the first column of a query's first row, as soon as there is one.
void print_when_ready(dlog::Client& client, const std::string& query) {
    dlog::QueryRows rows = must(client.stream_sql(query));
    if (!rows.next()) must<void>(std::unexpected(rows.error()));
    std::puts(rows.get<std::string>(0).c_str());
}

void print_twin(dlog::Client& client, const std::string& device, const std::string& condition) {
    print_when_ready(client,
                     "SELECT concat_ws(' ', room, status, peak_celsius) FROM plant_twins_state "
                     "WHERE actor_id = '" +
                         device + "' AND " + condition);
}

int main(int argc, char** argv) {
    const char* const bootstrap = argc > 1 ? argv[1] : "127.0.0.1:9092";
    dlog::Client client = must(dlog::Client::connect(bootstrap));
    for (const char* topic : {"plant_readings", "plant_alerts"}) {
        constexpr int kTopicAlreadyExists = 36;
        auto created = client.admin().create_topic({.name = topic});
        if (!created && created.error().code != kTopicAlreadyExists) must(created);
    }

    // The server. Any number of processes can run this part.
    const dlog::HostOptions small{.partitions = 1};
    const Flock plant(client, "plant");
    const auto leases = must(plant.host(small));
    const auto twins = must(deploy<Twin>(plant, "plant_twins", small));

    // The first hop, from the topic to a mailbox, can repeat a reading, which a maximum tolerates.
    // A stage parses the readings, so that a malformed one becomes a dead letter.
    const auto peak = stages::fold<double>([](double a, double b) { return std::max(a, b); },
                                           -273.15, "plant_twins");
    const auto valid = stages::filter<double>([](double c) { return c <= 125; }, "plant_peaks");
    const auto parse = stages::map<std::string>(
        [](const std::string& tenths) { return std::stoi(tenths) / 10.0; }, "plant_valid");
    const auto peaks = must(client.host("plant_peaks", peak, small));
    const auto filters = must(client.host("plant_valid", valid, small));
    const auto parsers = must(client.host("plant_celsius", parse, small));

    const auto readings = must(dlog::reactive::mailbox_subscriber<dlog::Record>(
        client, "plant_celsius",
        [](const dlog::Record& record) {
            // An item that is not UTF-8 would end the stream, whereas null is a dead letter.
            const auto text = dlog::Json::from(record.value.text()).value_or(dlog::Json());
            return std::pair(record.key.text(), stages::Item{text});
        },
        {.max_lag = 1000, .downstream = {"plant_valid", "plant_peaks"}}));
    dlog::reactive::TopicPublisher source(client, {"plant_readings"}, {.group = "plant_ingest"});
    source.subscribe(readings);

    // A device that reports four readings, of which two are faulty, and then shuts down.
    const std::string boiler = new_key("boiler");
    {
        const dlog::Json data = must(dlog::Json::from(Device{"cellar"}));
        const Member member = must(plant.join(boiler, {.data = data, .lease = 10min}));
        std::puts(must(plant.members())[boiler].text().c_str());  // → {"room":"cellar"}
        dlog::Producer producer = must(client.producer());
        for (const char* tenths : {"612", "32767", "\xff", "655"}) {
            must(producer.send({.topic = "plant_readings", .key = boiler, .value = tenths}));
        }
        must(producer.flush(30s));
    }
    print_twin(client, boiler, "status = 'left' AND peak_celsius > 65");  // → cellar left 65.5

    // A device that loses its connection without leaving.
    const std::string freezer = new_key("freezer");
    std::optional<dlog::Client> connection = must(dlog::Client::connect(bootstrap));
    const Member member = must(Flock(*connection, "plant").join(freezer, {.lease = 1s}));
    connection.reset();
    print_twin(client, freezer, "status = 'expired'");  // → unknown expired

    must(readings->close());
}
