dlog_module(mirror)
dlog_feature(mirror COMMANDS mirror NEEDS proofs)
