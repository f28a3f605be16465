/* The state is copied from one read transaction into an unlinked file, and is sent
 * from there. A slow client thus holds a file and not a transaction, which would keep
 * LMDB from reusing pages. */
#include "node/control/storage/backup.h"

#include "base/fd.h"
#include "base/log.h"
#include "base/time.h"
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/core/request.h"
#include "store/backup.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define PIECE_BYTES (64u << 10)

struct backup_state {
    struct list_link streams; /* backups that clients are downloading */
    unsigned stream_count;
};

static struct backup_state *backup_state(const struct control *control);

/* ---- writing the file ---- */

static void copy(char *out, size_t size, const char *text)
{
    snprintf(out, size, "%s", text);
}

void backup_write_init(struct backup_write *write, const struct control *control)
{
    const struct node_entry *self = control_self(control);

    memset(write, 0, sizeof *write);
    write->env = control->env;
    write->fd = -1;
    write->made_ms = time_wall_ms();
    copy(write->cluster_id, sizeof write->cluster_id, control->options.identity.cluster_id);
    copy(write->cluster_name, sizeof write->cluster_name, control->nodes.cluster_name);
    copy(write->node, sizeof write->node, control->options.identity.name);
    copy(write->region, sizeof write->region, control->region);
    copy(write->zone, sizeof write->zone, control->zone);
    copy(write->peer, sizeof write->peer, self == NULL ? "" : self->peer);
    copy(write->admin, sizeof write->admin, self == NULL ? "" : self->admin);
}

static enum result append(struct backup_write *write, struct slice bytes)
{
    if (!fd_write_all(write->fd, bytes))
        return error_set(&write->err, GW_IO, "write the snapshot: %s", strerror(errno));
    write->size += bytes.size;
    return GW_OK;
}

static enum result build(struct backup_write *write, struct buffer *dump)
{
    struct record_state state;
    struct txn *txn;
    enum result result = env_begin_read(write->env, &txn);

    if (result == GW_OK) {
        result = record_state_get(txn, &state);
        if (result == GW_OK)
            result = dump_build_txn(txn, dump);
        txn_abort(txn);
    }
    if (dump->failed)
        return error_set(
            &write->err, GW_TOO_LARGE,
            "the state is larger than %u MiB, which is the limit for a snapshot",
            BACKUP_SIZE_MAX >> 20);
    if (result != GW_OK)
        return error_set(&write->err, result, "read the state: %s", result_text(result));
    write->revision = state.revision;
    return GW_OK;
}

void backup_write_run(struct backup_write *write)
{
    const struct backup_about about = {.made_ms = write->made_ms,
                                       .cluster_id = slice_from_string(write->cluster_id),
                                       .cluster_name =
                                           slice_from_string(write->cluster_name),
                                       .node = slice_from_string(write->node),
                                       .region = slice_from_string(write->region),
                                       .zone = slice_from_string(write->zone),
                                       .peer = slice_from_string(write->peer),
                                       .admin = slice_from_string(write->admin),
                                       .version = SLICE(CONTROL_VERSION)};
    struct buffer head, dump;

    buffer_init(&head, 0);
    buffer_init(&dump, BACKUP_SIZE_MAX);
    write->result = build(write, &dump);
    if (write->result == GW_OK && !backup_head(&head, &about, buffer_slice(&dump)))
        write->result = error_set(&write->err, GW_NO_MEMORY, "write the snapshot");
    if (write->result == GW_OK)
        write->result = append(write, buffer_slice(&head));
    if (write->result == GW_OK)
        write->result = append(write, buffer_slice(&dump));
    buffer_deinit(&head);
    buffer_deinit(&dump);
}

/* ---- downloads ---- */

struct sending {
    struct list_link link;
    struct control *control;
    struct request *request;          /* until the file is written */
    struct http_server_request *call; /* after that */
    struct backup_write write;
    uint64_t sent, moved_ms;
};

static void sending_free(struct sending *stream)
{
    list_remove(&stream->link);
    backup_state(stream->control)->stream_count--;
    if (stream->write.fd >= 0)
        close(stream->write.fd);
    free(stream);
}

/* Ends the response. A client detects a truncated body by its declared length. */
static void sending_end(struct sending *stream)
{
    struct http_server_request *request = stream->call;

    request->context = NULL;
    request->on_drain = NULL;
    request->on_gone = NULL;
    sending_free(stream);
    http_server_reply_end(request);
}

static void sending_gone(struct http_server_request *request)
{
    sending_end(request->context);
}

static void sending_pump(struct http_server_request *request)
{
    struct sending *stream = request->context;
    char piece[PIECE_BYTES];

    while (stream->sent < stream->write.size) {
        ssize_t n = pread(stream->write.fd, piece, sizeof piece, (off_t)stream->sent);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0) {
            log_event(
                LOG_ERROR, "backup", "snapshot cut short",
                LOG_STR("why", n < 0 ? strerror(errno) : "unexpected end of file"),
                LOG_MESSAGE("could not read the backup file; the download is incomplete"));
            break;
        }
        enum result result = http_server_reply_write(request, slice_of(piece, (size_t)n));
        if (result == GW_LIMIT)
            return; /* until the connection drains */
        if (result != GW_OK)
            break;
        stream->sent += (uint64_t)n;
        stream->moved_ms = control_now_ms(stream->control);
    }
    sending_end(stream);
}

