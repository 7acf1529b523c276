/* Fills the data directory of a stopped single-node cluster with many accounts and small, distinct messages, for bench/scale.
 * Commands are applied to the store directly and nothing is synced. The node's position in the Raft log stays as it was.
 *
 *   bench_fill DATA ADDRESS ACCOUNTS MESSAGES
 *
 * The accounts are u1@example.org and so on, and get the password of ADDRESS. Messages are stored in rounds of a million, each
 * in the order of their hashes: that rewrites every page of the two hash indexes once a round, not once every few messages. */
#include "base/clock.h"
#include "node/transfer/offline/appender.h"
#include "protocol/mime/summary.h"
#include "store/apply/state.h"

#include <stdio.h>
#include <stdlib.h>

enum { ROUND = 1000 * 1000, COMMAND_MESSAGES = 100, BATCH_COMMANDS = 200, TEXT_MAX = 512 };

struct planned {
    struct body_hash hash;
    unsigned number;
};

struct message {
    struct buf summary;
    Merlion__Body body;
    Merlion__AppendMessage row;
};

struct fill {
    struct store *store;
    struct appender *appender;
    uint64_t *inboxes;
    unsigned accounts;
    uint64_t index, commands;
    int64_t time_ms;
    struct message messages[COMMAND_MESSAGES];
    struct buf packed, entry;
    struct err_detail e;
};

static void need(const struct fill *f, int status, const char *what)
{
    if (status == 0)
        return;
    fprintf(stderr, "bench_fill: %s: %s %s\n", what, err_text(status), f->e.text);
    _Exit(1);
}

static void batch_renew(struct fill *f)
{
    need(f, store_batch_commit(f->store), "commit");
    need(f, store_batch_begin(f->store), "begin a batch");
}

static void apply(struct fill *f, Merlion__Command c)
{
    Merlion__RequestId id = MERLION__REQUEST_ID__INIT;
    id.node = UINT64_MAX; /* no member's */
    id.boot = (uint64_t)f->time_ms;
    id.answered = f->commands;
    id.seq = ++f->commands;
    c.id = &id;
    c.time_ms = f->time_ms;
    size_t size = merlion__command__get_packed_size(&c);
    uint8_t *packed = buf_reserve(&f->packed, size);
    merlion__command__pack(&c, packed);
    entry_begin(&f->entry);
    entry_add(&f->entry, slice_make(packed, size));
    entry_end(&f->entry);
    f->store->index = f->index - 1;
    need(f, store_apply(f->store, f->index, f->store->term, buf_slice(&f->entry)), "apply");
    if (f->commands % BATCH_COMMANDS == 0)
        batch_renew(f);
}

/* ---- accounts ---- */

static struct store_account account_find(struct fill *f, const char *address, char **password_r)
{
    struct store_view *v;
    struct store_account a;
    need(f, store_view_open(f->store, &v), "open a view");
    need(f, store_account_find(v, slice_str(address), &a), address);
    if (password_r)
        *password_r = memcpy(mem_zalloc(a.password.n + 1), a.password.p, a.password.n);
    store_view_close(&v);
    return a;
}

static void accounts_add(struct fill *f, const char *model)
{
    char address[64];
    Merlion__Command c = MERLION__COMMAND__INIT;
    Merlion__UserAdd user = MERLION__USER_ADD__INIT;
    account_find(f, model, &user.password);
    user.address = address;
    c.op_case = MERLION__COMMAND__OP_USER_ADD;
    c.user_add = &user;
    for (unsigned i = 0; i < f->accounts; i++) {
        snprintf(address, sizeof address, "u%u@example.org", i + 1);
        apply(f, c);
    }
    batch_renew(f);
    f->inboxes = mem_alloc(f->accounts * sizeof *f->inboxes);
    for (unsigned i = 0; i < f->accounts; i++) {
        snprintf(address, sizeof address, "u%u@example.org", i + 1);
        f->inboxes[i] = account_find(f, address, NULL).inbox;
    }
    mem_free(user.password);
}

/* ---- messages ---- */

