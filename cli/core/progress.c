/* The progress line. A wrapped line could not be erased, so it is cut to the terminal's
 * width. */
#include "cli/core/progress.h"

#include "base/time.h"
#include "cli/core/terminal.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define SILENT_MS 500
#define AGAIN_MS  100
#define ERASE     "\r\033[K"

static bool is_wanted;
static uint64_t begun_ms, shown_ms; /* shown_ms is 0 while no line is shown */

void progress_init(const struct invocation *invocation)
{
    const char *terminal = getenv("TERM");

    is_wanted = !invocation->quiet && isatty(STDERR_FILENO) &&
                (terminal == NULL || strcmp(terminal, "dumb") != 0);
    begun_ms = time_monotonic_ms();
}

__attribute__((format(printf, 1, 0))) static void show(const char *format, va_list args)
{
    const uint64_t now_ms = time_monotonic_ms();
    struct winsize window;
    char line[256];

    if (!is_wanted || now_ms < begun_ms + SILENT_MS || now_ms < shown_ms + AGAIN_MS)
        return;
    if (ioctl(STDERR_FILENO, TIOCGWINSZ, &window) != 0 || window.ws_col == 0)
        window.ws_col = 80;
    size_t used = (size_t)snprintf(line, sizeof line, "%llus  ",
                                   (unsigned long long)(now_ms - begun_ms) / 1000);
    vsnprintf(line + used, sizeof line - used, format, args);
    terminal_control(STDERR_FILENO, ERASE);
    fprintf(stderr, "%.*s", window.ws_col - 1, line);
    terminal_flush_stderr();
    shown_ms = now_ms;
}

void progress_show(const char *format, ...)
{
    va_list args;

    va_start(args, format);
    show(format, args);
    va_end(args);
}

void progress_clear(void)
{
    if (shown_ms != 0)
        terminal_control(STDERR_FILENO, ERASE);
    shown_ms = 0;
}

void progress_pause(unsigned pause_us, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    show(format, args);
    va_end(args);
    usleep(pause_us);
    progress_clear();
}
