dlog_compile_separately(lockmanager/transaction.cc) # for its mutant

# The modules without DuckDB.
dlog_module(contract)
dlog_module(statements LIBRARIES pg_query)
dlog_module(pgtypes)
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
dlog_module(supervisor)
dlog_module(sqlnode COLD HOT postgres)
dlog_feature(sqlnode NODE sqlnode)

dlog_mutant(unlocked lockmanager/transaction.cc "send_confirm(node, &request))" "send_confirm(node, &request) || true)")
