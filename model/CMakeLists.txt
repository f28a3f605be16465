gw_library(model gw_pki gw_http gw_base PkgConfig::YAML PkgConfig::JANSSON PkgConfig::PCRE2 PkgConfig::IDN2)
