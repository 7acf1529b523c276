/* mailctl user list: pages, searches and sorted lists. The users are scanned on the compute pool, in pieces. */
#include "base/order.h"
#include "node/identity/access/access.h"
#include "node/admin/accounts/user_ranking.h"
#include "node/admin/accounts/user_row.h"
#include "node/admin/common/mail.h"
#include "node/admin/steps.h"
#include "node/identity/auth/second_factor.h"
#include "node/core/runtime/address.h"
#include "protocol/admin/display_name.h"
#include "protocol/mime/keys.h"
#include "store/attributes.h"
#include "store/user_addresses.h"

#include <search.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    LIMIT_MAX = 1000, /* rows: they fit into one answer */
    SEARCH_MAX = 256, /* bytes */
    /* The work of one piece, in sequential reads. A lookup by key costs about as much as LOOKUP_COST of them. */
    PIECE_COST = 20000,
    LOOKUP_COST = 25,
    RANK_COST = 5, /* of reading one user of a ranking's batch */
};

/* Looking up the name of each user in the order of addresses is random access. A search that outlasts its first piece
 * therefore reads all names in their stored order, and remembers the accounts that match. */
enum name_pass { NAMES_LOOKED_UP, NAMES_BEING_READ, NAMES_READ };

struct scan {
    struct admin_call *call;
    const char *domains[PRINCIPAL_DOMAINS_MAX]; /* in order; "" is all */
    unsigned domain_n;
    size_t limit;
    const char *totp; /* the choice of --totp; "": any user */
    struct user_filter filter;

    struct buf needle, folded; /* as text_fold makes them */
    struct buf ascii_needle;   /* with A-labels, as domains are stored; empty if that changes nothing */
    enum name_pass names;
    uint64_t names_after;
    struct buf named; /* uint64_t, ascending: the accounts whose names match */

    struct store_view *view;         /* during a piece */
    struct store_user_cursor *users; /* during a piece */
    unsigned cost;                   /* of the piece so far */
    char after[ADMIN_ADDRESS_MAX];
    bool more; /* there is another piece */

    struct rows page;
    bool full, continues; /* the page takes no more rows; there is a further one */

    struct user_ranking *ranking; /* NULL without --sort */
    bool batch_due, scanned;      /* the ranking has a batch to read; it is the last one */
};

/* ---- searching ---- */

/* text_fold, with a shortcut for ASCII. */
static void fold(struct slice text, struct buf *out)
{
    while (text.n > 0) {
        uint8_t *lower = buf_reserve(out, text.n);
        size_t n = 0;
        for (; n < text.n && text.p[n] < 0x80; n++)
            lower[n] = (uint8_t)(text.p[n] | ((uint8_t)(text.p[n] - 'A') < 26) << 5);
        buf_commit(out, n);
        text = slice_from(text, n);
        for (n = 0; n < text.n && text.p[n] >= 0x80;)
            n++;
        if (n > 0)
            text_fold(slice_first(text, n), out);
        text = slice_from(text, n);
    }
}

/* memmem would build a table for each of these short texts. */
static bool contains(struct slice text, struct slice needle)
{
    if (!text.p || !needle.p || needle.n == 0)
        return needle.n == 0;
    for (size_t at = 0; at + needle.n <= text.n; at++)
        if (text.p[at] == needle.p[0] && text.p[at + needle.n - 1] == needle.p[needle.n - 1] &&
            memcmp(text.p + at, needle.p, needle.n) == 0)
            return true;
    return false;
}

static bool text_matches(struct scan *s, struct slice text)
{
    buf_clear(&s->folded);
    fold(text, &s->folded);
    return contains(buf_slice(&s->folded), buf_slice(&s->needle));
}

/* Addresses are stored in lower case, so one in ASCII is folded already. */
static bool address_matches(struct scan *s, struct slice address)
{
    struct slice ascii = buf_slice(&s->ascii_needle);
    uint8_t bits = 0;
    for (size_t i = 0; i < address.n; i++)
        bits |= address.p[i];
    return (bits < 0x80 ? contains(address, buf_slice(&s->needle)) : text_matches(s, address)) ||
           (ascii.n > 0 && contains(address, ascii));
}

static bool name_matches(struct scan *s, uint64_t account)
{
    struct slice name;
    return store_attribute_get(s->view, owner_account(account), SLICE_LITERAL(DISPLAY_NAME_ATTRIBUTE), &name) == 0 &&
           text_matches(s, name);
}

static bool name_read(void *arg, uint64_t account, struct slice name)
{
    struct scan *s = arg;
    if (text_matches(s, name))
        buf_append(&s->named, &account, sizeof account);
    s->names_after = account;
    s->cost += 2;
    return s->cost < PIECE_COST;
}

static void names_read(struct scan *s)
{
    store_user_attribute_each(s->view, SLICE_LITERAL(DISPLAY_NAME_ATTRIBUTE), s->names_after, name_read, s);
    if (s->cost < PIECE_COST)
        s->names = NAMES_READ;
    s->more = true;
}

