dlog_module(proofs/node)
dlog_module(proofs/cli COLD)
dlog_feature(proofs NODE proofs/node COMMANDS proofs/cli)
