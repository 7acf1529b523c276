/* Chooses the filters that get a test pattern (filter.test) or that are spam filters (filter.spam_milters), and reports on them. Any thread. */
#include "node/transport/inbound/checks/internal.h"

#include "base/clock.h"
#include "base/file.h"
#include "replication/condition.h"

#include <fcntl.h>

/* What merlion-setup installs. It leaves an existing configuration of rspamd alone, and does not write this file then. */
#define INSTALLED_RSPAMD "127.0.0.1:11333"
#define RSPAMD_FILE "/etc/rspamd/local.d/redis.conf"
#define RSPAMD_MARK "# Written by merlion-setup."

enum { SIGNATURES_DAYS_MAX = 7, DAY_S = 24 * 3600, CVD_HEADER_SIZE = 512, CVD_FIELDS = 9 };

static struct slice address_of(struct slice milter)
{
    return slice_istarts(milter, SLICE_LITERAL("inet:")) ? slice_from(milter, 5) : milter;
}

static bool has_filter(struct slice list, struct slice wanted)
{
    struct slice word;
    while (setting_word_next(&list, &word))
        if (slice_eq(address_of(word), address_of(wanted)))
            return true;
    return false;
}

static bool has_word(struct slice list, const char *wanted)
{
    return has_filter(list, slice_str(wanted));
}

bool checks_is_spam_milter(struct store_view *v, struct slice milter)
{
    return has_filter(setting_value(v, SETTING_FILTER_SPAM_MILTERS), milter);
}

static bool is_at(const struct breaker *b, const char *address)
{
    return strcmp(b->address, address) == 0;
}

static bool is_installed_rspamd(struct filter *f)
{
    char start[sizeof RSPAMD_MARK] = "";
    return is_at(filter_breaker(f), INSTALLED_RSPAMD) &&
           file_read_start(AT_FDCWD, RSPAMD_FILE, start, sizeof start - 1) > 0 && strcmp(start, RSPAMD_MARK) == 0;
}

/* The last field of the header of a ClamAV database is the time at which it was built. 0: there is none. */
static uint64_t signatures_built_s(const char *path)
{
    char header[CVD_HEADER_SIZE];
    ssize_t n = file_read_start(AT_FDCWD, path, header, sizeof header);
    struct slice rest = slice_make(header, n > 0 ? (size_t)n : 0);
    uint64_t seconds;
    for (unsigned i = 1; i < CVD_FIELDS && rest.n; i++)
        rest = slice_from(rest, slice_find(rest, ':') + 1);
    return slice_u64(slice_trim(rest), INT32_MAX * 4ULL, &seconds) == 0 ? seconds : 0;
}

static void signatures_report(struct conditions *out)
{
    uint64_t cvd = signatures_built_s("/var/lib/clamav/daily.cvd"),
             cld = signatures_built_s("/var/lib/clamav/daily.cld");
    long long days = (clock_wall_ms() / 1000 - (int64_t)(cvd > cld ? cvd : cld)) / DAY_S;
    if (!cvd && !cld)
        condition_add(out, CONDITION_VIRUS_SIGNATURES_OLD,
                      "ClamAV lacks its official daily signatures. See journalctl -u clamav-freshclam there");
    else if (days >= SIGNATURES_DAYS_MAX)
        condition_add(out, CONDITION_VIRUS_SIGNATURES_OLD,
                      "its virus signatures are %lld days old. See journalctl -u clamav-freshclam there", days);
}

/* Nodes may have their own addresses, so one match is enough. */
static bool misses_all_milters(struct checks *c, struct slice chosen)
{
    for (unsigned i = 0; i < c->milter_n; i++)
        if (has_word(chosen, milter_breaker(c->milters[i])->address))
            return false;
    return slice_find(chosen, ':') < chosen.n;
}

void checks_filter_tests_update(struct checks *c, struct conditions *out)
{
    struct store_view *v;
    if ((!c->filter && c->milter_n == 0) || store_view_open(c->services->store, &v))
        return;
    const struct slice chosen = setting_value(v, SETTING_FILTER_TEST);
    const bool tests_installed = has_word(chosen, "installed");
    for (unsigned i = 0; i < c->milter_n; i++) {
        struct breaker *b = milter_breaker(c->milters[i]);
        b->gets_pattern = has_word(chosen, b->address) || (tests_installed && is_at(b, INSTALLED_SCANNER));
        if (b->gets_pattern && is_at(b, INSTALLED_SCANNER))
            signatures_report(out);
        if ((b->gets_pattern || is_at(b, INSTALLED_SCANNER)) && checks_is_spam_milter(v, slice_str(b->address)))
            condition_add(out, CONDITION_VIRUS_SCANNER_OPTIONAL,
                          "filter.spam_milters names its virus scanner, so mail passes unscanned "
                          "while that is down. Remove it from the setting once it works");
    }
    if (c->filter)
        filter_breaker(c->filter)->gets_pattern =
            has_word(chosen, "rspamd") || (tests_installed && is_installed_rspamd(c->filter));
    if (misses_all_milters(c, chosen) || (has_word(chosen, "rspamd") && !c->filter))
        condition_add(out, CONDITION_CONFIG_VARIES,
                      "filter.test names a filter that its maild.conf lacks, so that test does not run");
    store_view_close(&v);
    if (checks_filter_misses_pattern(c))
        condition_add(out, CONDITION_SPAM_TEST_MISSED,
                      "its spam filter lets the test pattern GTUBE pass, so it may not be filtering");
}

bool checks_filter_misses_pattern(struct checks *c)
{
    return c->filter && filter_breaker(c->filter)->gets_pattern && filter_breaker(c->filter)->misses_pattern;
}

int filter_test_setting_check(struct store_view *, const char *name, struct slice value, struct err_detail *e)
{
    struct slice word, rest = value;
    while (!slice_eq(value, SLICE_LITERAL("none")) && setting_word_next(&rest, &word)) {
        char *text = mem_strndup(word);
        bool is_valid =
            strcmp(text, "installed") == 0 || strcmp(text, "rspamd") == 0 || checks_milters_check(text) == 0;
        mem_free(text);
        if (!is_valid)
            return err_set(e, ERR_INVALID,
                           "%s: expected none, or any of installed, rspamd and milters as in maild.conf, such as "
                           "inet:127.0.0.1:7357",
                           name);
    }
    return 0;
}

int spam_milters_setting_check(struct store_view *, const char *name, struct slice value, struct err_detail *e)
{
    char *text = mem_strndup(value);
    const bool is_valid = checks_milters_check(text) == 0;
    mem_free(text);
    return is_valid ? 0
                    : err_set(e, ERR_INVALID,
                              "%s: expected up to 8 milters as in maild.conf, such as inet:127.0.0.1:7358", name);
}
