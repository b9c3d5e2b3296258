dlog_compile_separately(federation/bft/machine.cc federation/bft/tally.cc federation/cometbft/validators.cc
    federation/member/member.cc) # for their mutants

dlog_module(federation)
dlog_module(federation/cli COLD)
include(${CMAKE_SOURCE_DIR}/cmake/libtorrent.cmake)
dlog_feature(federation COMMANDS federation/cli PROGRAM)

dlog_unit_canary(federation lock federation/bft/machine.cc "locked_round_ <= proposal->valid_round" "true")
dlog_unit_canary(federation restart federation/bft/machine.cc "vote.round == round_) {" "false) {")
dlog_unit_canary(federation certificate federation/bft/tally.cc "!has_quorum_ && is_quorum_for" "false && is_quorum_for")
dlog_unit_canary(federation quorum federation/cometbft/validators.cc "3 * power > 2 * total_power()" "2 * power >= total_power()")
dlog_unit_canary(federation durable federation/member/member.cc "last_entry == writes_.rend() ?" "true ?")
dlog_unit_canary(federation abstain federation/member/member.cc "!has_joined_ || is_abstaining() ||" "!has_joined_ ||")
