dlog_compile_separately(tiers/node/manager/store_job.cc) # for its mutants

dlog_module(tiers)
dlog_module(tiers/node COLD HOT reader)
dlog_module(tiers/cli COLD)
dlog_feature(tiers NODE tiers/node COMMANDS tiers/cli)

dlog_mutant(unlisted tiers/node/manager/store_job.cc "drop_limit_ = checked" "drop_limit_ = log_->high_watermark()")
dlog_mutant(trimmed tiers/node/manager/store_job.cc "lists.trim(claim(), start)"
    "lists.trim(claim(), std::max(start, list_->end))")
