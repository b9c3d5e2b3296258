#include "federation/cli/federator/driver.h"

#include <utility>

#include "base/log.h"

namespace dlog::federator {

namespace {

constexpr char kWriting[] = "write to the cluster";
constexpr Duration kSlowWrite = seconds(3);

}  // namespace

Driver::Driver(const port::Ports& ports, member::Config config, Recovered recovered,
               Archive& archive)
    : ports_(ports),
      member_(now(), std::move(config), std::move(recovered.state), std::move(recovered.journal)),
      links_(ports, member_.config().key, *this, archive) {}

Driver::Outcome Driver::step(const member::Input& input) {
    if (stopping.is_raised()) return {.serve = {}, .rejection = "the process is stopping"};
    member::Effects effects = member_.step(now(), input);
    // Everything is queued before any coroutine resumes, because that may step again.
    for (member::Write& write : effects.writes) writes_.push_back(std::move(write));
    links_.enqueue(effects);
    for (const auto& [message, detail] : effects.warnings)
        ports_.log.warn(message, {{"detail", detail}});
    if (is_armed() && deadline() > member_.deadline()) ports_.clock.disarm(*this);
    if (!is_armed()) ports_.clock.arm(*this, member_.deadline());
    links_.flush();
    changed.notify_all();
    return {effects.serve, std::move(effects.rejection)};
}

Task<void> Driver::write_all(Store& store) {
    while (!stopping.is_raised()) {
        if (writes_.empty()) {
            co_await changed.wait();
            continue;
        }
        const Store::Plan plan = store.plan(writes_);
        writing_since_ = ports_.clock.now();
        for (;;) {
            const auto written = co_await store.perform(plan);
            if (!written && is_fatal(written.error())) co_return stop(written.error());
            if (record_result(kWriting, written)) break;
            if (!co_await pause(milliseconds(200))) co_return;
        }
        writing_since_ = kNever;
        step(member::Persisted{plan.write_count});
    }
}

void Driver::stop(std::optional<client::Error> error) {
    if (stopping.is_raised()) return;
    failure_ = std::move(error);
    if (is_armed()) ports_.clock.disarm(*this);
    stopping.raise();
    changed.notify_all();
}

bool Driver::record_result(const std::string& activity, const Result<void>& result) {
    if (stopping.is_raised()) return result.has_value();
    if (result) {
        if (problems_.erase(activity) > 0) ports_.log.info("can " + activity + " again");
    } else if (const std::string text = result.error().text();
               std::exchange(problems_[activity], text) != text) {
        ports_.log.error("cannot " + activity, {{"error", text}});
    }
    return result.has_value();
}

std::vector<std::string> Driver::problems() const {
    std::vector<std::string> all;
    for (const auto& [activity, error] : problems_)
        all.push_back("cannot " + activity + ": " + error);
    if (writing_since_ < ports_.clock.now() - kSlowWrite && !problems_.contains(kWriting)) {
        all.emplace_back("a write to the cluster is taking more than 3 s");
    }
    return all;
}

}  // namespace dlog::federator
