#include "ctl/source/mbox_separator.h"

#include "base/split.h"
#include "base/text.h"
#include "base/trim.h"
#include "protocol/mime/date.h"

#include <stdio.h>

enum { DAY_MS = 24 * 3600 * 1000 };
#define GIT_DUMMY_MS 1000684800000 /* "Mon Sep 17 00:00:00 2001", in every file of git format-patch */

enum form {
    FORM_OTHER,
    FORM_LIKELY,   /* only a sender, or a date in an unusual form or position */
    FORM_STANDARD, /* a sender, a day of the week, and the rest of a date and time */
};

static struct slice bom_skip(struct slice s)
{
    return s.n >= 3 && memcmp(s.p, "\xef\xbb\xbf", 3) == 0 ? slice_from(s, 3) : s; /* in concatenated files */
}

/* Takes a line off `rest` and returns it without its line end. */
static struct slice line_take(struct slice *rest)
{
    return trim_end(split_next(rest, '\n'), "\r");
}

bool mbox_is_from_line(struct slice rest)
{
    rest = bom_skip(rest);
    if (rest.n < 5 || memcmp(rest.p, "From", 4) != 0)
        return false;
    /* "From :" is a header field in obsolete syntax. */
    return rest.p[4] == '\r' || rest.p[4] == '\n' || (rest.p[4] == ' ' && (rest.n == 5 || rest.p[5] != ':'));
}

/* Takes the "From " line off `rest` and returns what follows that word. */
static struct slice from_line_take(struct slice *rest)
{
    *rest = bom_skip(slice_first(*rest, MBOX_LOOKAHEAD));
    return slice_trim(slice_from(line_take(rest), 4));
}

static bool is_weekday(struct slice word)
{
    return words_have("Mon Tue Wed Thu Fri Sat Sun", word.n == 4 && word.p[3] == ',' ? slice_first(word, 3) : word);
}

/* In `pattern`, 9 stands for any digit. */
static bool contains(struct slice s, const char *pattern)
{
    size_t n = strlen(pattern);
    for (size_t at = 0; at + n <= s.n; at++) {
        size_t i = 0;
        while (i < n &&
               (pattern[i] == '9' ? s.p[at + i] >= '0' && s.p[at + i] <= '9' : s.p[at + i] == (uint8_t)pattern[i]))
            i++;
        if (i == n)
            return true;
    }
    return false;
}

/* The sender may be quoted, and contain spaces then. */
static struct slice sender_take(struct slice *line)
{
    size_t n = line->n && line->p[0] == '"' ? 1 + slice_find(slice_from(*line, 1), '"') : 0;
    while (n < line->n && line->p[n] != ' ' && line->p[n] != '\t')
        n++;
    struct slice sender = slice_first(*line, n);
    *line = slice_trim(slice_from(*line, n));
    return sender;
}

/* `text` follows the sender's first word. Mailman writes senders as "ann at example.org". */
static bool date_find(struct slice text, int64_t *ms_r)
{
    struct mime_date date;
    struct slice rest = text, word = slice_word(&rest);
    while (word.n && !is_weekday(word))
        word = slice_word(&rest);
    if (!contains(text, "9:99") || !mime_date_parse(word.n ? rest : text, &date))
        return false;
    *ms_r = date.ms;
    return true;
}

static bool is_address(struct slice sender)
{
    return slice_find(sender, '@') < sender.n || slice_ieq(sender, SLICE_LITERAL("MAILER-DAEMON")) || sender.n == 0 ||
           slice_eq(sender, SLICE_LITERAL("-"));
}

static enum form form_of(struct slice line)
{
    struct slice sender = sender_take(&line), rest = line;
    int64_t ms;
    if (line.n == 0)
        return is_address(sender) ? FORM_LIKELY : FORM_OTHER;
    if (date_find(line, &ms))
        return is_weekday(slice_word(&rest)) ? FORM_STANDARD : FORM_LIKELY;
    return contains(line, "9:99") && contains(line, "9999") ? FORM_LIKELY : FORM_OTHER;
}

/* Empty if the line does not start a header field. */
static struct slice field_name(struct slice line)
{
    size_t n = slice_span_visible(line, ":");
    return slice_first(line, n < line.n && line.p[n] == ':' ? n : 0);
}

/* Some delivery agents keep an earlier "From " line, quoted, at the top of the header. */
static bool is_quoted_from(struct slice line)
{
    return line.n && line.p[0] == '>' && mbox_is_from_line(slice_from(line, 1));
}

static bool starts_with_field(struct slice rest)
{
    return field_name(rest).n > 0 || is_quoted_from(rest);
}

