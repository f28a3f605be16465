/* The request bodies of the admin API, other than resources. Handlers check a body against
 * its form, and /openapi.json describes it from the same form. Read-only; any thread. */
#ifndef GW_NODE_CONTROL_CORE_ADMIN_FORMS_H
#define GW_NODE_CONTROL_CORE_ADMIN_FORMS_H

#include "model/value/body_fields.h"

extern const struct form ban_form, breaker_form, certs_rotate_form, drill_form,
    explain_form, explain_header_form, fault_form, health_form, keys_export_form,
    log_level_form, member_role_form, region_form, rollback_form, token_form, transfer_form;

#endif
