/* The review (model/review/review.h) of the resources in a restored store. */
#ifndef GW_CLI_OFFLINE_RESTORE_REVIEW_H
#define GW_CLI_OFFLINE_RESTORE_REVIEW_H

#include "base/buffer.h"
#include "store/records.h"

/* Appends a line for each warning. Nothing that it finds fails the restore. */
void restore_review(struct txn *txn, struct buffer *out);

#endif
