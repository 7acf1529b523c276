/* Tells the owner of a failing script by mail, once a day: the user, or the postmaster of the domain or the cluster. The notice
 * is committed with the message and limited by a replicated key, like a vacation reply. It contains nothing from the message
 * or its envelope. On the compute pool. */
#include "node/transport/delivery/sieve/internal.h"

#include "base/hash.h"
#include "node/transport/outbound/from_domain.h"
#include "protocol/mime/compose.h"
#include "protocol/mime/idn.h"
#include "protocol/smtp/trace.h"
#include "store/address.h"

#include <stdio.h>

enum { INTERVAL_SECONDS = 24 * 3600 };

enum owner { OWNER_USER, OWNER_DOMAIN, OWNER_CLUSTER };

static enum owner owner_of(enum sieve_position position)
{
    if (position == SIEVE_CLUSTER_BEFORE || position == SIEVE_CLUSTER_AFTER)
        return OWNER_CLUSTER;
    return position == SIEVE_DOMAIN_BEFORE || position == SIEVE_DOMAIN_AFTER ? OWNER_DOMAIN : OWNER_USER;
}

/* The recipients of a message share the operator's scripts. One notice in a command is enough. */
static bool is_reported(const struct sieve_delivery *d, const struct visit *v, enum sieve_position position)
{
    enum owner owner = owner_of(position);
    for (size_t i = 0; i < d->visit_n; i++) {
        const struct visit *other = d->visits[i];
        if ((other->reported & (1U << position)) &&
            (other == v || owner == OWNER_CLUSTER ||
             (owner == OWNER_DOMAIN && slice_ieq(address_domain(other->user), address_domain(v->user)))))
            return true;
    }
    return false;
}

/* One for each role of a script, whatever its name and its error. */
static Merlion__SieveKey *key_make(struct sieve_delivery *d, const struct visit *v, enum sieve_position position,
                                   const char *kind)
{
    AUTO_BUF text = {};
    buf_printf(&text, "%s notice %d ", kind, (int)position);
    if (owner_of(position) == OWNER_DOMAIN)
        buf_append_slice(&text, address_domain(v->user));
    struct body_hash hash = body_hash_of(buf_slice(&text));
    return effects_key(&d->arena, hash.b, INTERVAL_SECONDS);
}

static void text_write(enum owner owner, const struct sieve_fault *fault, struct buf *out)
{
    buf_append_str(out, "A Sieve script failed while it filtered a message:\n\n    ");
    sieve_origin_describe(&fault->origin, out);
    buf_printf(out, "\n    %s\n\nThe script's actions were not carried out for that message.\n",
               fault->quotes_message ? "a command failed on text from the message" : fault->error.text);
    if (owner == OWNER_USER)
        buf_append_str(out, "Please check your filter rules.\n");
    else if (fault->quarantines)
        buf_append_str(out, "The message was quarantined in the recipient's Junk folder.\n");
    else
        buf_append_str(out, "Later scripts could file it, but not forward, answer or reject it.\n");
    if (owner != OWNER_USER)
        buf_append_str(out, "To see each failure, run mailctl trace for a recipient.\n");
}

static void target_text_write(const struct sieve_origin *origin, struct buf *out)
{
    buf_append_str(out, "A Sieve script did not send a message to another address:\n\n    ");
    sieve_origin_describe(origin, out);
    buf_append_str(out, "\n    " SIEVE_TARGET_GONE "\n\n"
                        "The address may belong to someone else now. A message that the rule was to\n"
                        "redirect is kept in the mailbox instead.\n\n"
                        "Please correct or delete the rule. If the present owner of the address is\n"
                        "the right recipient, save the script or the rule again without any change.\n");
}

static void mail_write(const struct sieve_delivery *d, enum owner owner, struct slice to, struct buf *text,
                       struct sieve_mail *mail)
{
    const char *host = d->config.write->envelope->host;
    char domain[FROM_DOMAIN_SIZE];
    from_domain_for_notice(d->store, owner == OWNER_CLUSTER ? SLICE_LITERAL("") : to, host, domain);
    snprintf(mail->from, sizeof mail->from, "mailer-daemon@%s", domain);
    smtp_date_field_write(d->now_ms, &mail->text);
    smtp_message_id_write(d->now_ms, host, &mail->text);
    buf_printf(&mail->text,
               "From: Mail server <%s>\r\nTo: <%.*s%s%s>\r\nSubject: Mail filter error\r\n"
               "Auto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n",
               mail->from, (int)to.n, (const char *)to.p, owner == OWNER_CLUSTER ? "@" : "",
               owner == OWNER_CLUSTER ? host : "");
    mail->null_sender = true;
    mail->utf8 = !idn_is_ascii(buf_slice(&mail->text));
    buf_append_str(text, "\nThis notice is sent at most once a day for a script.\n");
    mime_text_part_write(buf_slice(text), &mail->text);
}

void error_notice_add(struct sieve_delivery *d, struct visit *v, const struct sieve_origin *origin,
                      const struct sieve_fault *fault)
{
    enum sieve_position position = d->evaluation.sequence.positions[origin->stage];
    enum owner owner = owner_of(position);
    struct sieve_mail mail = {0};
    AUTO_BUF to = {}, text = {};
    if (is_reported(d, v, position))
        return;
    v->reported |= 1U << position;
    buf_append_slice(&to, owner == OWNER_USER ? v->user : SLICE_LITERAL("postmaster"));
    if (owner == OWNER_DOMAIN) {
        buf_append_byte(&to, '@');
        buf_append_slice(&to, address_domain(v->user));
    }
    if (fault)
        text_write(owner, fault, &text);
    else
        target_text_write(origin, &text);
    mail_write(d, owner, buf_slice(&to), &text, &mail);
    send_once(d, v, owner == OWNER_USER ? v->account : 0, arena_copy(&d->arena, buf_slice(&to)), &mail,
              key_make(d, v, position, fault ? "error" : "target"));
    buf_close(&mail.text);
}
