/* Few files, each of one page or so: found by walking them. */
#include "node/control/pages.h"

#include "base/log.h"
#include "node/control/file_marks.h"
#include "pki/keyfile.h"

#include <stdlib.h>
#include <sys/stat.h>

struct page {
    char *path; /* owned */
    struct buffer marks, content;
    bool has_content;
    struct error err;    /* of the last reading */
    uint64_t round;      /* last used */
    struct slice copied; /* in the snapshot of that round; data NULL: not yet */
};

static void page_deinit(struct page *page)
{
    free(page->path);
    buffer_deinit(&page->marks);
    buffer_deinit(&page->content);
}

/* Who may write Routes would else read any file of the node's through them, its keys too.
 */
static enum result check_open(const char *path, struct error *err)
{
    struct stat info;

    if (stat(path, &info) == 0 && (!S_ISREG(info.st_mode) || !(info.st_mode & S_IROTH)))
        return error_set(err, GW_INVALID,
                         "'%s' is no file that everybody may read, as they will: chmod o+r",
                         path);
    return GW_OK;
}

/* Takes what is there now; what cannot be read leaves what was. */
static void read_page(struct page *page)
{
    struct buffer fresh;

    buffer_reset(&page->marks);
    file_marks_note(&page->marks, page->path);
    buffer_init(&fresh, 0);
    page->err = ERROR_NONE;
    if (check_open(page->path, &page->err) == GW_OK &&
        keyfile_read_named(page->path, PAGES_FILE_MAX, &fresh, &page->err) == GW_OK) {
        buffer_deinit(&page->content);
        page->content = fresh;
        page->has_content = true;
        return;
    }
    buffer_deinit(&fresh);
    if (page->has_content)
        log_event(LOG_ERROR, "http", "an answer's body stays as it was",
                  LOG_STR("why", page->err.text));
}

static struct page *page_of(struct pages *pages, struct slice path)
{
    for (size_t i = 0; i < pages->count; i++)
        if (slice_equal(slice_from_string(pages->items[i].path), path))
            return &pages->items[i];
    if (pages->count == pages->capacity) {
        size_t capacity = pages->capacity == 0 ? 8 : 2 * pages->capacity;
        struct page *grown = realloc(pages->items, capacity * sizeof *grown);
        if (grown == NULL)
            return NULL;
        pages->items = grown;
        pages->capacity = capacity;
    }
    char *copy = slice_to_string(path);
    if (copy == NULL)
        return NULL;
    struct page *page = &pages->items[pages->count++];
    *page = (struct page){.path = copy};
    buffer_init(&page->marks, 0);
    buffer_init(&page->content, 0);
    return page;
}

static enum result read_file(void *owner, struct slice path, struct arena *arena,
                             struct slice *ret_content, struct error *err)
{
    struct pages *pages = owner;
    struct page *page = page_of(pages, path);

    if (page == NULL)
        return error_set(err, GW_NO_MEMORY, "out of memory");
    if (page->round != pages->round) {
        page->round = pages->round;
        page->copied = (struct slice){NULL, 0};
        if (!page->has_content || file_marks_are_stale(&page->marks))
            read_page(page);
    }
    if (!page->has_content) {
        *err = page->err;
        return err->code;
    }
    if (page->copied.data == NULL)
        page->copied = arena_copy(arena, buffer_slice(&page->content));
    if (page->copied.data == NULL)
        return error_set(err, GW_NO_MEMORY, "out of memory");
    *ret_content = page->copied;
    return GW_OK;
}

void pages_init(struct pages *pages)
{
    *pages = (struct pages){.hooks = {.owner = pages, .read = read_file}};
}

void pages_deinit(struct pages *pages)
{
    for (size_t i = 0; i < pages->count; i++)
        page_deinit(&pages->items[i]);
    free(pages->items);
    pages->items = NULL;
    pages->count = pages->capacity = 0;
}

void pages_begin(struct pages *pages)
{
    for (size_t i = 0; i < pages->count;) {
        if (pages->items[i].round == pages->round) {
            i++;
            continue;
        }
        page_deinit(&pages->items[i]);
        pages->items[i] = pages->items[--pages->count];
    }
    pages->round++;
}

bool pages_are_stale(const struct pages *pages)
{
    for (size_t i = 0; i < pages->count; i++)
        if (file_marks_are_stale(&pages->items[i].marks))
            return true;
    return false;
}

bool pages_are_there(const struct pages *pages)
{
    return pages->count > 0;
}
