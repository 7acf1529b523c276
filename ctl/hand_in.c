#include "ctl/hand_in.h"

#include "ctl/connection.h"
#include "ctl/source/source.h"
#include "protocol/admin/import.h"

#include <string.h>

enum { NOTES_MAX = 100, NAMES_MAX = 1 << 20 /* octets of an answer before there are messages */ };

struct handing {
    struct hand_in *h;
    struct connection c;
    struct source *source;
    const struct source_mailbox *box;
    bool dry;
    bool unknown; /* a dry run for a user who is not there yet: the node knows nothing */

    /* Messages that go with the next line. */
    json_t *told;
    struct buf octets;
    uint32_t uids[IMPORT_MESSAGES_MAX];
    unsigned keywords; /* of all those messages */

    /* Messages, by their places in the source, that should have come in an earlier run, and did not. */
    size_t *late;
    size_t late_n, late_cap;
};

static void note(struct handing *x, uint32_t uid, const char *why)
{
    struct buf b = {0};
    x->h->refused++;
    if (json_array_size(x->h->notes) == NOTES_MAX)
        return;
    buf_printf(&b, "%s: %s", x->h->who->account, x->box->name);
    if (uid)
        buf_printf(&b, ", UID %u", uid);
    buf_printf(&b, ": %s", why);
    json_t *text = json_stringn((const char *)buf_slice(&b).p, buf_len(&b));
    json_array_append_new(x->h->notes, text ? text : json_string("a message was rejected"));
    buf_close(&b);
}

/* ---- the connection ---- */

/* Takes line. octets may be empty. 0 with the answer's data, which is in a. */
static int ask(struct handing *x, json_t *line, struct slice octets, struct admin_answer *a)
{
    struct buf b = {0};
    char *text = json_dumps(line, JSON_COMPACT);
    json_decref(line);
    ENSURE(text);
    buf_append_str(&b, text);
    buf_append_byte(&b, '\n');
    free(text);
    int rc = connection_send(&x->c, buf_slice(&b));
    if (rc == 0)
        connection_send(&x->c, octets); /* if the node hung up, it said why */
    buf_close(&b);
    rc = connection_answer(&x->c, a, &x->h->e);
    if (rc == ERR_UNAVAILABLE)
        err_set(&x->h->e, rc, "maild closed the connection or timed out: run the import again, on any node, to resume");
    if (rc == 0 && a->kind == ADMIN_ERROR) {
        rc = err_set(&x->h->e, a->code, "%s: %s", x->box ? x->box->name : x->h->who->account, a->text);
        admin_answer_close(a);
    }
    return rc;
}

static json_int_t number_of(const struct admin_answer *a, const char *name)
{
    return json_integer_value(json_object_get(a->data, name));
}

/* ---- messages ---- */

static void refusals_note(struct handing *x, const json_t *refused)
{
    size_t i;
    json_t *one;
    json_array_foreach(refused, i, one)
    {
        size_t at = (size_t)json_integer_value(json_object_get(one, "at"));
        const char *why = json_string_value(json_object_get(one, "error"));
        note(x, at < IMPORT_MESSAGES_MAX ? x->uids[at] : 0, why ? why : "");
    }
}

static int batch_send(struct handing *x)
{
    struct admin_answer a;
    size_t n = json_array_size(x->told);
    if (n == 0)
        return 0;
    int rc = ask(x, json_pack("{s:O}", "messages", x->told), buf_slice(&x->octets), &a);
    if (rc == 0) {
        x->h->added += number_of(&a, "added");
        x->h->present += number_of(&a, "present");
        x->h->added_bytes += number_of(&a, "added") ? (json_int_t)buf_len(&x->octets) : 0;
        atomic_fetch_add(x->h->messages, n);
        atomic_fetch_add(x->h->bytes, buf_len(&x->octets));
        refusals_note(x, json_object_get(a.data, "refused"));
        admin_answer_close(&a);
    }
    json_array_clear(x->told);
    x->keywords = 0;
    buf_clear(&x->octets);
    if (rc == 0 && atomic_load(x->h->stop))
        rc = err_set(&x->h->e, ERR_CANCELED, "interrupted: run the import again to resume");
    return rc;
}