static bool user_matches(struct scan *s, struct slice address, uint64_t account)
{
    struct slice named = buf_slice(&s->named);

    if (buf_len(&s->needle) == 0 || address_matches(s, address))
        return true;
    if (s->names == NAMES_READ)
        return named.n > 0 && bsearch(&account, named.p, named.n / sizeof account, sizeof account, order_u64);
    s->cost += LOOKUP_COST;
    return name_matches(s, account);
}

static bool totp_matches(struct scan *s, struct slice address, uint64_t account)
{
    if (!s->totp[0])
        return true;
    s->cost += 4 * LOOKUP_COST;
    if (strcmp(s->totp, "missing") == 0 &&
        !second_factor_required(s->view, &(struct store_account){.id = account, .address = address}))
        return false;
    return second_factor_enrolled(s->view, account) == (strcmp(s->totp, "on") == 0);
}

/* ---- sorted lists ---- */

static void candidate_add(struct scan *s, uint64_t account)
{
    s->batch_due = !user_ranking_add(s->ranking, account);
}

/* Since the scan, a user may have been removed, or renamed into another domain. */
static void ranked_rows(struct scan *s)
{
    struct store_account a;
    uint64_t account;
    for (size_t rank = 0; (account = user_ranking_get(s->ranking, rank)) != 0; rank++)
        if (store_account_get(s->view, account, &a) == 0 && access_reaches(s->view, &s->call->principal, a.address))
            json_array_append_new(s->page.rows, user_row(s->view, &a));
}

static void batch_read(struct scan *s)
{
    s->batch_due = user_ranking_read(s->ranking, s->users, PIECE_COST / RANK_COST);
    s->more = s->batch_due || !s->scanned;
    if (!s->more)
        ranked_rows(s);
}

/* ---- the scan ---- */

static void row_add(struct scan *s, uint64_t account)
{
    struct store_account a;

    s->cost += user_filter_is_empty(&s->filter) ? 0 : 2 * LOOKUP_COST;
    if (!user_filter_matches(&s->filter, s->users, account))
        return;
    s->continues = s->full;
    if (s->full || store_account_get(s->view, account, &a) != 0)
        return;
    json_t *row = user_row(s->view, &a);
    bool has_room =
        admin_row_add(&s->page, row, "address", a.address.n + json_string_length(json_object_get(row, "name")));
    s->full = !has_room || json_array_size(s->page.rows) == s->limit;
}

static bool user_visit(void *arg, struct slice address, uint64_t account)
{
    struct scan *s = arg;

    if (user_matches(s, address, account) && totp_matches(s, address, account))
        (s->ranking ? candidate_add : row_add)(s, account);
    s->more = s->batch_due || (!s->continues && ++s->cost >= PIECE_COST);
    if (s->more)
        snprintf(s->after, sizeof s->after, "%.*s", (int)address.n, (const char *)address.p);
    return !s->more && !s->continues;
}

static void users_read(struct scan *s)
{
    for (unsigned i = 0; i < s->domain_n && !s->more && !s->continues; i++)
        store_user_address_each(s->view, slice_str(s->domains[i]), slice_str(s->after), user_visit, s);
    if (s->more && buf_len(&s->needle) > 0 && s->names == NAMES_LOOKED_UP)
        s->names = NAMES_BEING_READ;
    if (!s->more && s->ranking)
        s->more = s->batch_due = s->scanned = true;
}

static bool scan_piece(void *arg, struct store_view *v)
{
    struct scan *s = arg;

    s->more = false;
    s->cost = 0;
    s->view = v;
    s->users = store_user_cursor_new(s->view);
    if (s->batch_due)
        batch_read(s);
    else if (s->names == NAMES_BEING_READ)
        names_read(s);
    else
        users_read(s);
    store_user_cursor_free(&s->users);
    return s->more;
}

static json_t *answer_of(const struct scan *s)
{
    json_t *data = json_pack("{s:O}", "users", s->page.rows);
    size_t n = json_array_size(s->page.rows);

    if (s->continues)
        json_object_set(data, "after", json_object_get(json_array_get(s->page.rows, n - 1), "address"));
    if (!s->ranking)
        return data;
    json_t *notes = json_array();
    uint64_t total = user_ranking_total(s->ranking);
    if (total > s->limit)
        json_array_append_new(notes,
                              json_sprintf("Showing the first %zu of %llu users.", n, (unsigned long long)total));
    json_object_update_new(data, json_pack("{s:o, s:o}", "total", number(total), "notes", notes));
    return data;
}

/* ---- the command ---- */

/* The users of domains that the actor may not see are never read. */
static void domains_choose(struct scan *s)
{
    const struct principal *p = &s->call->principal;
    const char *asked = arg(s->call, "domain");
    bool confined = access_is_confined(p);

    if (!confined || (asked[0] && access_covers(p, slice_str(asked))))
        s->domains[s->domain_n++] = asked;
    for (unsigned i = 0; confined && !asked[0] && i < p->domain_n; i++)
        if (p->domains[i][0] && !lfind(&(const char *){p->domains[i]}, s->domains, &(size_t){s->domain_n},
                                       sizeof *s->domains, order_string))
            s->domains[s->domain_n++] = p->domains[i];
    qsort(s->domains, s->domain_n, sizeof *s->domains, order_string);
}

