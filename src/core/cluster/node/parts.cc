#include "node/parts.h"

#include <ranges>

#include "node/core.h"
#include "node/cross_core.h"

namespace dlog::node {

using port::Task;

Task<std::expected<void, std::string>> Part::start() {
    co_return {};
}

void Part::cancel() {}

Task<void> Part::stop() {
    co_return;
}

void Part::close() {}

void Part::release() {}

void Part::view_changed(const std::vector<coordination::DeletedTopic>& /*deleted_topics*/) {}

void Part::leadership_changed(TopicId /*topic*/) {}

std::vector<Call> Part::calls() {
    return {};
}

void Part::measure(MetricSums& /*sums*/) const {}

std::size_t next_part_number() {
    static std::size_t next = 0;
    DLOG_ASSERT(next < kPartTypesMax);
    return next++;
}

Parts::~Parts() {
    while (!all_.empty()) all_.pop_back();
}

void Parts::own(std::size_t number, std::unique_ptr<Part> part) {
    DLOG_ASSERT(by_number_[number] == nullptr, number);
    by_number_[number] = part.get();
    for (Call& call : part->calls()) {
        const std::uint16_t kind = call.kind;
        const bool is_new = calls_.emplace(kind, std::move(call)).second;
        DLOG_ASSERT(is_new, kind);
    }
    all_.push_back(std::move(part));
}

const Call* Parts::find_call(std::uint16_t kind) const {
    const auto found = calls_.find(kind);
    return found == calls_.end() ? nullptr : &found->second;
}

Task<std::expected<void, std::string>> start_parts(Core* home) {
    for (std::size_t at = 0; at < home->parts.all().size(); ++at) {
        for (Core* const core : home->shared.cores) {
            auto started = co_await on(
                home, core, [at](Core& there) { return there.parts.all().at(at)->start(); });
            if (!started) co_return started;
        }
    }
    co_return {};
}

Task<void> stop_parts(Core* home) {
    for (Core* const core : home->shared.cores) {
        co_await on(home, core, [](Core& there) {
            for (const auto& part : there.parts.all()) part->cancel();
        });
    }
    for (std::size_t at = home->parts.all().size(); at-- > 0;) {
        for (Core* const core : home->shared.cores) {
            co_await on(home, core, [at](Core& there) { return there.parts.all().at(at)->stop(); });
        }
    }
}

Task<void> end_work(Core* core) {
    core->stopping.raise();
    for (const auto& part : std::views::reverse(core->parts.all())) part->close();
    while (core->work.held() > 0) co_await core->work.left().wait();
    for (const auto& part : std::views::reverse(core->parts.all())) part->release();
}

}  // namespace dlog::node
