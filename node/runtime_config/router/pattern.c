/* A match runs in up to two passes. The quick pass has small limits, allocates nothing and
 * decides almost every match. If it reaches a limit, the slow pass repeats the match with
 * a large stack, so that a long path still gets its real result.
 *
 * PCRE2's match limit starts again at each position of the subject and ignores the bytes
 * that a repeat scans, so a large one does not bound the time. The slow pass counts its
 * steps in a callout instead, against one budget per request.
 *
 * \C is rejected, because it may split a character. */
#define PCRE2_CODE_UNIT_WIDTH 8
#include "node/runtime_config/router/pattern.h"

#include <pcre2.h>
#include <pthread.h>
#include <stdlib.h>

#define OPTIONS (PCRE2_NEVER_BACKSLASH_C | PCRE2_DOTALL | PCRE2_DOLLAR_ENDONLY)

#define QUICK_STEPS     100000u /* over all start positions */
#define QUICK_MIN_STEPS 100u    /* at each */
#define QUICK_HEAP_KIB  4096u   /* of the interpreter */

#define SLOW_STEPS       20000000u
#define SLOW_SETUP_STEPS 5000u /* charged for compiling */
#define SLOW_STEP_BYTES  16u   /* scanning so many bytes counts as a step */
#define SLOW_STACK_BYTES (32u << 20)

struct pattern {
    pcre2_code *code; /* owned */
    bool is_anchored;
    size_t size;
    char text[];
};

/* Per-thread match data, kept until the thread ends so that no match allocates. */
struct scratch {
    pcre2_match_data *data;
    pcre2_match_context *context;
};

static pthread_key_t scratch_key;
static pthread_once_t scratch_once = PTHREAD_ONCE_INIT;
static _Thread_local struct scratch *scratch_here;

static void scratch_free(void *argument)
{
    struct scratch *scratch = argument;
    pcre2_match_data_free(scratch->data);
    pcre2_match_context_free(scratch->context);
    free(scratch);
    scratch_here = NULL;
}

/* The main thread ends without running destructors of keys. */
static void scratch_free_main(void)
{
    if (scratch_here != NULL) {
        pthread_setspecific(scratch_key, NULL);
        scratch_free(scratch_here);
    }
}

static void scratch_key_make(void)
{
    pthread_key_create(&scratch_key, scratch_free);
    atexit(scratch_free_main);
}

static struct scratch *scratch_get(void)
{
    if (scratch_here != NULL)
        return scratch_here;
    pthread_once(&scratch_once, scratch_key_make);
    struct scratch *scratch = calloc(1, sizeof *scratch);
    if (scratch == NULL)
        return NULL;
    scratch->data = pcre2_match_data_create(PATTERN_CAPTURES, NULL);
    scratch->context = pcre2_match_context_create(NULL);
    if (scratch->data == NULL || scratch->context == NULL) {
        scratch_free(scratch);
        return NULL;
    }
    pcre2_set_heap_limit(scratch->context, QUICK_HEAP_KIB);
    pthread_setspecific(scratch_key, scratch);
    scratch_here = scratch;
    return scratch;
}

static pcre2_code *compile(const struct pattern *pattern, uint32_t options, int *ret_error,
                           PCRE2_SIZE *ret_offset)
{
    pcre2_code *code = pcre2_compile((PCRE2_SPTR)pattern->text, pattern->size,
                                     OPTIONS | options, ret_error, ret_offset, NULL);

    /* This fails where memory may not be made executable. The interpreter then gives the
     * same results, more slowly. */
    if (code != NULL)
        (void)pcre2_jit_compile(code, PCRE2_JIT_COMPLETE);
    return code;
}

enum result pattern_new(struct slice text, struct pattern **ret_pattern, struct error *err)
{
    int number;
    PCRE2_SIZE offset;
    uint32_t options = 0;
    struct pattern *pattern = calloc(1, sizeof *pattern + text.size + 1);

    if (pattern == NULL)
        return error_set(err, GW_NO_MEMORY, "compile regex");
    if (text.size > 0)
        memcpy(pattern->text, text.data, text.size);
    pattern->size = text.size;
    pattern->code = compile(pattern, 0, &number, &offset);
    if (pattern->code == NULL) {
        PCRE2_UCHAR message[128];
        pcre2_get_error_message(number, message, sizeof message);
        free(pattern);
        return error_set(err, GW_INVALID, "regex '%.*s' at offset %zu: %s", SLICE_ARG(text),
                         (size_t)offset, (const char *)message);
    }
    pcre2_pattern_info(pattern->code, PCRE2_INFO_ALLOPTIONS, &options);
    pattern->is_anchored = (options & PCRE2_ANCHORED) != 0;
    *ret_pattern = pattern;
    return GW_OK;
}

void pattern_free(struct pattern *pattern)
{
    if (pattern == NULL)
        return;
    pcre2_code_free(pattern->code);
    free(pattern);
}

struct slice pattern_text(const struct pattern *pattern)
{
    return slice_of(pattern->text, pattern->size);
}

struct match {
    const struct pattern *pattern;
    struct slice subject;
    struct pattern_budget *budget;
    struct slice *captures; /* NULL: not wanted */
    PCRE2_SIZE position;    /* of the last callout */
};

