/* Findings about overdue maintenance: drills, the key export, an unfinished upgrade. */
#include "base/time.h"
#include "node/control/doctor/findings.h"
#include "raft/fsm/drills.h"
#include "raft/fsm/system.h"

#include <stdio.h>

static bool take_drill(void *owner, struct slice key, const struct record *record)
{
    uint64_t *newest_ms = owner;
    struct drill_record drill;

    (void)key;
    if (drill_record_unpack(record->value, &drill) && drill.has_report &&
        drill.begun_wall_ms > *newest_ms)
        *newest_ms = drill.begun_wall_ms;
    return true;
}

/* The first drill is due one interval after the cluster was created. */
static void check_drills(struct findings *findings, struct txn *txn)
{
    const struct catalog_version *visible = findings->control->visible;
    uint64_t overdue_ms =
        catalog_settings(visible == NULL ? NULL : &visible->catalog)->drills.overdue_ms;
    uint64_t last_ms = 0, now_ms = time_wall_ms();
    struct cluster_record cluster;
    struct record record;

    record_walk(txn, DRILL_PREFIX, take_drill, &last_ms);
    bool is_first = last_ms == 0;
    if (is_first && record_get(txn, CLUSTER_KEY, &record) == GW_OK &&
        cluster_record_unpack(record.value, &cluster))
        last_ms = cluster.created_ms;
    if (last_ms == 0 || now_ms < last_ms || now_ms - last_ms <= overdue_ms)
        return;
    findings_add(findings, SEVERITY_NOTICE, "drill_overdue", "cluster",
                 "gwctl drill run kill-leader",
                 is_first ? "no drill has been run in %llu days"
                          : "the last drill was %llu days ago",
                 (unsigned long long)((now_ms - last_ms) / 86400000));
}

void doctor_check_maintenance(struct findings *findings)
{
    struct control *control = findings->control;
    struct keys_record keys = {0};
    struct record record;
    struct txn *txn;
    char name[SEAL_NAME_SIZE];

    if (control->nodes.format != 0 && control->nodes.format < format_supported)
        findings_add(findings, SEVERITY_NOTICE, "upgrade_not_finalized", "cluster",
                     "gwctl cluster upgrade finalize",
                     "the stored format is %llu, and this version supports format %llu",
                     (unsigned long long)control->nodes.format,
                     (unsigned long long)format_supported);
    if (env_begin_read(control->env, &txn) != GW_OK)
        return;
    check_drills(findings, txn);
    if (record_get(txn, KEYS_KEY, &record) == GW_OK)
        keys_record_unpack(record.value, &keys);
    seal_key_name(&control->key, name);
    if (!slice_equal(keys.exported, slice_from_string(name)))
        findings_add(findings, SEVERITY_NOTICE, "key_not_exported", "cluster",
                     "gwctl cluster keys export FILE",
                     "the cluster key has not been exported: secrets cannot be restored "
                     "from a snapshot alone");
    txn_abort(txn);
}