static void backup_tick(struct control *control, uint64_t now_ms)
{
    struct list_link stalled, *link;

    list_init(&stalled);
    list_each (&backup_state(control)->streams, item) {
        struct sending *stream = container_of(item, struct sending, link);
        if (stream->call != NULL &&
            (now_ms - stream->moved_ms > BACKUP_STALL_MS ||
             !control->is_still_authorized(control, stream->call))) {
            list_remove(item);
            list_append(&stalled, item);
        }
    }
    while ((link = list_take_first(&stalled)) != NULL) {
        list_append(&backup_state(control)->streams, link);
        struct sending *stream = container_of(link, struct sending, link);
        log_event(LOG_WARN, "backup", "snapshot given up",
                  LOG_STR("why", now_ms - stream->moved_ms > BACKUP_STALL_MS
                                     ? "its client stopped reading"
                                     : "its client's access was revoked"),
                  LOG_MESSAGE("aborted a backup download"));
        sending_end(stream);
    }
}

static void job_run(struct job *job)
{
    backup_write_run(job->owner);
}

static void job_done(struct job *job)
{
    struct backup_write *write = job->owner;
    struct sending *stream = container_of(write, struct sending, write);
    struct request *request = stream->request;
    char revision[24];

    if (write->result != GW_OK) {
        sending_free(stream);
        request_fail_error(request, &write->err);
        return;
    }
    snprintf(revision, sizeof revision, "%llu", (unsigned long long)write->revision);
    const struct http_field fields[] = {
        {SLICE("content-type"), SLICE("application/octet-stream")},
        {SLICE("gw-revision"), slice_from_string(revision)},
        {SLICE("cache-control"), SLICE("no-store")}};
    log_event(LOG_INFO, "backup", "snapshot sent", LOG_SLICE("actor", request->actor),
              LOG_U64("revision", write->revision), LOG_U64("bytes", write->size),
              LOG_MESSAGE("sent a backup to a client"));
    stream->request = NULL;
    stream->call = request_detach(request);
    stream->moved_ms = control_now_ms(stream->control);
    stream->call->context = stream;
    stream->call->on_gone = sending_gone;
    stream->call->on_drain = sending_pump;
    http_server_reply_begin(stream->call, 200, fields, 3);
    sending_pump(stream->call);
}

static void save(struct request *request)
{
    struct control *control = request->control;
    struct sending *stream;

    if (backup_state(control)->stream_count >= BACKUP_STREAMS_MAX) {
        control->requests_refused++;
        request_fail(request, GW_LIMIT,
                     "%u snapshots are being taken from this node: try again in a moment",
                     BACKUP_STREAMS_MAX);
        return;
    }
    stream = calloc(1, sizeof *stream);
    if (stream == NULL) {
        request_fail(request, GW_NO_MEMORY, "take a snapshot");
        return;
    }
    backup_write_init(&stream->write, control);
    stream->write.fd =
        open(control->options.data_dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    if (stream->write.fd < 0) {
        request_fail(request, GW_IO, "create a file for the snapshot in '%s': %s",
                     control->options.data_dir, strerror(errno));
        free(stream);
        return;
    }
    stream->control = control;
    stream->request = request;
    list_append(&backup_state(control)->streams, &stream->link);
    backup_state(control)->stream_count++;
    job_start(&stream->write.job, control->loop, job_run, job_done, &stream->write);
}

static void backup_get(struct request *request)
{
    request_linearize(request, save);
}

static enum result on_open(struct control *control, struct error *err)
{
    (void)err;
    list_init(&backup_state(control)->streams);
    return GW_OK;
}

unsigned backup_stream_count(const struct control *control)
{
    return backup_state(control)->stream_count;
}

/* ---- admin routes ---- */

/* clang-format off */
static const struct api_type api_snapshot = {.help = "A backup file.",
     .media_type = "application/octet-stream"};

static const struct admin_route admin_routes[] = {
    {"GET", "v1/snapshot", LEAST_ADMIN, backup_get,
     "getSnapshot", "Download a backup.",
     QUERY(&param_consistency),
     .responses = {{200, &api_snapshot}}},
    {0},
};
/* clang-format on */

static struct control_module backup_module = {
    .name = "backup",
    .order = ORDER_BACKUP,
    .state_size = sizeof(struct backup_state),
    .routes = admin_routes,
    .open = on_open,
    .tick_1s = backup_tick,
};
CONTROL_MODULE(backup_module);

static struct backup_state *backup_state(const struct control *control)
{
    return control_module_state(control, &backup_module);
}
