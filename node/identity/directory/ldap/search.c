/* LDAP searches, with paged results (RFC 2696) and range retrieval ([MS-ADTS] 3.1.1.3.1.3.3). */
#include "node/identity/directory/ldap/internal.h"

#include "node/identity/directory/ldap/mapping.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    PAGE_ENTRIES = 500,
    EMPTY_PAGES_MAX = 1000,      /* in a row; Active Directory sends some while it scans */
    ENTRY_BYTES_MAX = 256 << 20, /* all values of one entry */
};

/* The values of one attribute of the present entry. */
struct collected {
    struct buf values; /* struct slice */
    uint64_t next;     /* where the next range starts; 0: complete */
};

struct search {
    struct ldap_client *client;
    const struct ldap_query *query;
    struct err_detail *e;
    char **requested; /* ends with NULL */
    struct collected *collected;
    struct ldap_values *values;
    struct arena entry; /* reset for each entry */
    const char *dn;
    uint64_t entry_n;
    struct berval cookie;
};

static struct slice berval_slice(struct berval b)
{
    return slice_make(b.bv_val, b.bv_len);
}

static int search_status(int code)
{
    switch (code) {
    case LDAP_SUCCESS:
        return 0;
    case LDAP_SIZELIMIT_EXCEEDED:
    case LDAP_TIMELIMIT_EXCEEDED:
    case LDAP_ADMINLIMIT_EXCEEDED:
        return ERR_TOOBIG;
    case LDAP_NO_SUCH_OBJECT:
    case LDAP_REFERRAL:
        return ERR_NOTFOUND;
    case LDAP_INSUFFICIENT_ACCESS:
    case LDAP_OPERATIONS_ERROR: /* Active Directory, to an anonymous client */
        return ERR_DENIED;
    case LDAP_INVALID_DN_SYNTAX:
        return ERR_INVALID;
    default:
        return ERR_UNAVAILABLE;
    }
}

/* Sends one request, and passes its entries to take(). */
static int request_run(struct search *s, const char *base, int scope, const char *filter, char **attributes,
                       LDAPControl *control, int (*take)(struct search *s, LDAPMessage *entry),
                       LDAPControl ***controls_r)
{
    struct ldap_client *c = s->client;
    LDAPControl *controls[] = {control, NULL};
    int id, rc = ldap_client_request_begin(c, s->e);
    if (rc)
        return rc;
    int code = ldap_search_ext(c->session, base, scope, filter, attributes, 0, control ? controls : NULL, NULL, NULL,
                               LDAP_NO_LIMIT, &id);
    if (code)
        return ldap_client_request_failed(c, code, s->e);
    for (bool done = false; !done && rc == 0;) {
        LDAPMessage *message;
        if ((rc = ldap_client_receive(c, id, &message, s->e)))
            break;
        int type = ldap_msgtype(message);
        done = type == LDAP_RES_SEARCH_RESULT;
        if (done)
            rc = search_status(ldap_client_result(c, message, controls_r, s->e));
        else if (type == LDAP_RES_SEARCH_ENTRY)
            rc = take(s, message);
        else if (type != LDAP_RES_SEARCH_REFERENCE)
            rc = err_set(s->e, ERR_PROTOCOL, "unexpected reply to a search");
        ldap_msgfree(message);
    }
    return rc;
}

/* ---- entries ---- */

/* options: what follows the attribute's name: nothing, ";range=FIRST-LAST" or ";range=FIRST-*". */
static bool range_advance(struct collected *c, struct slice options)
{
    const struct slice prefix = SLICE_LITERAL(";range=");
    if (options.n == 0)
        return true;
    struct slice range = slice_from(options, prefix.n), from = slice_first(range, slice_find(range, '-'));
    struct slice to = slice_from(range, from.n + 1);
    uint64_t first, last;
    if (slice_u64(from, UINT32_MAX, &first) != 0 || first != c->next)
        return false;
    if (slice_eq(to, SLICE_LITERAL("*")))
        c->next = 0;
    else if (slice_u64(to, UINT32_MAX, &last) == 0 && last >= first)
        c->next = last + 1;
    else
        return false;
    return true;
}

