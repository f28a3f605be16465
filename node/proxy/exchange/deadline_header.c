/* Writes the deadline header. The head is kept in the arena with spare capacity after it,
 * so that each attempt rewrites only its end. */
#include "node/proxy/exchange/deadline_header.h"

#include "http/grpc.h"
#include "node/proxy/exchange/header_rewrite.h"

/* "gw-timeout-ms: ", ten digits and two CRLFs. */
#define END_BYTES 40u

static struct slice name_of(const struct exchange *exchange)
{
    return exchange->is_grpc ? SLICE("grpc-timeout") : SLICE("gw-timeout-ms");
}

static void shorten_deadline(struct exchange *exchange, uint64_t ms)
{
    uint64_t due_ms = worker_now_ms(exchange->worker) + ms;

    if (due_ms >= exchange->total_due_ms)
        return;
    exchange->total_due_ms = due_ms;
    if (!exchange->is_relayed_in) /* otherwise set by peer_relay_in.c */
        exchange->has_client_deadline = true;
}

/* A relayed request has the limits that the first gateway sent (peer_relay_in.c). */
static void limit_progress(struct exchange *exchange)
{
    const struct progress_plan *progress = &exchange->plan->policy->progress;
    const bool has_deadline = exchange->grpc_due_ms != UINT64_MAX;

    if (exchange->is_relayed_in)
        return;
    exchange->idle_ms =
        has_deadline && progress->is_idle_default ? 0 : exchange->plan->policy->idle_ms;
    exchange->header_timeout_ms = has_deadline && progress->is_header_timeout_default
                                      ? 0
                                      : progress->header_timeout_ms;
}

void deadline_header_begin(struct exchange *exchange, const struct http_message *message)
{
    uint64_t ms;

    exchange->total_due_ms =
        worker_deadline_after(exchange->worker, exchange->plan->policy->timeout_ms);
    exchange->grpc_due_ms = UINT64_MAX;
    if (exchange->is_grpc) {
        if (grpc_timeout(message_value(message, HTTP_HEADER_GRPC_TIMEOUT), &ms)) {
            exchange->grpc_due_ms = worker_now_ms(exchange->worker) + ms;
            shorten_deadline(exchange, ms);
        }
    } else if (slice_parse_u64(message_value(message, HTTP_HEADER_GW_TIMEOUT_MS), &ms) &&
               ms <= UINT32_MAX && header_rewrite_is_trusted(exchange->downstream)) {
        shorten_deadline(exchange, ms);
    }
    limit_progress(exchange);
}

/* When the gateway stops waiting for this attempt; UINT64_MAX: no header is sent. */
static uint64_t due_of(const struct exchange *exchange)
{
    uint32_t per_try_ms = exchange->plan->policy->retry.per_try_ms;
    uint64_t try_due_ms = worker_deadline_after(exchange->worker, per_try_ms);

    /* A stream may outlast the plan's timeouts, which end with the response head. */
    if (exchange->is_grpc)
        return exchange->grpc_due_ms;
    return try_due_ms < exchange->total_due_ms ? try_due_ms : exchange->total_due_ms;
}

bool deadline_header_keep_head(struct exchange *exchange, struct slice head)
{
    bool has_header = exchange->upgrade.size == 0 && due_of(exchange) != UINT64_MAX &&
                      !header_rewrite_is_changed(exchange, name_of(exchange), true);
    char *copy = arena_alloc(&exchange->arena, head.size + END_BYTES);

    if (copy == NULL)
        return false;
    memcpy(copy, head.data, head.size);
    exchange->head = slice_of(copy, head.size);
    exchange->head_end = has_header ? copy + head.size - 2 : NULL; /* the empty line */
    deadline_header_write(exchange);
    return true;
}

bool deadline_header_add(struct exchange *exchange, struct slice line)
{
    const struct slice head = exchange->head;
    char *copy = arena_alloc(&exchange->arena, head.size + line.size + END_BYTES);
    size_t first = slice_find_byte(head, '\n') + 1; /* after the request line */

    if (copy == NULL)
        return false;
    memcpy(copy, head.data, first);
    memcpy(copy + first, line.data, line.size);
    memcpy(copy + first + line.size, head.data + first, head.size - first);
    if (exchange->head_end != NULL)
        exchange->head_end = copy + (exchange->head_end - head.data) + line.size;
    exchange->head = slice_of(copy, head.size + line.size);
    return true;
}

void deadline_header_write(struct exchange *exchange)
{
    uint64_t now_ms = worker_now_ms(exchange->worker), due_ms = due_of(exchange);
    uint64_t left_ms = due_ms > now_ms ? due_ms - now_ms : 1; /* 0 could mean no limit */
    char text[GRPC_TIMEOUT_SIZE];
    struct h1_write out;

    if (exchange->head_end == NULL)
        return;
    h1_write_init(&out, exchange->head_end, END_BYTES + 2);
    if (exchange->is_grpc)
        h1_write_header(&out, name_of(exchange), grpc_timeout_text(left_ms, text));
    else
        h1_write_header_u64(&out, name_of(exchange), left_ms);
    h1_write_end(&out);
    exchange->head.size = (size_t)(exchange->head_end - exchange->head.data) + out.size;
}