/* False: the call has failed. */
static bool arguments_check(struct admin_call *c, struct user_filter *filter_r)
{
    struct err_detail why;
    uint64_t limit = admin_arg_size(&c->request, "limit");

    if (admin_arg_given(&c->request, "limit") && (limit == 0 || limit > LIMIT_MAX))
        return admin_refuse(c, ERR_INVALID, "to list all users, omit --sort and --limit", "--limit must be 1 to %d",
                            LIMIT_MAX);
    if (strlen(arg(c, "search")) > SEARCH_MAX)
        return admin_refuse(c, ERR_INVALID, NULL, "--search must be at most %d bytes long", SEARCH_MAX);
    if (admin_arg_bool(&c->request, "reverse") && !arg(c, "sort")[0])
        return admin_refuse(c, ERR_INVALID, NULL, "--reverse requires --sort");
    if (user_filter_init(filter_r, &c->request, admin_now_ms(c), &why))
        return admin_refuse(c, ERR_INVALID, NULL, "%s", why.text);
    return admin_list_view(c) != NULL;
}

static void needles_make(struct scan *s, struct slice search)
{
    char text[ADDRESS_TEXT_MAX];
    struct slice ascii = slice_str(address_ascii(search, text));

    fold(search, &s->needle);
    if (!slice_eq(ascii, search))
        fold(ascii, &s->ascii_needle);
}

ADMIN_COROUTINE(user_list)
{
    struct scan s = {.call = c, .totp = arg(c, "totp")};
    if (!arguments_check(c, &s.filter))
        return;
    s.page.rows = admin_own(c, json_array());
    s.limit = admin_arg_given(&c->request, "limit") ? admin_arg_size(&c->request, "limit") : LIMIT_MAX;
    if (arg(c, "sort")[0])
        s.ranking = user_ranking_new(arg(c, "sort"), admin_arg_bool(&c->request, "reverse"), s.limit, &s.filter);
    else
        snprintf(s.after, sizeof s.after, "%s", arg(c, "after"));
    needles_make(&s, slice_trim(slice_str(arg(c, "search"))));
    domains_choose(&s);
    if (admin_pieces(c, c->host->services->compute, 0, scan_piece, &s))
        admin_ok(c, answer_of(&s));
    buf_close(&s.needle);
    buf_close(&s.ascii_needle);
    buf_close(&s.folded);
    buf_close(&s.named);
    user_ranking_free(&s.ranking);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(user_list, 410, user_list,
    .name = "user list",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List the users",
    .about = "Lists all users by address, or the first ones with --limit (JSON: `after` is present if there are more). "
             "With --sort, it lists the first 1000 in that order, or as many as --limit says (JSON: `total` counts "
             "all).",
    .examples = "mailctl user list\nmailctl user list example.org\nmailctl user list --search tan\n"
                "mailctl user list --sort size --limit 20\nmailctl user list --totp missing\n"
                "mailctl user list --full 90\nmailctl user list --kind user --idle 180\n",
    .args = {{"domain", ADMIN_STRING, .positional = true, .idn = true, .help = "only users of this domain"},
             {"sort", ADMIN_STRING, .choices = "address size last-login",
              .help = "the order: `size` lists the largest accounts first, `last-login` the most recent logins"},
             {"reverse", ADMIN_BOOL, .help = "with --sort: the opposite order"},
             {"state", ADMIN_STRING, .choices = "active no-sending no-login locked",
              .help = "only users in this state"},
             {"kind", ADMIN_STRING, .choices = "user shared leaver",
              .help = "only ordinary users, shared mailboxes or leavers"},
             {"full", ADMIN_COUNT, .help = "only users who use at least this percentage of their storage quota"},
             {"idle", ADMIN_COUNT, .unit_s = 86400,
              .help = "only users who have existed for this many days, and have had no login in them, with a mail client or a browser"},
             {"search", ADMIN_STRING, .empty_ok = true,
              .help = "only users whose address or display name contains this text, ignoring case and accents"},
             {"totp", ADMIN_STRING, .choices = "on off missing",
              .help = "only users with a second factor (`on`), without one (`off`), or without one although it is "
                      "required of them (`missing`)"},
             {"limit", ADMIN_COUNT, .help = "how many users to list, up to 1000"},
             AFTER},
    .rows = "users",
    .columns = {{"address", "ADDRESS", ADMIN_TEXT},
                {"state", "STATE", ADMIN_TEXT},
                {"messages", "MESSAGES", ADMIN_NUMBER},
                {"used", "USED", ADMIN_BYTES},
                {"quota", "QUOTA", ADMIN_QUOTA},
                {"created_ms", "CREATED", ADMIN_TIME},
                {"last_login_ms", "LAST LOGIN", ADMIN_TIME},
                {"name", "NAME", ADMIN_TEXT}},
    .route = {"GET", "/users", "{users:[{" USER_ROW_FIELDS "}], total?:int, after?}"},
    .access = {.roles = STAFF, .flags = RULE_FILTERED, BY_DOMAIN, .free = "sort reverse state kind full idle limit after search totp"})