static struct slice text_make(char out[TEXT_MAX], unsigned number)
{
    int n = snprintf(out, TEXT_MAX,
                     "From: Sender <sender%u@elsewhere.example>\r\nTo: <reader@example.org>\r\n"
                     "Subject: Figures for the quarterly report\r\nDate: Thu, 01 Jan 2026 00:00:00 +0000\r\n"
                     "Message-ID: <%u@elsewhere.example>\r\n\r\nThis is the text of the message.\r\n",
                     number % 1000, number);
    return slice_make(out, (size_t)n);
}

static void message_make(struct fill *f, struct message *m, struct planned *p)
{
    char raw[TEXT_MAX];
    struct slice text = text_make(raw, p->number);
    buf_clear(&m->summary);
    mime_summary_build(text, &m->summary);
    merlion__body__init(&m->body);
    m->body.hash = (ProtobufCBinaryData){sizeof p->hash.b, p->hash.b};
    m->body.size = text.n;
    m->body.until_ms = INT64_MAX;
    m->body.summary = (ProtobufCBinaryData){buf_len(&m->summary), (uint8_t *)(uintptr_t)buf_slice(&m->summary).p};
    merlion__append_message__init(&m->row);
    m->row.body = &m->body;
    m->row.internal_ms = f->time_ms;
    struct bytes *record = blob_encode(&p->hash, text);
    need(f, appender_add(f->appender, record, &f->e), "append a body");
    bytes_unref(&record);
}

static void messages_append(struct fill *f, struct planned *planned, unsigned n)
{
    Merlion__AppendMessage *rows[COMMAND_MESSAGES];
    Merlion__Command c = MERLION__COMMAND__INIT;
    Merlion__Append append = MERLION__APPEND__INIT;
    for (unsigned i = 0; i < n; i++) {
        message_make(f, &f->messages[i], &planned[i]);
        rows[i] = &f->messages[i].row;
    }
    append.mailbox = f->inboxes[f->commands % f->accounts];
    append.messages = rows;
    append.n_messages = n;
    c.op_case = MERLION__COMMAND__OP_APPEND;
    c.append = &append;
    apply(f, c);
}

static int by_hash(const void *a, const void *b)
{
    return memcmp(a, b, BODY_HASH_SIZE);
}

static void round_fill(struct fill *f, unsigned first, unsigned n)
{
    char raw[TEXT_MAX];
    struct planned *planned = mem_alloc(n * sizeof *planned);
    for (unsigned i = 0; i < n; i++)
        planned[i] = (struct planned){body_hash_of(text_make(raw, first + i)), first + i};
    qsort(planned, n, sizeof *planned, by_hash);
    for (unsigned i = 0; i < n; i += COMMAND_MESSAGES)
        messages_append(f, &planned[i], n - i < COMMAND_MESSAGES ? n - i : COMMAND_MESSAGES);
    mem_free(planned);
}

int main(int argc, char **argv)
{
    static struct fill f;
    uint64_t accounts, messages;
    if (argc != 5 || slice_u64(slice_str(argv[3]), ROUND, &accounts) || accounts == 0 ||
        slice_u64(slice_str(argv[4]), INT32_MAX, &messages)) {
        fprintf(stderr, "usage: bench_fill DATA ADDRESS ACCOUNTS MESSAGES\n");
        return 2;
    }
    struct blob_log *blobs;
    struct store_stats st;
    f.accounts = (unsigned)accounts;
    f.time_ms = clock_wall_ms();
    need(&f, store_open(argv[1], &(struct store_options){.no_sync = true}, &f.store, &f.e), "open the store");
    need(&f, blob_open(argv[1], &(struct blob_options){.no_sync = true}, &blobs, &f.e), "open the blob log");
    f.appender = appender_new(blobs);
    need(&f, store_batch_begin(f.store), "begin a batch");
    f.index = f.store->index;
    accounts_add(&f, argv[2]);
    for (unsigned done = 0; done < messages; done += ROUND) {
        fprintf(stderr, "%u of %llu messages\n", done, (unsigned long long)messages);
        round_fill(&f, done, messages - done < ROUND ? (unsigned)messages - done : ROUND);
    }
    need(&f, store_batch_commit(f.store), "commit");
    need(&f, appender_finish(&f.appender, &f.e), "append the bodies");
    store_stats(f.store, &st);
    need(&f, st.messages == messages ? 0 : ERR_INVALID, "not all messages were accepted");
    store_close(&f.store);
    blob_close(&blobs);
    return 0;
}