/* How many of these fields are in the run of header fields at the start of `rest`. */
static unsigned fields_count(struct slice rest, const char *known)
{
    unsigned count = 0;
    if (is_quoted_from(rest))
        line_take(&rest);
    while (field_name(rest).n) {
        count += words_have(known, field_name(rest));
        do
            line_take(&rest);
        while (rest.n && (rest.p[0] == ' ' || rest.p[0] == '\t'));
    }
    return count;
}

/* Fields that prose, such as a timetable or a form, does not have after a "From " line. */
static unsigned mail_fields_count(struct slice rest)
{
    return fields_count(rest,
                        "From Message-ID Received Return-Path Delivered-To MIME-Version X-Mozilla-Status X-GM-THRID");
}

static unsigned known_fields_count(struct slice rest)
{
    return fields_count(rest, "To Subject Date") + mail_fields_count(rest);
}

/* "From Berlin Tue Mar 5 10:15 2019" differs from a local user's mail only in the seconds and in what follows. */
static bool may_be_prose(struct slice line, enum form form, struct slice rest)
{
    if (is_address(sender_take(&line)) || mail_fields_count(rest) > 0)
        return false;
    return form != FORM_STANDARD || !contains(line, "9:99:99") || !starts_with_field(rest);
}

/* The less a line looks like a separator, the more must the lines around it. */
enum mbox_separator mbox_separator_check(struct slice rest, bool after_empty_line)
{
    if (!mbox_is_from_line(rest))
        return MBOX_TEXT;
    struct slice line = from_line_take(&rest);
    enum form form = form_of(line);
    enum mbox_separator found = may_be_prose(line, form, rest) ? MBOX_DOUBTFUL : MBOX_SEPARATOR;
    switch (form) {
    case FORM_STANDARD:
        return after_empty_line || starts_with_field(rest) ? found : MBOX_TEXT;
    case FORM_LIKELY:
        if (known_fields_count(rest) >= (after_empty_line ? 1U : 2U))
            return found;
        return after_empty_line && starts_with_field(rest) ? MBOX_DOUBTFUL : MBOX_TEXT;
    default:
        return after_empty_line && known_fields_count(rest) >= 1 ? MBOX_DOUBTFUL : MBOX_TEXT;
    }
}

bool mbox_separator_is_first(struct slice rest)
{
    if (!mbox_is_from_line(rest))
        return false;
    enum form form = form_of(from_line_take(&rest));
    return form == FORM_STANDARD || starts_with_field(rest);
}

bool mbox_separator_is_inside(struct slice rest)
{
    rest = slice_first(rest, MBOX_LOOKAHEAD);
    size_t end = slice_find(rest, '\n'), start = 0, last = 0;
    while (start < end && (rest.p[start] == '>' || rest.p[start] == ' ')) /* a quoted line */
        start++;
    for (size_t at = start + 1; at < end; at = last + 1) {
        const uint8_t *found = memmem(rest.p + at, end - at, "From ", 5);
        if (!found)
            break;
        last = (size_t)(found - rest.p);
    }
    if (last == 0)
        return false;
    rest = slice_from(rest, last);
    return form_of(from_line_take(&rest)) == FORM_STANDARD && known_fields_count(rest) >= 2;
}

/* Whether the word looks like the name of a zone, and the date parser has no offset for it. */
static bool is_unknown_zone(struct slice word)
{
    char text[32];
    struct mime_date date;
    if (word.n < 3 || word.n > 5 || words_have("UTC GMT WET", word))
        return false;
    for (size_t i = 0; i < word.n; i++)
        if (word.p[i] < 'A' || word.p[i] > 'Z')
            return false;
    snprintf(text, sizeof text, "2 Jan 1970 00:00 %.*s", (int)word.n, (const char *)word.p);
    return mime_date_parse(slice_str(text), &date) && date.ms == DAY_MS;
}

bool mbox_separator_has_unknown_zone(struct slice rest)
{
    struct slice line = from_line_take(&rest);
    bool is_after_time = false, has_unknown = false;
    sender_take(&line);
    for (struct slice word = slice_word(&line); word.n; word = slice_word(&line)) {
        if (is_after_time && (contains(word, "+9") || contains(word, "-9"))) /* an offset overrides the name */
            return false;
        has_unknown |= is_after_time && is_unknown_zone(word);
        is_after_time |= contains(word, "9:99");
    }
    return has_unknown;
}

int64_t mbox_separator_time_ms(struct slice rest)
{
    struct slice line = from_line_take(&rest);
    int64_t ms;
    sender_take(&line);
    return date_find(line, &ms) && ms >= DAY_MS && ms != GIT_DUMMY_MS ? ms : 0;
}
