#include "operators/plan_corrections.h"

#include "builtins/engine/corrected_functions.h"
#include "builtins/engine/sort_key_aggregates.h"
#include "duck/types/json_comparisons.h"
#include "duck/types/literals.h"
#include "duck/types/postgres_casts.h"
#include "translate/nested_nulls.h"
#include "translate/row_comparisons.h"

namespace dlog::duck {

void correct_expressions(duckdb::Binder& binder, duckdb::LogicalOperator& plan) {
    correct_nested_nulls(binder, plan);
    cast_row_fields(binder.context, plan);
    read_literals(binder.context, plan);
    check_aggregates(plan);
    correct_json_order(binder.context, plan);
    correct_sort_key_aggregates(binder.context, plan);
    correct_text_casts(binder.context, plan);
}

}  // namespace dlog::duck
