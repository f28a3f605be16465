#include "base/problem_head.h"

#include <stdio.h>

void problem_head_emit(struct json_writer *writer, struct slice title, unsigned status,
                       enum result code, const char *detail)
{
    char type[64];

    snprintf(type, sizeof type, "urn:quorumgate:%s", result_name(code));
    json_write_key(writer, "type");
    json_write_cstring(writer, type);
    json_write_key(writer, "title");
    json_write_string(writer, title);
    json_write_key(writer, "status");
    json_write_u64(writer, status);
    json_write_key(writer, "code");
    json_write_cstring(writer, result_name(code));
    json_write_key(writer, "detail");
    json_write_cstring(writer, detail);
}
