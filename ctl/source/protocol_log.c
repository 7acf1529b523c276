#include "ctl/source/protocol_log.h"

#include "base/clock.h"
#include "base/hash.h"
#include "base/json.h"
#include "base/number_map.h"
#include "base/split.h"
#include "base/text.h"

#include <ctype.h>

enum { LINE_SHOWN = 400, WORD_SHOWN = 24, FETCHES_SHOWN = 3 };

static const char keywords[] =
    "OK NO BAD BYE NIL CAPABILITY STARTTLS AUTHENTICATE XOAUTH2 PLAIN LOGIN NAMESPACE LIST LSUB RETURN SPECIAL-USE "
    "EXAMINE INBOX EXISTS RECENT EXPUNGE UID FETCH FLAGS PERMANENTFLAGS INTERNALDATE ENVELOPE RFC822.SIZE X-GM-MSGID "
    "BODY BODY.PEEK v1.0 v1 v2 users user principals lists default calendars events instances contacts contactFolders "
    "childFolders photo $value .well-known caldav carddav dav";

static struct {
    FILE *file;
    uint64_t salt;
    int64_t begun_ms;
    struct number_map hidden; /* checksums of words */
    unsigned fetches;         /* responses to the last command */
} state;

void protocol_log_open(FILE *file)
{
    state.file = file;
    state.begun_ms = clock_steady_ms();
    random_bytes(&state.salt, sizeof state.salt);
}

void protocol_log_close(void)
{
    state.file = NULL;
    number_map_close(&state.hidden);
}

/* Takes the next run of letters and digits, and returns its checksum. 0: it is empty. */
static uint64_t run_take(struct slice *text)
{
    size_t n = slice_span_alnum(*text, "");
    const uint64_t sum = n ? checksum64(slice_first(*text, n)) | 1 : 0;
    *text = slice_from(*text, n + 1);
    return sum;
}

void protocol_log_hide(struct slice text)
{
    for (uint64_t run; state.file && text.n;)
        if ((run = run_take(&text)) != 0)
            number_map_add(&state.hidden, run, 0);
}

static bool is_shown(struct slice word, bool is_prose)
{
    uint64_t number;
    if (!is_prose)
        return words_have(keywords, word) || slice_u64(word, UINT64_MAX, &number) == 0 ||
               (word.p[0] == '\\' && word.n <= WORD_SHOWN);
    if (!slice_is_visible(word, "@"))
        return false;
    for (struct slice rest = word; rest.n;) {
        const uint64_t run = run_take(&rest);
        if (run && number_map_get(&state.hidden, run, NULL))
            return false;
    }
    return word.n <= WORD_SHOWN;
}

/* A quoted string is one word. A single quote reaches to the last one, because the text between may have apostrophes. */
static size_t word_length(struct slice text)
{
    if (text.p[0] == '\'') {
        const uint8_t *last = memrchr(text.p, '\'', text.n);
        return last == text.p ? text.n : (size_t)(last - text.p) + 1;
    }
    if (text.p[0] != '"')
        return slice_cspan(text, " \"()[]{}:,*/=");
    size_t n = 1;
    for (; n < text.n && text.p[n] != '"'; n++)
        n += text.p[n] == '\\';
    return n + 1;
}

/* Ends at the first line break, which is where a literal begins. */
static void line_write(const char *prefix, struct slice text, bool is_prose)
{
    text = slice_first(text, slice_find(text, '\n'));
    text = slice_first(text, slice_find(text, '\r'));
    (void)fprintf(state.file, "%.3f %s", (double)(clock_steady_ms() - state.begun_ms) / 1000, prefix);
    for (size_t at = 0, n; at < text.n && at < LINE_SHOWN; at += n ? n : 1) {
        n = word_length(slice_from(text, at));
        const struct slice word = slice_first(slice_from(text, at), n ? n : 1);
        const uint64_t salted[] = {state.salt, checksum64(word)};
        const bool is_quoted = word.p[0] == '"' || word.p[0] == '\'';
        if (n == 0 || (is_quoted ? n <= 3 && !isalnum(word.p[word.n / 2]) : is_shown(word, is_prose)))
            for (size_t i = 0; i < word.n; i++)
                (void)fputc(isprint(word.p[i]) ? word.p[i] : '?', state.file);
        else
            (void)fprintf(state.file, "<%04x:%zu>", (uint16_t)checksum64(slice_make(salted, sizeof salted)), word.n);
    }
    (void)fputc('\n', state.file);
    (void)fflush(state.file);
}

void protocol_log_imap_command(struct slice line)
{
    struct slice arguments = line;
    const struct slice verb = split_next(&arguments, ' ');
    const bool is_login = slice_eq(verb, SLICE_LITERAL("LOGIN")) || slice_eq(verb, SLICE_LITERAL("AUTHENTICATE"));
    state.fetches = 0;
    if (is_login || slice_eq(verb, SLICE_LITERAL("EXAMINE")))
        protocol_log_hide(arguments);
    if (state.file)
        line_write("C: ", is_login ? verb : line, false);
}

void protocol_log_imap_response(struct slice response)
{
    struct slice rest = response;
    const struct slice tag = split_next(&rest, ' '), line = rest, first = split_next(&rest, ' ');
    const bool is_tagged = tag.n > 1 && tag.p[0] == 'm' && isdigit(tag.p[1]);
    if (!state.file || (slice_istarts(rest, SLICE_LITERAL("FETCH")) && state.fetches++ >= FETCHES_SHOWN))
        return;
    if (is_tagged && state.fetches > FETCHES_SHOWN)
        (void)fprintf(state.file, "(%u more FETCH responses)\n", state.fetches - FETCHES_SHOWN);
    const bool is_prose =
        words_have("OK NO BAD BYE CAPABILITY", first) && !slice_istarts(rest, SLICE_LITERAL("[PERMANENTFLAGS"));
    if (is_tagged || slice_eq(tag, SLICE_LITERAL("*")))
        line_write(is_tagged ? "S: " : "S: * ", line, is_prose);
    else
        (void)fprintf(state.file, "(another line of %zu bytes)\n", response.n);
}

void protocol_log_http(const char *method, const char *path, long status, struct slice body)
{
    char prefix[80];
    if (!state.file)
        return;
    (void)snprintf(prefix, sizeof prefix, "HTTP %ld, %zu bytes: %s ", status, body.n, method);
    line_write(prefix, slice_make(path, strcspn(path, "?")), false);
    json_auto_t *error = status >= 300 && body.p ? json_parse(body, 0) : NULL;
    const char *code = json_get_text(json_object_get(error, "error"), "code");
    if (code[0] && !code[strspn(code, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz")])
        (void)fprintf(state.file, "(error code %.60s)\n", code);
}

void protocol_log_remark(const char *what, const char *text)
{
    if (state.file)
        line_write(what, slice_str(text), true);
}
