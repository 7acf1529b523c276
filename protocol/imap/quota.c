/* QUOTA (RFC 9208): an account is one quota root, "" (another's that is shared: "Shared/info@example.org"), with what it may store, in
 * units of 1024 octets, and how many messages. Who has no limit is in no root. Limits are set by operators (mailctl user quota). */
#include "protocol/imap/internal.h"

#include "protocol/imap/layout.h"

/* False: no limit. */
static bool quota_read(struct backend_view *v, uint64_t account, struct quota_info *q)
{
    return v->ops->quota(v, account, q) == 0 && (q->bytes_max > 0 || q->messages_max > 0);
}

static void quota_write(struct imap *im, struct slice root, const struct quota_info *q)
{
    buf_append_str(&im->s.out, "* QUOTA ");
    imap_write_name(&im->s.out, im->utf8, root);
    buf_append_str(&im->s.out, " (");
    if (q->bytes_max > 0)
        buf_printf(&im->s.out, "STORAGE %llu %llu%s", (unsigned long long)(q->bytes + 1023) / 1024,
                   (unsigned long long)q->bytes_max / 1024, q->messages_max > 0 ? " " : "");
    if (q->messages_max > 0)
        buf_printf(&im->s.out, "MESSAGE %llu %llu", (unsigned long long)q->messages,
                   (unsigned long long)q->messages_max);
    buf_append_str(&im->s.out, ")\r\n");
}

/* A shared mailbox counts against its owner, whose account is found by the root's INBOX. */
static int root_find(struct imap *im, struct backend_view *v, struct slice root, uint64_t *account_r)
{
    struct mailbox_info box;
    AUTO_BUF inbox = {};
    *account_r = im->account;
    if (root.n == 0)
        return 0;
    buf_append_slice(&inbox, root);
    buf_append_str(&inbox, "/INBOX");
    int status = v->ops->mailbox_find(v, buf_slice(&inbox), &box);
    bool is = status == 0 && imap_rights_check(&box, RIGHT_READ) == 0 && slice_eq(imap_shared_root(box.name), root);
    *account_r = is ? box.account : 0;
    return is ? 0 : ERR_NOTFOUND;
}

/* GETQUOTA SP astring, and the beginning of SETQUOTA */
bool imap_quota_parse(struct imap *im, struct imap_args *a)
{
    struct slice *root = im->data = arena_alloc(&im->arena, sizeof *root);
    imap_args_space(a);
    *root = imap_args_astring(a);
    return a->error == NULL;
}

void imap_getquota_run(struct imap *im)
{
    const struct slice *root = im->data;
    uint64_t account;
    struct quota_info q;
    struct backend_view *v = imap_view(im);
    bool limited = root_find(im, v, *root, &account) == 0 && quota_read(v, account, &q);
    v->ops->close(v);
    if (!limited) {
        imap_finish(im, "NO [NONEXISTENT] Quota root doesn't exist");
        return;
    }
    quota_write(im, *root, &q);
    imap_finish(im, "OK GETQUOTA completed");
}

static void quotaroot_write(struct imap *im, struct backend_view *v, struct slice name)
{
    uint64_t account;
    struct quota_info q;
    struct slice root = imap_shared_root(name);
    buf_append_str(&im->s.out, "* QUOTAROOT ");
    imap_layout_write(im, name);
    bool limited = root_find(im, v, root, &account) == 0 && quota_read(v, account, &q);
    if (limited) {
        buf_append_byte(&im->s.out, ' ');
        imap_write_name(&im->s.out, im->utf8, root);
    }
    buf_append_str(&im->s.out, "\r\n");
    if (limited)
        quota_write(im, root, &q);
}

/* The mailbox need not exist (4.1.2). */
void imap_getquotaroot_run(struct imap *im)
{
    struct mailbox_info box;
    struct backend_view *v = imap_view(im);
    struct slice name = *(struct slice *)im->data;
    bool seen = v->ops->mailbox_find(v, name, &box) == 0 && box.rights & RIGHT_LOOKUP;
    int status = seen ? imap_rights_check(&box, RIGHT_READ) : 0;
    if (status == 0)
        quotaroot_write(im, v, seen ? box.name : name);
    v->ops->close(v);
    if (status != 0)
        imap_finish_error(im, status);
    else
        imap_finish(im, "OK GETQUOTAROOT completed");
}

/* SP "(" [resource SP number *(SP resource SP number)] ")" */
bool imap_setquota_parse(struct imap *im, struct imap_args *a)
{
    uint64_t limit;
    if (!imap_quota_parse(im, a) || !imap_args_space(a) || !imap_args_char(a, '('))
        return false;
    if (imap_args_try(a, ')'))
        return true;
    do {
        imap_args_atom(a);
        imap_args_space(a);
        imap_args_number(a, INT64_MAX, &limit);
    } while (imap_args_try(a, ' '));
    return imap_args_char(a, ')');
}

void imap_setquota_run(struct imap *im)
{
    imap_finish(im, "NO [NOPERM] Only the administrator can set quotas");
}
