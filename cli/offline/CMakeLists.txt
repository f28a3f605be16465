gw_library(offline gw_setup gw_raft)
