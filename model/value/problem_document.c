/* The result code determines the status, code and title (base/error.h). The caller
 * supplies only the message and the lists. */
#include "model/value/problem_document.h"

#include "base/problem_head.h"

#include <stdio.h>

unsigned problem_write(struct buffer *out, const struct error *err,
                       const struct problem_extra *extra)
{
    enum result code = err->code == GW_OK ? GW_FAILED : err->code;
    unsigned status = (unsigned)result_http_status(code);
    struct json_writer writer;
    char title[64];

    /* Capitalizes the title: "Not found". */
    snprintf(title, sizeof title, "%s", result_text(code));
    if (title[0] >= 'a' && title[0] <= 'z')
        title[0] = (char)(title[0] - 'a' + 'A');
    json_writer_init(&writer, out, false);
    json_write_object(&writer);
    problem_head_emit(&writer, slice_from_string(title), status, code,
                      err->text[0] != '\0' ? err->text : result_text(code));
    json_write_key(&writer, "errors");
    if (extra != NULL && extra->diagnostics != NULL) {
        diagnostics_emit(extra->diagnostics, &writer, false);
    } else {
        json_write_array(&writer);
        json_write_array_end(&writer);
    }
    json_write_key(&writer, "revision");
    if (extra != NULL && extra->revision != 0)
        json_write_u64_string(&writer, extra->revision);
    else
        json_write_null(&writer);
    json_write_key(&writer, "changed");
    json_write_array(&writer);
    for (size_t i = 0; extra != NULL && i < extra->changed_count; i++)
        json_write_string(&writer, extra->changed[i]);
    json_write_array_end(&writer);
    json_write_object_end(&writer);
    return status;
}
