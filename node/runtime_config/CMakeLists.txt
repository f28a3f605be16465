gw_library(runtime_config gw_resilience gw_policy gw_balance gw_model gw_http PkgConfig::PCRE2)
