#include "node/control/drill/drill_api_types.h"

#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"

/* clang-format off */
TYPE(api_created, "Created", "The ID of the new item.", STRING("id"),
     INCLUDE(api_warnings));
/* clang-format on */
