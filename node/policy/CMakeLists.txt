gw_library(policy gw_board gw_model gw_http gw_verdict)