static const struct keyword_set *keywords_of(const struct source_message *m)
{
    static const struct keyword_set none;
    return m->keywords ? m->keywords : &none;
}

static json_t *keywords_json(const struct source *s, const struct keyword_set *slots)
{
    json_t *names = json_array();
    KEYWORD_SET_EACH(slot, slots) {
        json_array_append_new(names, json_string(s->keyword[slot]));
    }
    return names;
}

/* What POP3 clients cannot have been told, or JSON does not take, is left out: the message is known by its UID then. */
static const char *uidl_of(const struct source_message *m)
{
    size_t n = 0;
    while (m->uidl[n] > ' ' && m->uidl[n] < 0x7f)
        n++;
    return m->uidl[n] == '\0' && n <= IMPORT_UIDL_MAX ? m->uidl : "";
}

static int message_take(void *arg, const struct source_message *m, const struct source_text *text)
{
    struct handing *x = arg;
    if (text->error || text->octets.n == 0) {
        note(x, m->uid, text->error ? text->error : "the message is empty");
        return 0;
    }
    size_t n = json_array_size(x->told);
    unsigned keywords = keyword_set_count(keywords_of(m));
    if (n == IMPORT_MESSAGES_MAX || x->keywords + keywords > IMPORT_BATCH_KEYWORDS ||
        (n && buf_len(&x->octets) + text->octets.n > IMPORT_BATCH_BYTES)) {
        int rc = batch_send(x);
        if (rc)
            return rc;
        n = 0;
    }
    x->uids[n] = m->uid;
    x->keywords += keywords;
    buf_append_slice(&x->octets, text->octets);
    json_array_append_new(x->told, json_pack("{s:I, s:I, s:I, s:o, s:I, s:s}", "size", (json_int_t)text->octets.n,
                                             "uid", (json_int_t)m->uid, "flags", (json_int_t)m->flags, "keywords",
                                             keywords_json(x->source, keywords_of(m)), "time_ms",
                                             (json_int_t)text->time_ms, "uidl", uidl_of(m)));
    return 0;
}

/* ---- what changed since ---- */

/* How many messages from `first` on fit into one line; at most `most`. */
static size_t follow_count(const struct source *s, size_t first, size_t most)
{
    size_t n = 0;
    for (unsigned more = 0; n < most && n < IMPORT_FOLLOW_MAX; n++) {
        struct keyword_set slots = *keywords_of(&s->message[first + n]);
        slots.word[0] = 0;
        more += keyword_set_count(&slots);
        if (more > IMPORT_BATCH_KEYWORDS)
            break;
    }
    return n;
}

static void more_add(json_t *more, size_t position, const struct keyword_set *slots)
{
    unsigned slot = keyword_set_next(slots, IMPORT_KEYWORD_BITS);
    if (slot == KEYWORDS_MAX)
        return;
    json_t *entry = json_pack("[I]", (json_int_t)position);
    for (; slot < KEYWORDS_MAX; slot = keyword_set_next(slots, slot + 1))
        json_array_append_new(entry, json_integer(slot));
    json_array_append_new(more, entry);
}

static json_t *follow_json(const struct source *s, size_t first, size_t n, uint32_t from, uint32_t to, bool follows)
{
    json_t *told = json_array(), *names = json_array(), *more = json_array();
    for (size_t i = first; i < first + n; i++) {
        json_array_append_new(told, json_integer(s->message[i].uid));
        json_array_append_new(told, json_integer(s->message[i].flags));
        json_array_append_new(told, json_integer((json_int_t)keywords_of(&s->message[i])->word[0]));
        more_add(more, i - first, keywords_of(&s->message[i]));
    }
    for (unsigned k = 0; k < s->keyword_n; k++) {
        json_t *name = json_string(s->keyword[k]);
        json_array_append_new(names, name ? name : json_null());
    }
    return json_pack("{s:o, s:I, s:I, s:o, s:o, s:b}", "follow", told, "from", (json_int_t)from, "to", (json_int_t)to,
                     "keywords", names, "more", more, "follows", follows);
}

