/* The certificates that the cluster gets by itself: how they are, and new ones before their time. */
#include "base/clock.h"
#include "node/admin/admin.h"
#include "node/admin/common/commands.h"
#include "node/frontend/tls/tls.h"
#include "node/frontend/tls/certificates.h"
#include "store/command.pb-c.h"

/* NULL: the call has failed. */
static struct certificates_wish *wish_get(struct admin_call *c)
{
    struct store_view *v = admin_view(c);
    if (!v)
        return NULL;
    struct certificates_wish *w = mem_alloc(sizeof *w);
    if (certificates_wish_get(v, w) == 0)
        return w;
    mem_free(w);
    admin_fail(c, ERR_NOTFOUND, "enable them with: mailctl settings set certificates \"mail.example.org terms=agreed\"",
               "automatic certificates (ACME) are not enabled");
    return NULL;
}

static json_t *time_json(int64_t ms)
{
    return ms > 0 ? json_integer((json_int_t)ms) : json_null();
}

static json_t *row(struct store_view *v, const struct certificates_wish *w, const char *name)
{
    struct certificate_trouble t = {0};
    struct certificate_kept kept;
    bool has = certificate_get(v, name, &kept), fails = certificate_fails(v, w, name, &t);
    return json_pack("{s:s, s:s, s:s, s:o, s:o, s:o}", "name", name, "from", "cluster", "state",
                     fails ? "failing"
                     : has ? "ok"
                           : "waiting",
                     "ends_ms", time_json(has ? kept.ends_ms : 0), "next_ms",
                     time_json(fails ? t.next_ms
                               : has ? kept.due_ms
                                     : 0),
                     "why", admin_text(fails ? t.why : (struct slice){0}));
}

/* Of this node's files. */
static void file_row(void *rows, const struct tls_shown *s)
{
    int64_t now_s = clock_wall_ms() / 1000;
    if (!s->file)
        return;
    json_array_append_new(rows, json_pack("{s:o, s:o, s:s, s:o, s:n, s:s}", "name", admin_text(slice_str(s->names)),
                                          "from", admin_text(slice_str(s->file)), "state",
                                          s->generated         ? "untrusted"
                                          : s->ends_s <= now_s ? "ended"
                                          : s->from_s > now_s  ? "not yet"
                                          : s->warn_s <= now_s ? "ends soon"
                                                               : "ok",
                                          "ends_ms", time_json(s->ends_s * 1000), "next_ms", "why",
                                          s->generated ? "self-signed by this node: list the host names that clients "
                                                         "use (see clients.server) in the setting certificates"
                                                       : ""));
}

static void certificate_list(struct admin_call *c)
{
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    AUTO_FREE struct certificates_wish *w = mem_alloc(sizeof *w);
    json_t *rows = json_array();
    if (certificates_wish_get(v, w))
        w->n = 0;
    for (unsigned i = 0; i < w->n; i++)
        json_array_append_new(rows, row(v, w, w->names[i]));
    tls_each(c->host->tls, file_row, rows);
    admin_ok(c, json_pack("{s:o}", "certificates", rows));
}

/* ---- new ones ---- */

static bool asked_for(const json_t *names, const char *name)
{
    for (size_t i = 0; i < json_array_size(names); i++)
        if (strcasecmp(json_string_value(json_array_get(names, i)), name) == 0)
            return true;
    return json_array_size(names) == 0;
}

static void tlsa_warn(struct admin_call *c, json_t *data)
{
    (void)c;
    admin_note(data,
               json_string("The certificates get new keys. If TLSA records refer to the old keys, senders defer mail "
                           "until you publish the records that mailctl domain dns prints after the renewal."));
}

/* Trouble that is over by now is what makes the leader try. */
static void renew_propose(struct admin_call *c, const struct certificates_wish *w, const json_t *names)
{
    enum { MOST = 2 * CERTIFICATES_MAX + 2 };
    COMMAND(Settings, settings, SETTINGS);
    Merlion__Setting all[MOST], *list[MOST];
    char settings[MOST][CERTIFICATE_SETTING_MAX];
    AUTO_BUF now = {};
    unsigned n = 0;
    const struct certificate_trouble none = {0};
    certificate_trouble_write(w, &none, &now);
    bool rekey = admin_arg_bool(&c->request, "new_key") || admin_arg_bool(&c->request, "new_account");
    for (unsigned i = 0; i < w->n; i++) {
        if (!asked_for(names, w->names[i]))
            continue;
        certificate_trouble_setting(w->names[i], settings[n++]);
        if (rekey)
            certificate_rekey_setting(w->names[i], settings[n++]);
    }
    unsigned named = n;
    certificate_trouble_setting("*", settings[n++]);
    if (admin_arg_bool(&c->request, "new_account"))
        snprintf(settings[n++], CERTIFICATE_SETTING_MAX, "acme.account");
    for (unsigned i = 0; i < n; i++) {
        merlion__setting__init(list[i] = &all[i]);
        all[i].name = settings[i];
        if (i < named)
            all[i].value = (ProtobufCBinaryData){buf_len(&now), (uint8_t *)(uintptr_t)buf_slice(&now).p};
    }
    op.n_set = n;
    op.set = list;
    c->after = rekey ? tlsa_warn : NULL;
    admin_propose(c, &command, "names", NULL);
}