/* Returns the number of groups, or a negative PCRE2 error. */
static int run(const struct match *match, const pcre2_code *code, pcre2_match_data *data,
               pcre2_match_context *context)
{
    const struct slice subject = match->subject;
    int count = pcre2_match(code, (PCRE2_SPTR)(subject.size == 0 ? "" : subject.data),
                            subject.size, 0, 0, data, context);

    if (count == 0) /* more groups than are kept */
        count = PATTERN_CAPTURES;
    if (count < 0 || match->captures == NULL)
        return count;
    const PCRE2_SIZE *offsets = pcre2_get_ovector_pointer(data);
    for (size_t i = 0; i < PATTERN_CAPTURES; i++) {
        const PCRE2_SIZE start = offsets[2 * i], end = offsets[2 * i + 1];
        match->captures[i] = i >= (size_t)count || start == PCRE2_UNSET || start > end
                                 ? SLICE("")
                                 : slice_sub(subject, start, end - start);
    }
    return count;
}

static int run_quick(const struct match *match)
{
    struct scratch *scratch = scratch_get();
    const size_t steps =
        match->pattern->is_anchored ? QUICK_STEPS : QUICK_STEPS / (match->subject.size + 1);

    if (scratch == NULL)
        return PCRE2_ERROR_NOMEMORY;
    pcre2_set_match_limit(scratch->context,
                          steps < QUICK_MIN_STEPS ? QUICK_MIN_STEPS : (uint32_t)steps);
    return run(match, match->pattern->code, scratch->data, scratch->context);
}

static int count_step(pcre2_callout_block *block, void *argument)
{
    struct match *match = argument;
    const PCRE2_SIZE position = block->current_position;

    match->budget->steps += 1;
    if (position > match->position)
        match->budget->steps += (position - match->position) / SLOW_STEP_BYTES;
    match->position = position;
    return match->budget->steps > SLOW_STEPS ? PCRE2_ERROR_MATCHLIMIT : 0;
}

static int run_slow(struct match *match)
{
    int result;
    PCRE2_SIZE offset;

    match->budget->steps += SLOW_SETUP_STEPS;
    pcre2_code *code = compile(match->pattern, PCRE2_AUTO_CALLOUT, &result, &offset);
    if (code == NULL) /* the callouts make it too large */
        return result == PCRE2_ERROR_HEAP_FAILED ? PCRE2_ERROR_NOMEMORY
                                                 : PCRE2_ERROR_MATCHLIMIT;
    pcre2_match_data *data = pcre2_match_data_create(PATTERN_CAPTURES, NULL);
    pcre2_match_context *context = pcre2_match_context_create(NULL);
    /* NULL without a JIT. Only the pages that the match touches take memory. */
    pcre2_jit_stack *stack = pcre2_jit_stack_create(32u << 10, SLOW_STACK_BYTES, NULL);
    result = PCRE2_ERROR_NOMEMORY;
    if (data != NULL && context != NULL) {
        pcre2_jit_stack_assign(context, NULL, stack);
        pcre2_set_heap_limit(context, SLOW_STACK_BYTES >> 10);
        pcre2_set_match_limit(context, SLOW_STEPS);
        pcre2_set_callout(context, count_step, match);
        result = run(match, code, data, context);
    }
    pcre2_jit_stack_free(stack);
    pcre2_match_context_free(context);
    pcre2_match_data_free(data);
    pcre2_code_free(code);
    return result;
}

static bool is_limit(int result)
{
    return result == PCRE2_ERROR_MATCHLIMIT || result == PCRE2_ERROR_JIT_STACKLIMIT ||
           result == PCRE2_ERROR_DEPTHLIMIT || result == PCRE2_ERROR_HEAPLIMIT;
}

static const char *cause_of(int result)
{
    if (result == PCRE2_ERROR_MATCHLIMIT)
        return "too much backtracking";
    if (is_limit(result))
        return "the stack limit was reached";
    if (result == PCRE2_ERROR_NOMEMORY)
        return "out of memory";
    return result <= PCRE2_ERROR_UTF8_ERR1 && result >= PCRE2_ERROR_UTF8_ERR21
               ? "the value is not valid UTF-8"
               : "PCRE2 reported an error";
}

enum pattern_result pattern_captures(const struct pattern *pattern, struct slice subject,
                                     struct pattern_budget *budget,
                                     struct slice *ret_captures, unsigned *ret_count)
{
    struct pattern_budget own = {0};
    struct match match = {.pattern = pattern,
                          .subject = subject,
                          .budget = budget != NULL ? budget : &own,
                          .captures = ret_captures};

    if (match.budget->failed != NULL)
        return PATTERN_FAILED;
    int result = run_quick(&match);
    if (is_limit(result))
        result = run_slow(&match);
    if (result == PCRE2_ERROR_NOMATCH)
        return PATTERN_NO_MATCH;
    if (result < 0) {
        match.budget->failed = pattern;
        match.budget->cause = cause_of(result);
        return PATTERN_FAILED;
    }
    *ret_count = (unsigned)result;
    return PATTERN_MATCH;
}

enum pattern_result pattern_match(const struct pattern *pattern, struct slice subject,
                                  struct pattern_budget *budget)
{
    unsigned count;

    return pattern_captures(pattern, subject, budget, NULL, &count);
}
