gw_library(setup gw_raft)
