#include "node/transport/outbound/queue/rotation.h"

#include "base/clock.h"
#include "base/log.h"
#include "protocol/smtp/trace.h"
#include "store/command_of.h"

#include <stdio.h>

enum { LOOK_MS = 3600 * 1000, DAY_MS = 24 * 3600 * 1000 };

/* On to the next domain. */
static void over(struct rotation *r)
{
    letter_close(&r->letter);
    buf_close(&r->text);
    buf_close(&r->fresh);
    sign_key_free(&r->made[0]);
    sign_key_free(&r->made[1]);
    r->busy = false;
}

/* ---- postmaster hears of it ---- */

static void letter_write(struct rotation *r)
{
    struct letter *l = &r->letter;
    struct dkim_keys keys;
    letter_begin(l);
    l->now_ms = ground_clock_ms(r->ground);
    smtp_date_field_write(l->now_ms, &l->text);
    smtp_message_id_write(l->now_ms, r->ground->hostname, &l->text);
    buf_printf(
        &l->text,
        "From: Mail server <mailer-daemon@%s>\r\nTo: <postmaster@%s>\r\nSubject: Publish the new DKIM keys for %s"
        "\r\nAuto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n"
        "Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: 8bit\r\n\r\n"
        "Publish these DNS records in addition to the existing ones:\r\n\r\n",
        r->domain, r->domain, r->domain);
    dkim_keys_read(buf_slice(&r->fresh), &keys);
    for (unsigned i = keys.n - 2; i < keys.n; i++) {
        buf_printf(&l->text, "%.*s._domainkey.%s. IN TXT", (int)keys.key[i].selector.n,
                   (const char *)keys.key[i].selector.p, r->domain);
        AUTO_BUF record = {};
        dkim_key_record(&keys.key[i], &record);
        for (struct slice rest = buf_slice(&record), part; rest.n; rest = slice_from(rest, part.n)) {
            part = slice_first(rest, 200);
            buf_printf(&l->text, " \"%.*s\"", (int)part.n, (const char *)part.p);
        }
        buf_append_str(&l->text, "\r\n");
    }
    buf_printf(&l->text,
               "\r\nMail is signed with the new keys as soon as they are in DNS.\r\n"
               "Remove the old records a week later.\r\n"
               "To show the records again: mailctl domain dns %s\r\n"
               "To see which are missing: mailctl domain check %s\r\n",
               r->domain, r->domain);
    letter_end(l);
    l->id = "new-keys";
    l->flags = QUEUE_NOTICE;
    l->lifetime_ms = 5 * (int64_t)DAY_MS;
}

static void told(struct queue_command *c, int status, const Merlion__Result *result)
{
    struct rotation *r = container_of(c, struct rotation, command);
    (void)result;
    if (status)
        log_event(LOG_WARN, "notice lost", LOG_S("domain", r->domain), LOG_E("error", status));
    over(r);
}

static void tell(struct rotation *r)
{
    char postmaster[300];
    AUTO_ARENA a = {};
    struct store_view *v = nullptr;
    snprintf(postmaster, sizeof postmaster, "postmaster@%s", r->domain);
    const bool found =
        store_view_open(r->ground->services->store, &v) == 0 && letter_to(&r->letter, v, slice_str(postmaster));
    store_view_close(&v);
    if (!found) {
        over(r);
        return;
    }
    letter_write(r);
    Merlion__Command m = COMMAND_OF(DELIVER, deliver, letter_pack(&r->letter, true, &a));
    queue_command_send(&r->command, r->ground, &m, told);
}

/* ---- new ones ---- */

static void kept(struct queue_command *c, int status, const Merlion__Result *result)
{
    struct rotation *r = container_of(c, struct rotation, command);
    (void)result;
    log_event(status ? LOG_WARN : LOG_INFO, "new keys to sign mail with", LOG_S("domain", r->domain),
              LOG_E("error", status));
    if (status || r->ground->draining)
        over(r);
    else
        tell(r);
}

static void made(struct task *t)
{
    struct rotation *r = container_of(t, struct rotation, job.task);
    ground_job_end(r->ground);
    if (r->ground->draining) {
        over(r);
        return;
    }
    dkim_keys_renew(r->ground->services->replication, r->setting, buf_slice(&r->text), r->made, &r->fresh);
    queue_setting_send(&r->command, r->ground, r->setting, buf_slice(&r->fresh), kept);
}

