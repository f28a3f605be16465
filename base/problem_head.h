/* Writes the keys that begin every problem document (RFC 9457): type, title, status, code
 * and detail. Shared by model/value/problem_document.h and by the HTTP server in net/,
 * which has no field errors. Any thread. */
#ifndef GW_BASE_PROBLEM_HEAD_H
#define GW_BASE_PROBLEM_HEAD_H

#include "base/error.h"
#include "base/json_write.h"

/* The caller must have opened the JSON object. */
void problem_head_emit(struct json_writer *writer, struct slice title, unsigned status,
                       enum result code, const char *detail);

#endif