static void value_add(struct search *s, size_t i, struct slice value)
{
    char guid[LDAP_GUID_TEXT_N + 1];
    if (value.n == LDAP_GUID_N && ldap_attribute_is_guid(s->query->attributes[i])) {
        ldap_guid_format(value.p, guid);
        value = slice_str(guid);
    }
    struct slice copy = slice_make(arena_str(&s->entry, value), value.n);
    buf_append(&s->collected[i].values, &copy, sizeof copy);
}

/* ranges_only: this continues an entry, so only attributes that lack a range take values. */
static int attribute_collect(struct search *s, struct slice description, const struct berval *values, bool ranges_only)
{
    struct slice name = slice_first(description, slice_find(description, ';'));
    struct slice options = slice_from(description, name.n);
    if (options.n ? !slice_istarts(options, SLICE_LITERAL(";range=")) : ranges_only)
        return 0; /* such as a translation, cn;lang-de */
    for (size_t i = 0; i < s->query->attribute_n; i++) {
        if (!s->query->attributes[i] || !slice_ieq(name, slice_str(s->query->attributes[i])) ||
            (ranges_only && s->collected[i].next == 0))
            continue;
        if (!range_advance(&s->collected[i], options))
            return err_set(s->e, ERR_PROTOCOL, "invalid range of %s", s->query->attributes[i]);
        for (const struct berval *v = values; v && v->bv_val; v++)
            value_add(s, i, berval_slice(*v));
    }
    return s->entry.total > ENTRY_BYTES_MAX ? err_set(s->e, ERR_TOOBIG, "an entry is too large") : 0;
}

static int entry_collect(struct search *s, LDAPMessage *message, bool ranges_only)
{
    LDAP *session = s->client->session;
    BerElement *ber = NULL;
    struct berval dn, name;
    int rc = 0, code = ldap_get_dn_ber(session, message, &ber, &dn);
    if (code == LDAP_SUCCESS && slice_find(berval_slice(dn), 0) < dn.bv_len)
        code = LDAP_DECODING_ERROR;
    if (code == LDAP_SUCCESS && !ranges_only)
        s->dn = arena_str(&s->entry, berval_slice(dn));
    while (code == LDAP_SUCCESS && rc == 0) {
        struct berval *values = NULL;
        code = ldap_get_attribute_ber(session, message, ber, &name, &values);
        if (code != LDAP_SUCCESS || !name.bv_val)
            break;
        rc = attribute_collect(s, berval_slice(name), values, ranges_only);
        ber_memfree(values);
    }
    ber_free(ber, 0);
    return code ? err_set(s->e, ERR_PROTOCOL, "malformed entry") : rc;
}

static int range_take(struct search *s, LDAPMessage *message)
{
    return entry_collect(s, message, true);
}

static int ranges_fetch(struct search *s, size_t i)
{
    const char *attribute = s->query->attributes[i];
    int rc = 0;
    for (uint64_t from; rc == 0 && (from = s->collected[i].next);) {
        char description[256];
        snprintf(description, sizeof description, "%s;range=%" PRIu64 "-*", attribute, from);
        rc = request_run(s, s->dn, LDAP_SCOPE_BASE, "(objectClass=*)", (char *[]){description, NULL}, NULL, range_take,
                         NULL);
        if (rc == 0 && s->collected[i].next == from)
            rc = err_set(s->e, ERR_PROTOCOL, "the server did not send %s", description);
    }
    return rc;
}

