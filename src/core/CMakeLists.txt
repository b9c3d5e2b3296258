# The canaries link a mutant in place of each of these files, except the last, which has its own compiler option.
dlog_compile_separately(consensus/quorum/quorums.cc consensus/raft/group_follower.cc consensus/raft/group_leader.cc
    control/metadata_leases.cc coordination/transaction/producers.cc coordination/runtime/batch_times.cc
    coordination/runtime/marker_sender.cc metadata/catalog/changes.cc metadata/catalog/sweep.cc node/health.cc
    partition/hybrid_clock.cc partition/tiered_log.cc replicas/group_journal_open.cc replicas/replica.cc
    replicas/replica_bounds.cc replicas/replica_log.cc snapshots/clock_poll.cc snapshots/push.cc storage/batches.cc
    storage/latest_records.cc storage/log.cc storage/producers.cc storage/recovery.cc reactor/net_test.cc)

dlog_module(base)

# format
dlog_module(codec LIBRARIES isal z lz4 zstd snappy)
dlog_module(record)
dlog_module(protocol MESSAGE_FILES 6 TEST_LIBRARIES dlog_protocol_cases)
dlog_generate_message_cases(protocol GROUPS 4)
dlog_module(strings LIBRARIES unistring -l:libre2.a) # static: RE2's shared library does not export its hooks
dlog_module(crypto LIBRARIES crypto TEST_LIBRARIES crypto)
dlog_module(schema)
dlog_module(cel)
dlog_module(serde)
dlog_module(idl COLD LIBRARIES -l:libprotobuf.a)
dlog_module(merkle LIBRARIES dlog_blake3)
target_include_directories(dlog_merkle PUBLIC ${CMAKE_SOURCE_DIR}/sdk/cpp/include)
dlog_verify_library()
dlog_module(integrity)

# system
dlog_module(port)
dlog_module(reactor)
if(DLOG_SANITIZE MATCHES undefined)
    # One test exhausts the file descriptors. UBSan needs some the first time it checks a class, so that check must
    # happen earlier, in the test itself, and not later in the library.
    set_source_files_properties(system/reactor/net_test.cc PROPERTIES
        COMPILE_OPTIONS -fsanitize=vptr SKIP_PRECOMPILE_HEADERS ON)
endif()
dlog_module(subprocess COLD)
dlog_module(wasm)
dlog_component(dlog-functions wasm/transform/functions_main.cc dlog_wasm)
dlog_module(files)
dlog_module(sim)
dlog_module(tls LIBRARIES ssl crypto TEST_LIBRARIES ssl crypto)
dlog_module(http LIBRARIES nghttp2 TEST_LIBRARIES nghttp2)
dlog_module(objects COLD LIBRARIES -l:libpugixml.a)
include(${CMAKE_SOURCE_DIR}/cmake/arrow.cmake)
dlog_module(atrest)
dlog_component(dlog-pkcs11 atrest/kms/pkcs11_main.cc dlog_subprocess p11-kit)
target_include_directories(dlog-pkcs11 SYSTEM PRIVATE /usr/include/p11-kit-1)

# security
dlog_module(access)
dlog_module(sasl LIBRARIES idn TEST_LIBRARIES crypto)

# log
dlog_module(storage)
dlog_module(partition)

# cluster
dlog_module(consensus)
dlog_module(metadata)
dlog_module(coordination)
dlog_module(primitives)
dlog_module(replicas)
dlog_module(node)
dlog_module(control COLD)
dlog_module(coordination/runtime)
dlog_module(snapshots)
dlog_module(autopilot COLD HOT planner)

dlog_module(client COLD HOT . consumer producer)
dlog_module(transfer COLD_FILES access_plan apply_state catalog cluster_state create_copy describe_configs group_offsets
    inventory json pipeline_copies promote referenced_topics topics)

# servers
dlog_module(guard)
set(administration acls alter_replica_log_dirs client_quotas configs/ copies/alter_copies copies/describe_catalog
    delegation_tokens delete_records describe_cluster describe_log_dirs describe_producers describe_quorum
    describe_schemas elect_leaders group_admin reassignments rescue_partitions scram_users topics transaction_admin
    unregister_broker update_features)
list(TRANSFORM administration PREPEND handlers/)
dlog_module(kafka COLD_FILES ${administration} SPLIT_AT handlers/j share/)
dlog_module(web)
dlog_module(console COLD)
include(${CMAKE_SOURCE_DIR}/cmake/console.cmake)
dlog_embed_console()
dlog_module(broker TEST_LIBRARIES crypto)
dlog_module(daemon COLD)

# Planted bugs that the unit tests and the simulator's checkers must detect.
dlog_mutant(terms consensus/raft/group_leader.cc "reached.term != ballot_.term || " "")
dlog_mutant(fence consensus/raft/group_leader.cc "of_set(configuration.outgoing)) : until"
    "of_set(configuration.outgoing)) : kNever")
dlog_mutant(quorum consensus/quorum/quorums.cc "granted) >= voters" "granted) + 1 >= voters")
dlog_mutant(undo storage/log.cc "producers_.apply(mark.undo)" "")
dlog_mutant(stable storage/log.cc "stable = std::min(stable, *open)" "(void)open")
dlog_mutant(aborted storage/log.cc "transactions_.add(*ended, producers_.first_open())" "(void)ended")
dlog_mutant(zombie storage/producers.cc "header.producer_epoch < state.epoch" "false")
dlog_mutant(marker coordination/runtime/marker_sender.cc "if (is_written(errors[i]))" "if (is_written(errors[i]) || true)")
dlog_mutant(bump coordination/transaction/producers.cc ".epoch = now.epoch + 1}"
    ".epoch = is_new ? ProducerEpoch(0) : now.epoch}")
dlog_mutant(unmet storage/latest_records.cc "if (is_met) continue;" "if (is_met || true) continue;")
dlog_mutant(early coordination/runtime/batch_times.cc "std::max(latest, log->commit_times().index().latest())" "HybridTime{}")
dlog_mutant(poll snapshots/clock_poll.cc "HybridTime(reply->time))"
    "HybridTime(node == home->config.node_id ? reply->time : 0))")
dlog_mutant(hasty snapshots/push.cc "return Fate::kCommitted" "return Fate::kSettled")
dlog_mutant(persisted consensus/raft/group_follower.cc "persisted_ = std::min(persisted_, keep)" "")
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
dlog_mutant(unawaited control/metadata_leases.cc "retry.pause_unless_past(lease_end)" "retry.pause_unless_past({})")
dlog_mutant(roles metadata/catalog/changes.cc "access_records(state, pending.access)" "access_records(state, {})")
foreach(canary terms fence quorum)
    add_executable(test_consensus_${canary} $<TARGET_OBJECTS:test_consensus>
        $<TARGET_OBJECTS:dlog_doctest_main>)
    target_link_libraries(test_consensus_${canary} PRIVATE mutant_${canary} dlog_consensus)
endforeach()
dlog_unit_canary(broker purge metadata/catalog/sweep.cc "2 * count > std::ssize(one.replicas)" "count > 0")
dlog_unit_canary(broker outdated replicas/replica_bounds.cc "copied_from_ == source" "true")
dlog_unit_canary(replicas vote replicas/group_journal_open.cc "raft::choose_copy(copies)"
    "copies[0] ? 0 : raft::choose_copy(copies)")
dlog_unit_canary(snapshots push snapshots/push.cc "if (!before->transactions.empty())" "if (false)")
