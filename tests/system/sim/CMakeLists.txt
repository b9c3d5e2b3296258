# The simulation of whole nodes: sim_seeds, and the same program with bugs that are planted in the product itself, which sim_seeds
# starts for the canaries of that name.
file(GLOB sim_sources CONFIGURE_DEPENDS *.cc)
list(FILTER sim_sources EXCLUDE REGEX "(trust_crc|_main)\\.cc$")
dlog_unite(sim_runs sim_sources)

set(sim_libraries dlog_sim dlog_atrest dlog_node_features)
add_library(sim_runs OBJECT ${sim_sources} seeds_main.cc)
target_link_libraries(sim_runs PRIVATE ${sim_libraries})
dlog_compile_as(sim_runs HOT NODE)
function(sim_program name)
    add_executable(${name})
    # Objects given here take the place of the libraries' own, which are then not linked.
    target_link_libraries(${name} PRIVATE ${ARGN} sim_runs ${sim_libraries})
    set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/src)
endfunction()
sim_program(sim_seeds)

# Every checksum is right.
add_library(sim_trusting_storage OBJECT ${CMAKE_SOURCE_DIR}/src/core/log/storage/batches.cc trust_crc.cc)
target_link_libraries(sim_trusting_storage PRIVATE dlog_record)
target_compile_options(sim_trusting_storage PRIVATE
    -include ${CMAKE_CURRENT_SOURCE_DIR}/trust_crc.h)
sim_program(sim_seeds_tail sim_trusting_storage dlog_strip_debug)
add_dependencies(sim_seeds sim_seeds_tail)

# The mutants that the CMakeLists.txt files in src/ define.
foreach(canary quorum undo persisted stable aborted zombie marker bump unmet early poll hasty
        unlisted trimmed stateless boundary undecided skipped torn guessed epoch clock slow cached stale
        unawaited unlocked roles)
    sim_program(sim_seeds_${canary} mutant_${canary})
    # Their failures are expected, so nobody reads their stack traces.
    target_link_options(sim_seeds_${canary} PRIVATE $<$<CONFIG:Release>:LINKER:--strip-all>)
    add_dependencies(sim_seeds sim_seeds_${canary})
endforeach()
# Either of the two checks alone handles a corrupt epoch.
target_link_libraries(sim_seeds_epoch PRIVATE mutant_epoch_check)
