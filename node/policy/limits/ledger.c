/* All tables have a fixed size and take memory with use. */
#include "node/policy/limits/ledger.h"

#include <stdlib.h>

struct ledger *ledger_new(void)
{
    struct ledger *ledger = calloc(1, sizeof *ledger);

    if (ledger == NULL)
        return NULL;
    commons_init(&ledger->commons);
    limit_hits_init(&ledger->limit_hits);
    if (rate_table_init(&ledger->rates) && quota_table_init(&ledger->quotas) &&
        usage_table_init(&ledger->usage, USAGE_TABLE_SET_BITS) &&
        token_stock_init(&ledger->tokens, TOKEN_STOCK_SET_BITS, ledger->usage.bell) &&
        crowd_init(&ledger->crowd) && crowd_init(&ledger->addresses) &&
        strikes_init(&ledger->strikes))
        return ledger;
    ledger_free(ledger);
    return NULL;
}

void ledger_free(struct ledger *ledger)
{
    if (ledger == NULL)
        return;
    rate_table_deinit(&ledger->rates);
    token_stock_deinit(&ledger->tokens);
    usage_table_deinit(&ledger->usage);
    quota_table_deinit(&ledger->quotas);
    crowd_deinit(&ledger->crowd);
    crowd_deinit(&ledger->addresses);
    limit_hits_deinit(&ledger->limit_hits);
    strikes_deinit(&ledger->strikes);
    commons_deinit(&ledger->commons);
    free(ledger);
}