static size_t first_from(const struct source *s, uint32_t next)
{
    size_t low = 0, high = s->message_n;
    while (low < high) {
        size_t mid = (low + high) / 2;
        if (s->message[mid].uid < next)
            low = mid + 1;
        else
            high = mid;
    }
    return low;
}

static void late_note(struct handing *x, const json_t *lacks)
{
    size_t i;
    json_t *uid;
    json_array_foreach(lacks, i, uid)
    {
        size_t at = first_from(x->source, (uint32_t)json_integer_value(uid));
        if (at == x->source->message_n)
            continue;
        if (x->late_n == x->late_cap) {
            x->late_cap = x->late_cap ? 2 * x->late_cap : 64;
            x->late = mem_realloc(x->late, x->late_cap * sizeof *x->late);
        }
        x->late[x->late_n++] = at;
    }
}

/* The first `known` messages were taken over before. A mailbox that is empty now may as well be one that cannot be read: nothing is
 * removed for that. */
static int follow(struct handing *x, size_t known, uint32_t next, bool follows)
{
    const struct source *s = x->source;
    uint32_t from = 1;
    for (size_t at = 0; at < known;) {
        struct admin_answer a;
        size_t n = follow_count(s, at, known - at);
        uint32_t to = at + n == known ? next - 1 : s->message[at + n - 1].uid;
        int rc = ask(x, follow_json(s, at, n, from, to, follows), slice_make(NULL, 0), &a);
        if (rc)
            return rc;
        x->h->changed += number_of(&a, "changed");
        x->h->removed += number_of(&a, "expunged");
        follows = json_is_true(json_object_get(a.data, "follows"));
        late_note(x, json_object_get(a.data, "lacks"));
        admin_answer_close(&a);
        from = to + 1;
        at += n;
    }
    return 0;
}

/* In the last run, behind all others: these may get no UIDs any more that clients have gone past. */
static int late_hand_in(struct handing *x)
{
    struct admin_answer a;
    int rc = ask(x, json_pack("{s:b}", "late", true), slice_make(NULL, 0), &a);
    if (rc)
        return rc;
    admin_answer_close(&a);
    for (size_t i = 0; i < x->late_n && rc == 0; i++)
        rc = source_read(x->source, x->late[i], 1, message_take, x, &x->h->e);
    return rc ? rc : batch_send(x);
}

/* ---- mailboxes ---- */

static int messages_hand_in(struct handing *x, const struct admin_answer *target)
{
    struct source *s = x->source;
    struct admin_answer a;
    uint32_t next = s->uidvalidity ? (uint32_t)number_of(target, "next") : 0;
    size_t known = next ? first_from(s, next) : 0;
    int rc = 0;
    if (x->dry) {
        x->h->added += (json_int_t)(s->message_n - known);
        return 0;
    }
    x->late_n = 0;
    if (next > 1 && json_is_true(json_object_get(target->data, "keeps")))
        rc = follow(x, known, next, json_is_true(json_object_get(target->data, "follows")));
    if (rc == 0)
        rc = source_read(s, known, s->message_n - known, message_take, x, &x->h->e);
    if (rc == 0)
        rc = batch_send(x);
    if (rc == 0 && x->late_n && s->config.last)
        rc = late_hand_in(x);
    else
        x->h->waiting += (json_int_t)x->late_n;
    if (rc == 0 && (rc = ask(x, json_pack("{s:I}", "end", (json_int_t)s->uidnext), slice_make(NULL, 0), &a)) == 0)
        admin_answer_close(&a);
    return rc;
}

