# The rooms, folder by folder from the bottom up, as in layers.txt.
include(${CMAKE_SOURCE_DIR}/cmake/messages.cmake)
include(${CMAKE_SOURCE_DIR}/cmake/blake3.cmake)

# These files stay out of their modules' units. The canaries link a mutant in place of each of them, except the last,
# which has a compiler option of its own.
foreach(file cluster/consensus/quorum/quorums.cc cluster/consensus/raft/group_follower.cc
        cluster/consensus/raft/group_leader.cc cluster/coordination/transaction/producers.cc
        cluster/coordinators/marker_sender.cc log/storage/batches.cc log/storage/latest_records.cc log/storage/log.cc
        log/storage/producers.cc system/reactor/net_test.cc)
    list(APPEND DLOG_SEPARATE_FILES ${CMAKE_CURRENT_SOURCE_DIR}/${file})
endforeach()

dlog_room(base)

# format
dlog_room(codec LIBRARIES isal z lz4 zstd snappy)
dlog_room(record)
dlog_room(protocol MESSAGE_FILES 6 TEST_LIBRARIES dlog_protocol_cases)
dlog_generate_message_cases(protocol GROUPS 4)
dlog_room(unicode LIBRARIES unistring)
dlog_room(pattern LIBRARIES -l:libre2.a) # static: the shared library keeps its hooks to itself
dlog_room(digest LIBRARIES crypto TEST_LIBRARIES crypto)
dlog_room(schema)
dlog_room(hashing)
dlog_room(tablefile)
dlog_room(telemetry)

# system
dlog_room(port TEST_LIBRARIES dlog_sim)
dlog_room(reactor)
if(DLOG_SANITIZE MATCHES undefined)
    # One test uses up all file descriptors. UBSan needs some when it meets a class, so it has to meet the class in the
    # test before that, and not in the library afterwards.
    set_source_files_properties(system/reactor/net_test.cc PROPERTIES COMPILE_OPTIONS -fsanitize=vptr)
endif()
dlog_room(sandbox)
dlog_room(files)
dlog_room(sim)
dlog_room(tls LIBRARIES ssl crypto TEST_LIBRARIES dlog_sim ssl crypto)
dlog_room(http LIBRARIES nghttp2 TEST_LIBRARIES dlog_sim nghttp2)
dlog_room(objects COLD LIBRARIES -l:libpugixml.a TEST_LIBRARIES dlog_sim dlog_reactor)

# security
dlog_room(access)
dlog_room(ldap COLD)
dlog_room(sasl LIBRARIES idn TEST_LIBRARIES crypto)

# log
dlog_room(storage)
dlog_room(partition TEST_LIBRARIES dlog_sim)

# cluster
dlog_room(consensus)
dlog_room(metadata)
dlog_room(coordination)
dlog_room(peers TEST_LIBRARIES dlog_sim dlog_reactor)
dlog_room(replicas TEST_LIBRARIES dlog_sim)
dlog_room(node TEST_LIBRARIES dlog_sim)
dlog_room(control COLD TEST_LIBRARIES dlog_sim)
dlog_room(monitor COLD)
dlog_room(coordinators TEST_LIBRARIES dlog_sim)

dlog_room(client TEST_LIBRARIES dlog_sim)

# proofs
dlog_room(proof LIBRARIES dlog_blake3)
target_include_directories(dlog_proof PUBLIC ${CMAKE_SOURCE_DIR}/include)
dlog_verify_library()
dlog_room(sealing)
dlog_room(leaves)
dlog_room(ledger TEST_LIBRARIES dlog_sim)
dlog_room(keyrings TEST_LIBRARIES dlog_sim)

# copies
dlog_room(transfer TEST_LIBRARIES dlog_broker dlog_sim)
dlog_room(backup TEST_LIBRARIES dlog_broker dlog_sim)
dlog_room(mirror TEST_LIBRARIES dlog_broker dlog_sim)
dlog_room(repartition COLD)
dlog_room(mapped TEST_LIBRARIES dlog_sim)

