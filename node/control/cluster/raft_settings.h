/* The Raft member's settings, taken from the Cluster resource. Control thread only. */
#ifndef GW_NODE_CONTROL_CLUSTER_RAFT_SETTINGS_H
#define GW_NODE_CONTROL_CLUSTER_RAFT_SETTINGS_H

#include "raft/member/member.h"

struct control;

/* The settings that the visible configuration asks for. */
struct member_settings raft_settings_wanted(const struct control *control);

/* The settings that the member was last given. */
struct member_settings *raft_settings_current(const struct control *control);

#endif
