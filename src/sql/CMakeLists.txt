dlog_compile_separately(lockmanager/transaction.cc) # for its mutant

# The modules without DuckDB.
dlog_module(contract NOT_IN_NODE cluster_time held_records staged_commit staged_log staged_topics transaction_snapshot)
dlog_module(statements LIBRARIES pg_query NOT_IN_NODE live/cut_delta live/definition live/options live/progress
    live/record_counts live/resume_token live/time_index parser/ routines/)
dlog_module(pgtypes NOT_IN_NODE arrays binary calendar geometry network numbers ranges time_input types vectors zones)
dlog_module(builtins)
dlog_module(pgcatalog COLD)
include(${CMAKE_SOURCE_DIR}/cmake/facts.cmake)
dlog_embed_facts()
dlog_module(ddl COLD)
dlog_module(iceberg COLD)
dlog_module(wire)
dlog_module(backend)
dlog_module(hnsw)
if(NOT EXISTS ${CMAKE_SOURCE_DIR}/.cache/usearch)
    message(FATAL_ERROR "USearch is missing: run tools/setup/setup.sh build")
endif()
target_include_directories(dlog_hnsw SYSTEM PRIVATE ${CMAKE_SOURCE_DIR}/.cache/usearch/include)

include(${CMAKE_SOURCE_DIR}/cmake/nanoarrow.cmake)
dlog_engine_library(execution/o storage streaming)

dlog_module(remote)
dlog_module(runner)
dlog_module(lockmanager)
dlog_module(supervisor COLD_FILES column_counts column_sweeper commits/ddl databases engine_host requests/access_calls
    requests/ddl_calls requests/hidden_dependents session_list table_copies)
dlog_module(sqlnode COLD HOT postgres)
dlog_feature(sqlnode NODE sqlnode)

dlog_mutant(unlocked lockmanager/transaction.cc "send_confirm(node, &request))" "send_confirm(node, &request) || true)")
