# The modules, directory by directory from the bottom up, as in layers.txt.
include(${CMAKE_SOURCE_DIR}/cmake/messages.cmake)
include(${CMAKE_SOURCE_DIR}/cmake/blake3.cmake)

# These files are excluded from unity builds. The canaries link a mutant in place of each of them, except the last,
# which has its own compiler option.
foreach(file cluster/consensus/quorum/quorums.cc cluster/consensus/raft/group_follower.cc
        cluster/consensus/raft/group_leader.cc cluster/coordination/transaction/producers.cc
        cluster/coordinators/batch_times.cc cluster/coordinators/marker_sender.cc cluster/snapshots/clock_poll.cc
        cluster/metadata/catalog/changes.cc cluster/metadata/catalog/sweep.cc cluster/node/health.cc cluster/replicas/replica.cc
        cluster/control/metadata_leases.cc cluster/snapshots/push.cc query/lockmanager/transaction.cc
        cluster/replicas/group_journal_open.cc cluster/replicas/replica_bounds.cc cluster/replicas/replica_log.cc
        log/storage/batches.cc
        log/storage/latest_records.cc log/storage/log.cc log/storage/producers.cc log/storage/recovery.cc
        log/partition/hybrid_clock.cc log/partition/tiered_log.cc
        copies/tiermanager/store_job.cc federation/bft/machine.cc federation/bft/tally.cc
        federation/cometbft/validators.cc federation/member/member.cc system/reactor/net_test.cc)
    list(APPEND DLOG_SEPARATE_FILES ${CMAKE_CURRENT_SOURCE_DIR}/${file})
endforeach()

dlog_module(base)

# format
dlog_module(codec LIBRARIES isal z lz4 zstd snappy)
dlog_module(record)
dlog_module(protocol MESSAGE_FILES 6 TEST_LIBRARIES dlog_protocol_cases)
dlog_generate_message_cases(protocol GROUPS 4)
dlog_module(unicode LIBRARIES unistring)
dlog_module(pattern LIBRARIES -l:libre2.a) # static: the shared library does not export its hooks
dlog_module(digest LIBRARIES crypto TEST_LIBRARIES crypto)
dlog_module(envelope)
dlog_module(schema)
dlog_module(cel)
dlog_module(rules)
dlog_module(cdc)
dlog_module(jsonschema)
dlog_module(serde)
dlog_module(idl COLD LIBRARIES -l:libprotobuf.a)
dlog_module(decoding TEST_LIBRARIES dlog_idl)
dlog_module(hashing)
dlog_module(hnsw)
if(NOT EXISTS ${CMAKE_SOURCE_DIR}/.cache/usearch)
    message(FATAL_ERROR "USearch is missing: run tools/setup/setup.sh build")
endif()
target_include_directories(dlog_hnsw SYSTEM PRIVATE ${CMAKE_SOURCE_DIR}/.cache/usearch/include)
dlog_module(tablefile)
dlog_module(histograms)
dlog_module(tsblock)
dlog_module(telemetry)
dlog_module(iceberg COLD)
dlog_module(columnar)
dlog_module(fulltext)

# system
dlog_module(port TEST_LIBRARIES dlog_sim)
dlog_module(reactor)
if(DLOG_SANITIZE MATCHES undefined)
    # One test exhausts the file descriptors. UBSan needs some the first time it checks a class, so that check must
    # happen earlier, in the test itself, and not later in the library.
    set_source_files_properties(system/reactor/net_test.cc PROPERTIES COMPILE_OPTIONS -fsanitize=vptr)
