/* The list is implemented in its header. This file checks that the header compiles
 * alone. */
#include "base/list.h"

_Static_assert(sizeof(struct list_link) == 2 * sizeof(void *), "a link is two pointers");
