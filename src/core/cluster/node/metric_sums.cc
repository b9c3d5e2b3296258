#include "node/metric_sums.h"

#include <algorithm>

#include "base/assert.h"
#include "node/metrics.h"

namespace dlog::node {

void MetricSums::add(const Metric& metric) {
    const auto known = std::ranges::find(metrics_, metric.name, &Metric::name);
    if (known == metrics_.end()) {
        metrics_.push_back(metric);
        return;
    }
    DLOG_ASSERT(known->type == metric.type && known->help == metric.help, metric.name);
    known->sum = metric.is_peak ? std::max(known->sum, metric.sum) : known->sum + metric.sum;
}

std::string MetricSums::text() const {
    std::string out;
    for (const Metric& metric : metrics_) {
        append_head(out, metric.name, metric.type, metric.help);
        out.append(metric.name).append(" ").append(std::to_string(metric.sum)).append("\n");
    }
    return out;
}

}  // namespace dlog::node