endif()
dlog_module(sandbox)
dlog_module(subprocess COLD TEST_LIBRARIES dlog_sim)
dlog_module(wasm)
dlog_module(transform TEST_LIBRARIES dlog_sim)
add_executable(dlog-functions system/transform/functions_main.cc)
target_link_libraries(dlog-functions PRIVATE dlog_transform)
set_target_properties(dlog-functions PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
dlog_module(files)
dlog_module(sim)
dlog_module(tls LIBRARIES ssl crypto TEST_LIBRARIES dlog_sim ssl crypto)
dlog_module(http LIBRARIES nghttp2 TEST_LIBRARIES dlog_sim nghttp2)
dlog_module(objects COLD LIBRARIES -l:libpugixml.a TEST_LIBRARIES dlog_sim dlog_reactor)
dlog_module(datafile)
dlog_module(atrest TEST_LIBRARIES dlog_sim)
dlog_module(kms COLD)
add_executable(dlog-pkcs11 system/kms/pkcs11_main.cc)
target_include_directories(dlog-pkcs11 SYSTEM PRIVATE /usr/include/p11-kit-1)
target_link_libraries(dlog-pkcs11 PRIVATE dlog_subprocess p11-kit)
set_target_properties(dlog-pkcs11 PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

# security
dlog_module(access)
dlog_module(ldap COLD)
dlog_module(sasl LIBRARIES idn TEST_LIBRARIES crypto)
dlog_module(capability)
dlog_module(oidc COLD)

# log
dlog_module(storage)
dlog_module(partition TEST_LIBRARIES dlog_sim)

# cluster
dlog_module(consensus)
dlog_module(metadata)
dlog_module(backupplan COLD)
dlog_module(compliance COLD)
dlog_module(delivery TEST_LIBRARIES dlog_broker dlog_sim)
dlog_module(topology COLD)
dlog_module(coordination)
dlog_module(primitives)
dlog_module(peers TEST_LIBRARIES dlog_sim dlog_reactor)
dlog_module(replicas TEST_LIBRARIES dlog_sim)
dlog_module(node TEST_LIBRARIES dlog_sim)
dlog_module(control COLD TEST_LIBRARIES dlog_sim)
dlog_module(monitor COLD)
dlog_module(coordinators TEST_LIBRARIES dlog_sim)
dlog_module(definitions)
dlog_module(splits COLD TEST_LIBRARIES dlog_client dlog_broker dlog_sim)
dlog_module(snapshots TEST_LIBRARIES dlog_broker dlog_sim)
dlog_module(issuers TEST_LIBRARIES dlog_client dlog_broker dlog_sim)
dlog_module(tenants COLD TEST_LIBRARIES dlog_broker dlog_sim)
dlog_module(planner)
dlog_module(autopilot COLD TEST_LIBRARIES dlog_broker dlog_sim)

dlog_module(client TEST_LIBRARIES dlog_sim)

# schemas
dlog_module(confluent COLD)
dlog_module(analyzer COLD)
add_executable(dlog-schemas schemas/analyzer/schemas_main.cc)
target_link_libraries(dlog-schemas PRIVATE dlog_analyzer)
set_target_properties(dlog-schemas PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
dlog_module(registry COLD TEST_LIBRARIES dlog_analyzer dlog_broker dlog_sim)
dlog_module(subjects)

# proofs
dlog_module(proof LIBRARIES dlog_blake3)
target_include_directories(dlog_proof PUBLIC ${CMAKE_SOURCE_DIR}/include)
dlog_verify_library()
dlog_module(sealing)
dlog_module(leaves)
dlog_module(ledger TEST_LIBRARIES dlog_sim)
dlog_module(keyrings TEST_LIBRARIES dlog_sim)

# copies
dlog_module(tier)
dlog_module(tiercoordinator COLD TEST_LIBRARIES dlog_broker dlog_sim)
dlog_module(tierreader TEST_LIBRARIES dlog_sim)
dlog_module(tiermanager COLD)
dlog_module(tierrecovery COLD)
dlog_module(transfer TEST_LIBRARIES dlog_broker dlog_sim)
dlog_module(backup TEST_LIBRARIES dlog_broker dlog_sim)
dlog_module(mirror TEST_LIBRARIES dlog_broker dlog_sim)
dlog_module(repartition COLD)
dlog_module(mapped TEST_LIBRARIES dlog_sim)

# federation
dlog_module(cometbft)
dlog_module(bft)
dlog_module(chain)
dlog_module(member TEST_LIBRARIES dlog_chain_testing)
dlog_module(dht COLD)
dlog_module(federator COLD TEST_LIBRARIES dlog_chain_testing dlog_broker dlog_sim)

# sql
dlog_module(locking)
dlog_module(contract)
dlog_module(names)
dlog_module(routines COLD)
dlog_module(pgtypes)
dlog_module(builtins)
dlog_module(pgcatalog COLD)
include(${CMAKE_SOURCE_DIR}/cmake/facts.cmake)
dlog_embed_facts()
dlog_module(parser LIBRARIES pg_query)
dlog_module(ddl COLD)
dlog_module(grants TEST_LIBRARIES dlog_routines)
dlog_module(live)
dlog_module(migration COLD)
dlog_module(rows)

# languages
dlog_module(jsonpath)
dlog_module(sparql)
dlog_module(cypher)

# observability
dlog_module(api)
dlog_module(packs TEST_LIBRARIES dlog_contract_testing)
dlog_module(promql TEST_LIBRARIES dlog_contract_testing)
dlog_module(template)
dlog_module(alerting COLD LIBRARIES yaml)
include(${CMAKE_SOURCE_DIR}/cmake/alerts.cmake)
dlog_embed_rules()
dlog_module(jaeger)
dlog_module(logql)

# engine
include(${CMAKE_SOURCE_DIR}/cmake/duckdb.cmake)
include(${CMAKE_SOURCE_DIR}/cmake/nanoarrow.cmake)
dlog_engine_library()

# query
dlog_module(wire)
dlog_module(backend)
dlog_module(ipc)
dlog_module(remote TEST_LIBRARIES dlog_idl)
dlog_module(lockmanager TEST_LIBRARIES dlog_broker dlog_sim)
dlog_module(gateway COLD TEST_LIBRARIES dlog_broker dlog_sim)
dlog_module(supervisor TEST_LIBRARIES dlog_sim)
dlog_module(publication COLD)
dlog_module(publisher COLD)

# servers
dlog_module(guard)
dlog_module(kafka SPLIT_AT handlers/j share/ TEST_LIBRARIES dlog_sim)
dlog_module(web)
dlog_module(assessment COLD)
dlog_module(deployments COLD)
dlog_module(actors COLD)
dlog_module(otlp)
dlog_module(alerts COLD)
dlog_module(packer)
dlog_module(pipelines TEST_LIBRARIES dlog_broker dlog_sim)
dlog_module(postgres)
dlog_module(wireguard COLD)
dlog_module(backuprunner COLD TEST_LIBRARIES dlog_broker dlog_sim)
dlog_module(console COLD)
include(${CMAKE_SOURCE_DIR}/cmake/console.cmake)
dlog_embed_console()
dlog_module(observe TEST_LIBRARIES dlog_sim)

# program
include(${CMAKE_SOURCE_DIR}/cmake/openssl.cmake)
dlog_module(runner TEST_LIBRARIES dlog_contract_testing)
add_executable(dlog-engine program/runner/engine_main.cc)
dlog_link_hot_first(dlog-engine dlog_runner)
dlog_check_overrides(dlog-engine)
set_target_properties(dlog-engine PROPERTIES
    RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}
    BUILD_WITH_INSTALL_RPATH ON
    INSTALL_RPATH "$ORIGIN;${DLOG_OPENSSL_RPATH}")
dlog_module(broker TEST_LIBRARIES dlog_backend dlog_sim dlog_reactor crypto)
dlog_module(shell COLD LIBRARIES edit)
dlog_module(hosting TEST_LIBRARIES dlog_broker dlog_sim)
target_include_directories(dlog_hosting PUBLIC ${CMAKE_SOURCE_DIR}/include)
dlog_module(sdk TEST_LIBRARIES dlog_sim)
target_include_directories(dlog_sdk PUBLIC ${CMAKE_SOURCE_DIR}/include)
dlog_module(actorpatterns COLD)
dlog_module(server COLD TEST_LIBRARIES dlog_sim dlog_remote)
dlog_module(cli COLD EXCEPT "records|bench" SPLIT_AT g)
target_compile_definitions(dlog_cli PRIVATE DLOG_VERSION="${PROJECT_VERSION}")
add_executable(dlog program/cli/program/dlog_main.cc)
dlog_link_hot_first(dlog dlog_cli)
set_target_properties(dlog PROPERTIES
    RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}
    BUILD_WITH_INSTALL_RPATH ON
    INSTALL_RPATH ${DLOG_OPENSSL_RPATH})
include(${CMAKE_SOURCE_DIR}/cmake/commit.cmake)
dlog_embed_commit(dlog)
# `dlog` does not depend on the engine, so that ./run can start the node while the engine compiles.
add_custom_target(programs DEPENDS dlog dlog-engine dlog-schemas)
add_custom_target(components DEPENDS dlog-functions dlog-pkcs11)
add_dependencies(programs components)
include(${CMAKE_SOURCE_DIR}/cmake/arrow.cmake)
include(${CMAKE_SOURCE_DIR}/cmake/libtorrent.cmake)

# Planted bugs that the Raft tests, the federation's tests and the simulator's checkers must detect.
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
dlog_mutant(early coordinators/batch_times.cc "std::max(latest, log->commit_times().index().latest())" "HybridTime{}")
dlog_mutant(poll snapshots/clock_poll.cc "HybridTime(reply->time))"
    "HybridTime(node == home->config.node_id ? reply->time : 0))")
dlog_mutant(hasty snapshots/push.cc "return Fate::kCommitted" "return Fate::kSettled")
dlog_mutant(persisted consensus/raft/group_follower.cc "persisted_ = std::min(persisted_, keep)" "")
dlog_mutant(unlisted tiermanager/store_job.cc "drop_limit_ = checked" "drop_limit_ = log_->high_watermark()")
dlog_mutant(trimmed tiermanager/store_job.cc "lists.trim(claim(), start)"
    "lists.trim(claim(), std::max(start, list_->end))")
dlog_mutant(stateless partition/tiered_log.cc "return storage::encode_checkpoint(image)" "return Buffer()")
dlog_mutant(boundary partition/tiered_log.cc "aborted.marker_offset >= request.from" "aborted.first_offset >= request.from")
dlog_mutant(undecided partition/tiered_log.cc "std::min(state_.last_stable_offset()," "std::min(state_.high_watermark,")
dlog_mutant(skipped partition/tiered_log.cc ": Error::kRemoteFailed" ": Error::kOffsetOutOfRange")
dlog_mutant(torn storage/recovery.cc "std::max(out_.integrity, integrity)"
    "integrity == LogIntegrity::kSuspect ? out_.integrity : integrity")
dlog_mutant(guessed storage/recovery.cc "is_checkpoint_corrupt_ || !listed_.empty()" "false")
dlog_mutant(epoch storage/recovery.cc "known_epochs_.epoch_of(header.last_offset())" "kNoEpoch")
dlog_mutant(epoch_check replicas/replica_log.cc "if (has_records &&" "if (false && has_records &&")
dlog_mutant(clock partition/hybrid_clock.cc "wall_at(offset_)" "ports_.clock.wall_now()")
dlog_mutant(slow partition/hybrid_clock.cc "wall_at(median_)" "ports_.clock.wall_now()")
dlog_mutant(cached replicas/replica.cc "is_suspect ? LogIntegrity::kSuspect : " "")
dlog_mutant(stale node/health.cc "end == kNever || core" "true || end == kNever || core")
dlog_mutant(unawaited control/metadata_leases.cc "clock.now() < lease_end &&" "false &&")
dlog_mutant(unlocked lockmanager/transaction.cc "send_confirm(node, &request))" "send_confirm(node, &request) || true)")
dlog_mutant(roles metadata/catalog/changes.cc "access_records(state, pending.access)" "access_records(state, {})")
foreach(canary terms fence quorum)
    add_executable(test_consensus_${canary} $<TARGET_OBJECTS:test_consensus>
        $<TARGET_OBJECTS:dlog_doctest_main>)
    target_link_libraries(test_consensus_${canary} PRIVATE mutant_${canary} dlog_consensus)
endforeach()

# dlog_unit_canary(MODULE NAME FILE OLD NEW): the program test_MODULE_NAME, which is test_MODULE with a mutant.
function(dlog_unit_canary module name)
    dlog_mutant(${module}_${name} "${ARGV2}" "${ARGV3}" "${ARGV4}")
    add_executable(test_${module}_${name} $<TARGET_OBJECTS:test_${module}> $<TARGET_OBJECTS:dlog_doctest_main>)
    get_target_property(libraries test_${module} LINK_LIBRARIES)
    target_link_libraries(test_${module}_${name} PRIVATE mutant_${module}_${name} ${libraries})
endfunction()
dlog_unit_canary(bft lock bft/machine.cc "locked_round_ <= proposal->valid_round" "true")
dlog_unit_canary(bft restart bft/machine.cc "vote.round == round_) {" "false) {")
dlog_unit_canary(bft certificate bft/tally.cc "!has_quorum_ && is_quorum_for" "false && is_quorum_for")
dlog_unit_canary(bft quorum cometbft/validators.cc "3 * power > 2 * total_power()" "2 * power >= total_power()")
dlog_unit_canary(member durable member/member.cc "last_entry == writes_.rend() ?" "true ?")
dlog_unit_canary(member abstain member/member.cc "!has_joined_ || is_abstaining() ||" "!has_joined_ ||")
dlog_unit_canary(broker purge metadata/catalog/sweep.cc "2 * count > std::ssize(one.replicas)" "count > 0")
dlog_unit_canary(broker outdated replicas/replica_bounds.cc "copied_from_ == source" "true")
dlog_unit_canary(replicas vote replicas/group_journal_open.cc "raft::choose_copy(copies)"
    "copies[0] ? 0 : raft::choose_copy(copies)")
dlog_unit_canary(snapshots push snapshots/push.cc "if (!before->transactions.empty())" "if (false)")
