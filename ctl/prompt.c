#include "ctl/prompt.h"

#include "base/mem.h"
#include "ctl/text_file.h"

#include <fcntl.h>
#include <stdio.h>
#include <termios.h>
#include <unistd.h>

enum { ANSWER_MAX = 1024, RAW_MAX = 4 * ANSWER_MAX };

/* Up to and without the LF, octet by octet: what comes after is not ours. -1: nothing came, or too much. */
static int line_read(int fd, char *line, size_t max)
{
    size_t n = 0;
    char c;

    while (read(fd, &c, 1) == 1) {
        if (c == '\n') {
            if (n > 0 && line[n - 1] == '\r')
                n--;
            line[n] = '\0';
            return (int)n;
        }
        if (n + 1 >= max)
            return -1;
        line[n++] = c;
    }
    line[n] = '\0';
    return n > 0 ? (int)n : -1;
}

static bool is_wide(struct slice line)
{
    return slice_find(line, 0) < line.n || slice_istarts(line, SLICE_LITERAL("\xff\xfe")) ||
           slice_istarts(line, SLICE_LITERAL("\xfe\xff"));
}

/* Like line_read for standard input, which may be a file that an editor saved with a byte order mark or as UTF-16. */
static int stdin_line_read(char line[ANSWER_MAX])
{
    struct buf text = {0};
    uint8_t *raw = buf_reserve(&text, RAW_MAX);
    size_t n = 0;

    /* In UTF-16, the byte 0x0A may be half of any character, so read to the end. */
    while (n < RAW_MAX && read(STDIN_FILENO, raw + n, 1) == 1)
        if (raw[n++] == '\n' && !is_wide(slice_make(raw, n)))
            break;
    buf_commit(&text, n);
    int rc = is_wide(buf_slice(&text)) ? text_decode(&text, NULL) : 0;
    struct slice first = buf_slice(&text);
    while (slice_istarts(first, SLICE_LITERAL("\ufeff")))
        first = slice_from(first, 3);
    first = slice_first(first, slice_find(first, '\n'));
    first.n -= first.n > 0 && first.p[first.n - 1] == '\r';
    bool fits = rc == 0 && first.n < ANSWER_MAX;
    if (fits)
        snprintf(line, ANSWER_MAX, "%.*s", (int)first.n, (const char *)first.p);
    buf_wipe(&text);
    return fits ? (int)first.n : -1;
}

static void say(int fd, const char *text)
{
    ssize_t n = write(fd, text, strlen(text));
    (void)n; /* a prompt that cannot be shown fails at the answer */
}

static int hidden_read(int tty, const char *prompt, char *line, size_t max)
{
    struct termios before, quiet;
    bool changed = tcgetattr(tty, &before) == 0;

    if (changed) {
        quiet = before;
        quiet.c_lflag &= ~(tcflag_t)ECHO;
        tcsetattr(tty, TCSAFLUSH, &quiet);
    }
    say(tty, prompt);
    int n = line_read(tty, line, max);
    if (changed)
        tcsetattr(tty, TCSAFLUSH, &before);
    say(tty, "\n");
    return n;
}

static int tty_password(char *line, char *again, struct err_detail *detail)
{
    int tty = open("/dev/tty", O_RDWR | O_CLOEXEC);

    if (tty < 0)
        return err_set(detail, ERR_INVALID, "no terminal to prompt for the password: use --password-stdin");
    int n = hidden_read(tty, "Password: ", line, ANSWER_MAX);
    int m = n > 0 ? hidden_read(tty, "Retype password: ", again, ANSWER_MAX) : -1;
    close(tty);
    if (n > 0 && (n != m || memcmp(line, again, (size_t)n) != 0))
        return err_set(detail, ERR_INVALID, "the passwords do not match: nothing was changed");
    return n;
}

int password_read(bool from_stdin, struct buf *out, struct err_detail *detail)
{
    char line[ANSWER_MAX], again[ANSWER_MAX];
    int n = from_stdin ? stdin_line_read(line) : tty_password(line, again, detail);

    if (n > 0) {
        buf_reserve(out, ANSWER_MAX);
        buf_append(out, line, (size_t)n);
        buf_append_byte(out, '\0');
    } else if (n == 0 || n == -1) {
        n = err_set(detail, ERR_INVALID, "the password is empty, longer than %d bytes, or not text", ANSWER_MAX - 1);
    }
    mem_wipe(line, sizeof(line));
    mem_wipe(again, sizeof(again));
    return n > 0 ? 0 : ERR_INVALID;
}

int secret_read(bool from_stdin, const char *prompt, struct buf *out, struct err_detail *detail)
{
    char line[ANSWER_MAX];
    int tty = from_stdin ? -1 : open("/dev/tty", O_RDWR | O_CLOEXEC);

    if (!from_stdin && tty < 0)
        return err_set(detail, ERR_INVALID, "no terminal to prompt for the password: use --password-stdin");
    int n = from_stdin ? stdin_line_read(line) : hidden_read(tty, prompt, line, sizeof(line));
    if (tty >= 0)
        close(tty);
    buf_reserve(out, ANSWER_MAX);
    buf_append(out, line, n > 0 ? (size_t)n : 0);
    buf_append_byte(out, '\0');
    mem_wipe(line, sizeof(line));
    return n > 0 ? 0 : err_set(detail, ERR_INVALID, "no password was entered");
}

int token_read(bool for_pairing, struct buf *out, struct err_detail *detail)
{
    char line[ANSWER_MAX];

    if (isatty(STDIN_FILENO))
        say(STDERR_FILENO, for_pairing ? "Pairing token: " : "Join token: ");
    int n = stdin_line_read(line);
    buf_reserve(out, ANSWER_MAX);
    buf_append(out, line, n > 0 ? (size_t)n : 0);
    buf_append_byte(out, '\0');
    mem_wipe(line, sizeof(line));
    if (n > 0)
        return 0;
    return err_set(detail, ERR_INVALID, "no %s token was entered: mailctl %s prints one",
                   for_pairing ? "pairing" : "join", for_pairing ? "pair invite" : "node add");
}

bool prompt_is_interactive(void)
{
    return isatty(STDIN_FILENO) && isatty(STDOUT_FILENO);
}

int confirm(const char *question, struct err_detail *detail)
{
    char line[ANSWER_MAX];
    bool interactive = prompt_is_interactive();
    int in = interactive ? STDIN_FILENO : open("/dev/tty", O_RDWR | O_CLOEXEC);
    int out = interactive ? STDOUT_FILENO : in;

    if (in < 0)
        return err_set(detail, ERR_INVALID, "%s No terminal for confirmation: use --yes", question);
    say(out, question);
    say(out, " [y/N] ");
    int n = line_read(in, line, sizeof(line));
    if (!interactive)
        close(in);
    bool yes =
        n > 0 && (slice_ieq(slice_str(line), SLICE_LITERAL("y")) || slice_ieq(slice_str(line), SLICE_LITERAL("yes")));
    return yes ? 0 : err_set(detail, ERR_DENIED, "canceled: nothing was changed");
}