static int mailbox_hand_in(struct handing *x, const struct source_mailbox *m)
{
    struct admin_answer a;
    x->box = m;
    int rc = source_select(x->source, m, &x->h->e);
    if (rc == ERR_DENIED || rc == ERR_NOTFOUND || rc == ERR_CORRUPT) {
        note(x, 0, x->h->e.text);
        return 0; /* the others can be read */
    }
    if (rc)
        return rc;
    x->h->mailboxes += x->unknown;
    x->h->added += x->unknown ? (json_int_t)x->source->message_n : 0;
    if (x->unknown)
        return 0;
    json_t *line = json_pack("{s:s, s:i, s:b, s:I, s:b}", "mailbox", m->name, "use", (int)m->use, "subscribed",
                             m->subscribed, "uidvalidity", (json_int_t)x->source->uidvalidity, "look", x->dry);
    if (!line) {
        note(x, 0, "the mailbox name is not valid UTF-8");
        return 0;
    }
    rc = ask(x, line, slice_make(NULL, 0), &a);
    if (rc == ERR_INVALID || rc == ERR_TOOBIG) {
        note(x, 0, x->h->e.text);
        return 0;
    }
    if (rc)
        return rc;
    x->h->mailboxes++;
    x->h->waiting += (json_int_t)x->source->waiting;
    rc = messages_hand_in(x, &a);
    admin_answer_close(&a);
    return rc;
}

/* ---- a user ---- */

/* One that is there already keeps the password that he has. */
static int user_make(struct handing *x)
{
    struct admin_answer a;
    json_t *args =
        json_pack("{s:s, s:s, s:b}", "address", x->h->who->account, "password", x->h->who->hash, "password_hash", true);
    if (!args)
        return err_set(&x->h->e, ERR_INVALID, "the address or password hash is not valid UTF-8");
    int rc = connection_ask(&x->c, "user add", args, &a, &x->h->e);
    json_decref(args);
    if (rc)
        return rc;
    if (a.kind == ADMIN_ERROR && a.code != ERR_EXISTS)
        rc = err_set(&x->h->e, a.code, "%s", a.text);
    admin_answer_close(&a);
    return rc;
}

static int begin(struct handing *x)
{
    struct admin_answer a;
    int rc = x->h->who->hash && !x->dry ? user_make(x) : 0;
    if (rc)
        return rc;
    json_t *args = json_pack("{s:s, s:s*}", "user", x->h->who->account, "hash", x->dry ? x->h->who->hash : NULL);
    rc = args ? connection_ask(&x->c, "import", args, &a, &x->h->e)
              : err_set(&x->h->e, ERR_INVALID, "the address or password hash is not valid UTF-8");
    json_decref(args);
    if (rc)
        return rc;
    x->unknown = a.kind == ADMIN_ERROR && a.code == ERR_NOTFOUND && x->dry && x->h->who->hash;
    if (a.kind == ADMIN_ERROR && !x->unknown)
        rc = err_set(&x->h->e, a.code, "%s%s%s", a.text, a.hint ? "; " : "", a.hint ? a.hint : "");
    x->source->config.message_max = (uint64_t)number_of(&a, "message_max");
    admin_answer_close(&a);
    return rc;
}

void hand_in(struct hand_in *h)
{
    json_t *args = h->o->args;
    struct handing x = {
        .h = h, .c = {.fd = -1}, .dry = json_is_true(json_object_get(args, "dry_run")), .told = json_array()};
    struct source_config config = {.from = h->who->from,
                                   .account = h->who->account,
                                   .login = h->who->login ? h->who->login : h->who->account,
                                   .password = h->who->password,
                                   .uidl_format = json_string_value(json_object_get(args, "uidl")),
                                   .last = json_is_true(json_object_get(args, "last")),
                                   .insecure = json_is_true(json_object_get(args, "insecure")),
                                   .message_max = NAMES_MAX};
    h->notes = json_array();
    h->status = connection_open(&x.c, h->o->socket, h->o->timeout_s, &h->e);
    if (h->status == 0)
        h->status = source_open(&config, &x.source, &h->e); /* nobody is made a user of what is not there */
    if (h->status == 0)
        h->status = begin(&x);
    for (size_t i = 0; h->status == 0 && i < x.source->mailbox_n; i++)
        h->status = mailbox_hand_in(&x, &x.source->mailbox[i]);
    source_close(&x.source);
    connection_close(&x.c);
    json_decref(x.told);
    mem_free(x.late);
    buf_close(&x.octets);
}
