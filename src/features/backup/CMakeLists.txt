dlog_module(backup COLD HOT .)
dlog_module(backup/node COLD)
dlog_feature(backup NODE backup/node COMMANDS backup NEEDS proofs)
