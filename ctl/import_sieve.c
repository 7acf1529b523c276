#include "ctl/import_sieve.h"

#include "base/format.h"
#include "base/json.h"
#include "base/utf8.h"
#include "ctl/script_transfer.h"
#include "ctl/source/dovecot_sieve.h"
#include "protocol/sieve/sieve.h"

struct transfer {
    struct hand_in *h;
    struct connection c;
    bool dry;
    const char *active; /* the name of the script that this run has activated */
};

__attribute__((format(printf, 4, 5))) static void report(struct hand_in *h, enum report_kind kind, const char *origin,
                                                         const char *format, ...)
{
    char reason[1024];

    FORMAT_ARGUMENTS(reason, format);
    h->refused += kind != REPORT_NOTE;
    h->is_partial |= kind != REPORT_NOTE;
    import_report_add(
        h->report, &h->list,
        &(struct report_entry){.kind = kind, .user = h->who->account, .origin = origin, .reason = reason});
}

/* name NULL: the active script. Returns 0, ERR_NOTFOUND or another error. */
static int stored_fetch(struct transfer *t, const char *name, struct buf *text, struct err_detail *e)
{
    json_auto_t *args = json_pack("{s:s, s:s*}", "owner", t->h->who->account, "name", name);
    AUTO(admin_answer) a = {};
    int rc = script_fetch(&t->c, args, text, &a, e);

    if (rc == 0 && a.kind == ADMIN_ERROR)
        rc = err_set(e, a.code, "%s%s%s", a.text, a.hint ? "; " : "", a.hint ? a.hint : "");
    return rc;
}

static int script_add(struct transfer *t, const struct dovecot_script *script, struct err_detail *e)
{
    json_auto_t *args = json_pack("{s:s, s:s, s:o, s:b, s:b}", "owner", t->h->who->account, "name", script->name,
                                  "file", report_string(script->path), "activate", script->active, "if_absent", true);
    AUTO(admin_answer) a = {};
    int rc = script_send(&t->c, args, script->text, &a, e);

    if (rc == 0 && a.kind == ADMIN_ERROR)
        rc = err_set(e, a.code, "%s", a.text);
    const json_t *notes = rc == 0 ? json_object_get(a.data, "notes") : NULL;
    for (size_t i = 1; i < json_array_size(notes); i++) /* the first only confirms the change */
        report(t->h, REPORT_NOTE, script->path, "%s", json_string_value(json_array_get(notes, i)));
    return rc;
}

static int script_check(const struct dovecot_script *script, struct err_detail *e)
{
    struct sieve_script *compiled;
    struct sieve_error error;

    if (script->problem)
        return err_set(e, ERR_INVALID, "%s", script->problem);
    if (!utf8_valid(slice_str(script->name)))
        return err_set(e, ERR_INVALID, "its name is not valid UTF-8");
    int rc = sieve_compile(script->text, &compiled, &error);
    sieve_script_unref(&compiled);
    return rc == 0 ? 0 : err_set(e, ERR_INVALID, "line %u, column %u: %s", error.line, error.column, error.text);
}

/* For an active script that is new on this cluster, before it is added. */
static bool can_activate(struct transfer *t, const struct dovecot_script *script)
{
    AUTO_BUF text = {};
    bool taken = stored_fetch(t, NULL, &text, NULL) == 0;

    if (taken)
        report(t->h, REPORT_NOTE, script->path, "not activated, because the user has an active script on this cluster");
    return !taken;
}

static int script_import(struct transfer *t, const struct dovecot_script *script, struct err_detail *e)
{
    struct buf stored = {0};
    bool readable = !script->problem && utf8_valid(slice_str(script->name));
    int rc = readable ? stored_fetch(t, script->name, &stored, e) : ERR_NOTFOUND;

    if (rc == 0 && !slice_eq(buf_slice(&stored), script->text))
        report(t->h, REPORT_NOTE, script->path,
               "differs from the script of that name on this cluster, which is kept; mailctl sieve put replaces it");
    buf_close(&stored);
    if (rc != ERR_NOTFOUND)
        return rc;
    if ((rc = script_check(script, e)) != 0)
        return rc;
    bool activates = script->active && can_activate(t, script);
    if (!t->dry && (rc = script_add(t, script, e)) != 0)
        return rc;
    t->h->scripts++;
    if (activates)
        t->active = script->name;
    return 0;
}

static void scripts_import(struct hand_in *h, const struct dovecot_scripts *scripts)
{
    struct transfer t = {.h = h, .dry = json_get_bool(h->o->args, "dry_run")};
    struct err_detail e;
    int rc = connection_open(&t.c, h->o, h->o->timeout_s, &e);
    bool connected = rc == 0;

    for (const struct dovecot_script *script = scripts->at; script < scripts->at + scripts->n; script++) {
        if (connected && atomic_load(h->stop))
            rc = err_set(&e, ERR_CANCELED, "the import was interrupted");
        else if (connected)
            rc = script_import(&t, script, &e);
        connected &= rc != ERR_UNAVAILABLE && rc != ERR_PROTOCOL; /* a late answer would be taken for the next one */
        if (rc != 0)
            report(h, REPORT_SCRIPT, script->path, "%sSieve script not imported: %s", script->active ? "active " : "",
                   e.text);
    }
    if (h->scripts > 0)
        report(h, REPORT_NOTE, NULL, "%lld Sieve script%s %s%s%s", (long long)h->scripts, h->scripts == 1 ? "" : "s",
               t.dry ? "to import" : "imported", t.active ? "; active: " : "", t.active ? t.active : "");
    connection_close(&t.c);
}

void import_sieve(struct hand_in *h)
{
    const char *home = h->who->sieve;
    struct dovecot_scripts scripts;

    if (home ? strcmp(home, "none") == 0 : hand_in_is_imap(h->who))
        return;
    int error = dovecot_scripts_read(home ? home : h->who->from, h->who->account, &scripts);
    if (error != 0 && home)
        report(h, REPORT_SCRIPT, home, "cannot look for Sieve scripts: %s", strerror(error));
    else if (home && scripts.n == 0)
        report(h, REPORT_NOTE, home, "no Sieve scripts found; --sieve takes the home directory that contains sieve/");
    if (scripts.n > 0)
        scripts_import(h, &scripts);
    dovecot_scripts_close(&scripts);
}
