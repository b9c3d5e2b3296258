#include "direct/documents/document_plans.h"

#include <utility>

#include "direct/documents/member_plan.h"
#include "direct/documents/path_plan.h"

namespace dlog::duck {

SearchPasses with_document_passes(SearchPasses passes) {
    passes.prepare = [first = std::move(passes.prepare)](duckdb::ClientContext& context,
                                                         duckdb::LogicalOperator& plan) {
        first(context, plan);
        unnest_lateral_paths(context, plan);
    };
    passes.replace_scan = [first = std::move(passes.replace_scan)](
                              duckdb::ClientContext& context, duckdb::LogicalGet& scan,
                              std::span<duckdb::LogicalOperator* const> above) {
        auto rows = first(context, scan, above);
        if (!rows) rows = plan_member_lookup(context, scan, above);
        if (!rows) use_cached_paths(context, scan, above);
        return rows;
    };
    return passes;
}

}  // namespace dlog::duck