static void certificate_renew(struct admin_call *c)
{
    AUTO_FREE struct certificates_wish *w = wish_get(c);
    if (!w)
        return;
    const json_t *names = json_object_get(c->request.args, "names");
    const char *unknown = NULL;
    for (size_t i = 0; i < json_array_size(names) && !unknown; i++) {
        unknown = json_string_value(json_array_get(names, i));
        for (unsigned k = 0; k < w->n && unknown; k++)
            if (strcasecmp(unknown, w->names[k]) == 0)
                unknown = NULL;
    }
    if (unknown)
        admin_fail(c, ERR_NOTFOUND, "see: mailctl certificate list", "%s is not listed in the setting certificates",
                   unknown);
    else
        renew_propose(c, w, names);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(certificate_list, 1150, certificate_list,
    .name = "certificate list",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List the TLS certificates that clients see",
    .about = "First come the certificates that the cluster obtains through ACME (RFC 8555), for the names in the "
             "setting `certificates`. Their STATE is one of:\n\n"
             "  ok       the certificate has been issued\n"
             "  waiting  the leader has not obtained it yet\n"
             "  failing  WHY says what to do, and NEXT is the time of the next attempt: three in the first hour, then "
             "less often\n\n"
             "Then come this node's certificate files from `maild.conf`. Their STATE is `ok`, `ends soon` (about to "
             "expire), `ended` (expired), `not yet good` (not yet valid), or `untrusted` (self-signed, because the "
             "node has no other certificate).\n\n"
             "In the setting, the first name is the default for clients without SNI. `terms=agreed` accepts the terms "
             "of the certificate authority, and `contact=ADDRESS` is for authorities that send notices. The authority "
             "validates each name on port 80, which any node answers through a listener with `protocol = web` and "
             "`tls = none`.",
    .manual = "guide/tls-certificates.md",
    .examples = "mailctl certificate list\n",
    .rows = "certificates",
    .columns = {{"name", "NAME", ADMIN_TEXT},
                {"from", "FROM", ADMIN_TEXT},
                {"state", "STATE", ADMIN_TEXT},
                {"ends_ms", "ENDS", ADMIN_TIME},
                {"next_ms", "NEXT", ADMIN_TIME},
                {"why", "WHY", ADMIN_TEXT}},
    .route = {"GET", "/certificates",
              "{certificates:[{name, from, state, ends_ms:int|null, next_ms:int|null, why}]}"},
    .access = {.roles = AUDITOR})

ADMIN_OPERATION(certificate_renew, 1160, certificate_renew,
    .name = "certificate renew",
    .barrier = BARRIER_REQUIRED,
    .audit = AUDIT_FIRST,
    .summary = "Renew ACME (Let's Encrypt) certificates now",
    .about = "Certificates are renewed automatically when a third of their lifetime is left. Run this command after "
             "fixing the cause of a failed renewal, or when keys may be compromised. If a node's disk or a backup is "
             "compromised, use --new-account.\n\n"
             "Keys are reused by default, because TLSA records may refer to them. Certificate authorities limit how "
             "many certificates they issue for the same name: Let's Encrypt allows five a week.",
    .manual = "guide/tls-certificates.md",
    .examples = "mailctl certificate renew\nmailctl certificate renew mail.example.org\n",
    .args = {{"names", ADMIN_LIST, .positional = true, .help = "only for these names"},
             {"new_key", ADMIN_BOOL, .help = "generate new keys; remove the TLSA records of the old keys first"},
             {"new_account", ADMIN_BOOL,
              .help = "generate new keys and a new ACME account, so that the old account key is of no use"}},
    .destroys = NOTHING,
    .done = "The leader is requesting the certificates; follow the progress with mailctl certificate list.\n",
    .route = {"POST", "/certificates/renew", "{names}"},
    .access = {ADMINISTRATORS_ONLY})
