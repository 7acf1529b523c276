#include "node/transport/domain/access.h"

#include "base/mem.h"
#include "node/core/runtime/address.h"
#include "node/transport/outbound/queue/plan/destination.h"
#include "protocol/smtp/sts.h"
#include "store/domain_place.h"

#include <stdio.h>

static const char *const names[MAIL_SERVICES] = {
    [MAIL_IMAPS] = "imaps",
    [MAIL_IMAP] = "imap",
    [MAIL_POP3S] = "pop3s",
    [MAIL_POP3] = "pop3",
    [MAIL_SUBMISSIONS] = "submissions",
    [MAIL_SUBMISSION] = "submission",
    [MAIL_HTTPS] = "https",
    [MAIL_HTTP] = "http",
};

void access_open(struct services *s, const struct mail_access *own)
{
    s->access = mem_alloc(sizeof *s->access);
    *s->access = *own;
}

void access_close(struct services *s)
{
    mem_free(PTR_TAKE(s->access));
}

const char *access_service_name(enum mail_service service)
{
    return names[service];
}

static bool host_take(struct slice word, struct mail_access *a)
{
    for (size_t i = 0; i < word.n; i++)
        if (!strchr("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-.", word.p[i]) || !word.p[i])
            return false;
    if (slice_find(word, '.') == word.n || word.n >= sizeof a->host)
        return false;
    snprintf(a->host, sizeof a->host, "%.*s", (int)word.n, (const char *)word.p);
    return true;
}

#define SMTP_PREFIX "smtp:"

/* 0 for another word. */
static uint16_t smtp_port_read(struct slice word)
{
    uint64_t port;
    bool is_smtp = slice_eq(slice_first(word, strlen(SMTP_PREFIX)), SLICE_LITERAL(SMTP_PREFIX));
    return is_smtp && slice_u64(slice_from(word, strlen(SMTP_PREFIX)), UINT16_MAX, &port) == 0 ? (uint16_t)port : 0;
}

uint16_t access_smtp_port(struct slice setting, uint16_t own)
{
    (void)slice_word(&setting);
    uint16_t port = slice_trim(setting).n > 0 ? 0 : own;
    for (struct slice word; (word = slice_word(&setting)).n > 0;)
        if (smtp_port_read(word))
            port = smtp_port_read(word);
    return port;
}

static bool service_take(struct slice word, struct mail_access *a)
{
    size_t colon = slice_find(word, ':');
    uint64_t port;
    if (slice_u64(slice_from(word, colon + 1), 65535, &port) || port == 0)
        return false;
    for (unsigned i = 0; i < MAIL_SERVICES; i++)
        if (slice_eq(slice_first(word, colon), slice_str(names[i]))) {
            a->port[i] = (uint16_t)port;
            return true;
        }
    return false;
}

int access_parse(struct slice setting, struct mail_access *a_r, struct err_detail *e)
{
    *a_r = (struct mail_access){0};
    if (!host_take(slice_word(&setting), a_r))
        return err_set(e, ERR_INVALID,
                       "the first word must be the host name that mail clients connect to, such as mail.example.org");
    for (struct slice word; (word = slice_word(&setting)).n > 0;)
        if (!smtp_port_read(word) && !service_take(word, a_r))
            return err_set(e, ERR_INVALID,
                           "%.*s: expected SERVICE:PORT, where SERVICE is imaps, imap, pop3s, pop3, submissions, "
                           "submission, https, http or smtp",
                           (int)slice_first(word, 60).n, (const char *)word.p);
    return 0;
}

int access_get(const struct services *s, struct store_view *v, struct mail_access *a_r, bool *said_r)
{
    static const uint16_t none[MAIL_SERVICES];
    struct slice setting;
    struct err_detail e;
    if (store_setting_get(v, SLICE_LITERAL("clients.server"), &setting))
        setting.n = 0;
    if (said_r)
        *said_r = setting.n > 0;
    if (setting.n == 0)
        *a_r = *s->access;
    else if (access_parse(setting, a_r, &e))
        return ERR_UNAVAILABLE;
    else if (memcmp(a_r->port, none, sizeof none) == 0)
        memcpy(a_r->port, s->access->port, sizeof a_r->port);
    return a_r->host[0] ? 0 : ERR_UNAVAILABLE;
}

/* 0: it is one of ours, and a view is open. */
static int domain_open(const struct services *s, struct slice domain, struct store_view **v_r)
{
    char name[ADDRESS_TEXT_MAX];
    domain_canonical(domain, name);
    if (domain.n == 0 || domain.n >= sizeof name)
        return ERR_NOTFOUND;
    if (store_view_open(s->store, v_r))
        return ERR_UNAVAILABLE;
    if (store_domain_place(*v_r, slice_str(name)) == DOMAIN_HERE)
        return 0;
    store_view_close(v_r);
    return ERR_NOTFOUND;
}

int access_of_domain(const struct services *s, struct slice domain, struct mail_access *a_r)
{
    AUTO_VIEW v = nullptr;
    int r = domain_open(s, domain, &v);
    if (r)
        return r;
    return access_get(s, v, a_r, NULL);
}

int access_sts_policy(const struct services *s, struct slice domain, struct buf *out)
{
    AUTO_VIEW v = nullptr;
    struct slice setting;
    struct err_detail e;
    int r = domain_open(s, domain, &v);
    if (r)
        return r;
    if (store_setting_get(v, SLICE_LITERAL("mta_sts"), &setting) || setting.n == 0 ||
        sts_policy_write(setting, out, &e))
        r = ERR_NOTFOUND;
    return r;
}