/* A kind at a time: RSA takes a tenth of a second and more. */
static void make(struct compute_job *job)
{
    struct rotation *r = container_of(job, struct rotation, job);
    enum sign_kind kind = r->made[SIGN_RSA] ? SIGN_ED25519 : SIGN_RSA;
    r->made[kind] = sign_key_make(kind);
    job->more = kind == SIGN_RSA;
}

/* ---- do the present ones sign? ---- */

static const struct dkim_key *newest(const struct dkim_keys *keys, enum sign_kind kind)
{
    for (unsigned i = keys->n; i-- > 0;)
        if (keys->key[i].kind == kind)
            return &keys->key[i];
    return NULL;
}

static void kind_next(struct rotation *r);

static void looked_up(struct dns_lookup *l, const struct dns_answer *a)
{
    struct rotation *r = container_of(l, struct rotation, lookup);
    struct dkim_keys keys;
    const char *text = a->texts;
    bool shown = false;
    dkim_keys_read(buf_slice(&r->text), &keys);
    for (unsigned i = 0; a->result == DNS_FOUND && i < a->n; i++, text += strlen(text) + 1)
        shown = shown || dkim_key_shown(newest(&keys, r->kind), slice_str(text));
    r->kind++;
    if (shown && !r->ground->draining)
        kind_next(r);
    else
        over(r);
}

static void kind_next(struct rotation *r)
{
    char name[600]; /* what is longer than a name may be is none: DNS says so */
    struct dkim_keys keys;
    dkim_keys_read(buf_slice(&r->text), &keys);
    while (r->kind <= SIGN_ED25519 && !newest(&keys, r->kind))
        r->kind++;
    if (r->kind > SIGN_ED25519) {
        r->job = (struct compute_job){.task.run = made, .home = ground_home(r->ground), .work = make};
        ground_job_begin(r->ground);
        compute_submit(r->ground->services->behind, &r->job);
        return;
    }
    struct slice selector = newest(&keys, r->kind)->selector;
    snprintf(name, sizeof name, "%.*s._domainkey.%s", (int)selector.n, (const char *)selector.p, r->domain);
    dns_ask(r->dns, DNS_TXT, name, &r->lookup);
}

/* ---- whose are old? ---- */

struct look {
    struct rotation *rotation;
    struct store_view *v;
    int64_t before_ms;
    bool found;
};

static bool look_at(void *arg, const struct store_domain *d)
{
    struct look *look = arg;
    struct rotation *r = look->rotation;
    struct slice text;
    struct dkim_keys keys;
    if (d->name.n >= sizeof r->domain || !dkim_keys_setting(d->name, r->setting, sizeof r->setting) ||
        store_setting_get(look->v, slice_str(r->setting), &text))
        return true;
    dkim_keys_read(text, &keys);
    if (keys.n == 0 || dkim_key_made_ms(&keys.key[keys.n - 1]) >= look->before_ms ||
        !dkim_keys_have_room(&keys, ground_clock_ms(r->ground)))
        return true;
    snprintf(r->domain, sizeof r->domain, "%.*s", (int)d->name.n, (const char *)d->name.p);
    buf_append_slice(&r->text, text);
    look->found = true;
    return false;
}

void rotation_tick(struct rotation *r)
{
    struct ground *g = r->ground;
    unsigned days = g->plan.settings.rotate_days;
    struct look look = {.rotation = r, .before_ms = ground_clock_ms(g) - days * (int64_t)DAY_MS};
    if (days != r->days)
        r->next_ms = 0;
    r->days = days;
    if (r->busy || days == 0 || clock_steady_ms() < r->next_ms || store_view_open(g->services->store, &look.v))
        return;
    store_domain_each(look.v, slice_str(r->domain), look_at, &look);
    store_view_close(&look.v);
    if (look.found) {
        r->busy = true;
        r->kind = SIGN_RSA;
        kind_next(r);
    } else {
        r->domain[0] = 0;
        r->next_ms = clock_steady_ms() + LOOK_MS;
    }
}

void rotation_open(struct rotation *r, struct ground *g, struct dns *dns)
{
    *r = (struct rotation){.ground = g, .dns = dns, .lookup.done = looked_up};
}

void rotation_close(struct rotation *r)
{
    dns_cancel(&r->lookup);
    over(r);
}