# query
dlog_room(jsonpath)
dlog_room(sparql)
dlog_room(cypher)
dlog_room(migration COLD)
dlog_room(rows)
dlog_room(columnar)
dlog_room(iceberg COLD)
dlog_room(engine)
dlog_room(api)
dlog_room(promql TEST_LIBRARIES dlog_engine_testing)
dlog_room(alerting COLD LIBRARIES yaml)
include(${CMAKE_SOURCE_DIR}/cmake/alerts.cmake)
dlog_embed_rules()
dlog_room(pgcatalog COLD)
include(${CMAKE_SOURCE_DIR}/cmake/facts.cmake)
dlog_embed_facts()
dlog_room(ddl COLD)
dlog_room(live)
dlog_room(forms)
dlog_room(builtins)
dlog_room(jaeger)
dlog_room(logql)
dlog_room(parser LIBRARIES pg_query)
dlog_room(grants)
dlog_room(wire)
dlog_room(answers)
dlog_room(channel)
dlog_room(page)
dlog_room(remote)
include(${CMAKE_SOURCE_DIR}/cmake/duckdb.cmake)
dlog_duck_room()
dlog_room(sql TEST_LIBRARIES dlog_sim)

# servers
dlog_room(guard)
dlog_room(kafka SPLIT_AT handlers/j TEST_LIBRARIES dlog_sim)
dlog_room(web)
dlog_room(otlp)
dlog_room(alerts COLD)
dlog_room(postgres)
dlog_room(console COLD)
include(${CMAKE_SOURCE_DIR}/cmake/console.cmake)
dlog_embed_console()
dlog_room(observe TEST_LIBRARIES dlog_sim)

# program
dlog_room(runner TEST_LIBRARIES dlog_engine_testing)
add_executable(dlog-engine program/runner/engine_main.cc)
dlog_link_hot_first(dlog-engine dlog_runner)
set_target_properties(dlog-engine PROPERTIES
    RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}
    BUILD_WITH_INSTALL_RPATH ON
    INSTALL_RPATH "$ORIGIN")
dlog_room(broker TEST_LIBRARIES dlog_answers dlog_sim dlog_reactor crypto)
dlog_room(shell COLD LIBRARIES edit)
dlog_room(sdk TEST_LIBRARIES dlog_sim)
target_include_directories(dlog_sdk PUBLIC ${CMAKE_SOURCE_DIR}/include)
dlog_room(server COLD TEST_LIBRARIES dlog_sim dlog_remote)
dlog_room(cli COLD EXCEPT "records|bench" SPLIT_AT g)
target_compile_definitions(dlog_cli PRIVATE DLOG_VERSION="${PROJECT_VERSION}")
add_executable(dlog program/cli/program/dlog_main.cc)
dlog_link_hot_first(dlog dlog_cli)
set_target_properties(dlog PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
include(${CMAKE_SOURCE_DIR}/cmake/commit.cmake)
dlog_embed_commit(dlog)
# `dlog` does not depend on the engine, so that ./run can start the node while the engine compiles.
add_custom_target(programs DEPENDS dlog dlog-engine)

# Bugs that the tests of Raft and the simulator's checkers have to notice.
include(${CMAKE_SOURCE_DIR}/cmake/mutants.cmake)
dlog_mutant(terms consensus/raft/group_leader.cc "reached.term != ballot_.term || " "")
dlog_mutant(fence consensus/raft/group_leader.cc "of_set(configuration.outgoing)) : until"
    "of_set(configuration.outgoing)) : kNever")
dlog_mutant(quorum consensus/quorum/quorums.cc "granted) >= voters" "granted) + 1 >= voters")
dlog_mutant(undo storage/log.cc "producers_.apply(mark.undo)" "")
dlog_mutant(stable storage/log.cc "stable = std::min(stable, *open)" "(void)open")
dlog_mutant(aborted storage/log.cc "transactions_.add(*ended, producers_.first_open())" "(void)ended")
dlog_mutant(zombie storage/producers.cc "header.producer_epoch < state.epoch" "false")
dlog_mutant(marker coordinators/marker_sender.cc "if (is_written(errors[i]))" "if (is_written(errors[i]) || true)")
dlog_mutant(bump coordination/transaction/producers.cc ".epoch = now.epoch + 1}"
    ".epoch = is_new ? ProducerEpoch(0) : now.epoch}")
dlog_mutant(unmet storage/latest_records.cc "if (is_met) continue;" "if (is_met || true) continue;")
dlog_mutant(persisted consensus/raft/group_follower.cc "persisted_ = std::min(persisted_, keep)" "")
foreach(canary terms fence quorum)
    add_executable(test_consensus_${canary} $<TARGET_OBJECTS:test_consensus>
        $<TARGET_OBJECTS:dlog_doctest_main>)
    target_link_libraries(test_consensus_${canary} PRIVATE mutant_${canary} dlog_consensus)
endforeach()