static int entry_take(struct search *s, LDAPMessage *message)
{
    const struct ldap_query *q = s->query;
    arena_reset(&s->entry);
    for (size_t i = 0; i < q->attribute_n; i++)
        buf_clear(&s->collected[i].values);
    int rc = entry_collect(s, message, false);
    for (size_t i = 0; i < q->attribute_n && rc == 0; i++)
        rc = ranges_fetch(s, i);
    if (rc)
        return rc;
    for (size_t i = 0; i < q->attribute_n; i++) {
        struct slice all = buf_slice(&s->collected[i].values);
        s->values[i] = (struct ldap_values){(const void *)all.p, all.n / sizeof(struct slice)};
    }
    s->entry_n++;
    return q->each(q->arg, &(struct ldap_entry){.dn = s->dn, .attributes = s->values});
}

/* ---- pages ---- */

static int cookie_update(struct search *s, LDAPControl **controls)
{
    LDAPControl *control = ldap_control_find(LDAP_CONTROL_PAGEDRESULTS, controls, NULL);
    bool first_page = s->cookie.bv_len == 0;
    ber_int_t estimate;
    ber_memfree(s->cookie.bv_val);
    s->cookie = (struct berval){0};
    /* A server that does not page has sent everything, or has reported its size limit. */
    if (control ? ldap_parse_pageresponse_control(s->client->session, control, &estimate, &s->cookie) == LDAP_SUCCESS
                : first_page)
        return 0;
    return err_set(s->e, ERR_PROTOCOL, "the server did not say whether more pages follow");
}

static int page_fetch(struct search *s)
{
    const struct ldap_query *q = s->query;
    LDAPControl *control = NULL, **returned = NULL;
    if (!q->unpaged && ldap_create_page_control(s->client->session, PAGE_ENTRIES, &s->cookie, 0, &control))
        return err_set(s->e, ERR_UNAVAILABLE, "cannot create the paged results control");
    int rc = request_run(s, q->base, LDAP_SCOPE_SUBTREE, q->filter, s->requested, control, entry_take, &returned);
    if (rc == 0 && control)
        rc = cookie_update(s, returned);
    ldap_control_free(control);
    ldap_controls_free(returned);
    return rc;
}

static int pages_fetch(struct search *s)
{
    unsigned empty_n = 0;
    int rc;
    do {
        uint64_t before = s->entry_n;
        rc = page_fetch(s);
        empty_n = s->entry_n == before ? empty_n + 1 : 0;
        if (rc == 0 && empty_n > EMPTY_PAGES_MAX)
            rc = err_set(s->e, ERR_PROTOCOL, "the server keeps sending empty pages");
    } while (rc == 0 && s->cookie.bv_len);
    return rc;
}

static char **requested_list(struct arena *a, const struct ldap_query *q)
{
    char **list = arena_alloc(a, (q->attribute_n + 2) * sizeof *list);
    size_t n = 0;
    list[0] = LDAP_NO_ATTRS; /* an empty list would request all attributes */
    for (size_t i = 0; i < q->attribute_n; i++) {
        bool skip = !q->attributes[i];
        for (size_t k = 0; k < n && !skip; k++)
            skip = slice_ieq(slice_str(list[k]), slice_str(q->attributes[i]));
        if (!skip)
            list[n++] = (char *)q->attributes[i];
    }
    return list;
}

int ldap_client_search(struct ldap_client *client, const struct ldap_query *query, struct err_detail *e)
{
    AUTO_ARENA a = {};
    struct search s = {.client = client,
                       .query = query,
                       .e = e,
                       .requested = requested_list(&a, query),
                       .collected = arena_alloc(&a, (query->attribute_n + 1) * sizeof *s.collected),
                       .values = arena_alloc(&a, (query->attribute_n + 1) * sizeof *s.values)};
    int rc = pages_fetch(&s);
    for (size_t i = 0; i < query->attribute_n; i++)
        buf_close(&s.collected[i].values);
    ber_memfree(s.cookie.bv_val);
    arena_close(&s.entry);
    return rc;
}
