/*   question  u64 fts_mark() │ u64 account │ u64 node
 *     node 0, to all:  u8 is_in_bucket │ u64 contents …   answer: u8 enum offer │ u64 size of the file
 *     otherwise:       u64 offset                         answer: u64 stamp │ u64 size of the file │ bytes
 *
 * An empty answer means no. */
#include "node/mailbox/search/index_peers.h"

#include "base/auto.h"
#include "base/clock.h"
#include "node/mailbox/search/documents.h"
#include "node/mailbox/search/texts/message_map.h"
#include "node/mailbox/search/texts/texts.h"
#include "protocol/fts/document.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    PIECE = 256 * 1024, /* one at a time, because Raft's messages share the link */
    PIECE_TRIES = 3,
    ANSWER_WAIT_MS = 4000,
    SILENCES_MAX = 3,    /* then a node counts as absent */
    ABSENT_MS = 60000,   /* and is not waited for */
    SQLITE_HEADER = 100, /* bytes; it counts the commits */
};

enum offer {
    OFFER_NOTHING,
    OFFER_FROM_BUCKET, /* it is building the index, and needs the bucket too */
    OFFER_SOON,        /* it is building the index, and has the bodies */
    OFFER_FILE,
};

struct index_peers {
    struct services *services;
    struct questions *questions;
    uint64_t mark, self;
    atomic_bool is_able;
    struct task asking;
    struct question question; /* the main thread's while is_away */
    pthread_mutex_t lock;     /* these two */
    bool is_away, is_stopped;
    pthread_cond_t wake;
    struct peer_record {
        uint64_t node;
        unsigned silences;
        int64_t absent_until_ms;
    } peers[REPLICATION_MEMBERS_MAX];
    unsigned peer_n;
};

/* ---- answering: on the low-priority pool ---- */

struct answer {
    struct compute_job job;
    struct index_peers *peers;
    struct asked *asked;
    struct reader in;
    uint64_t account, node;
    struct map_head head;
    size_t indexed; /* of the sample */
    struct buf out;
};

static int sample_look_up(void *arg, struct fts *f)
{
    struct answer *a = arg;
    AUTO_BUF state = {};
    int rc = fts_state(f, &state);
    if (rc == 0)
        rc = message_map_head(buf_slice(&state), &a->head);
    for (struct reader in = a->in; rc >= 0 && in.in.n >= 8; a->indexed += rc > 0)
        rc = fts_has(f, read_u64(&in), FTS_MESSAGE);
    return rc < 0 ? rc : 0;
}

static size_t bodies_count(struct services *s, struct reader in)
{
    size_t n = 0;
    while (in.in.n >= 8) {
        struct document_source d = {.services = s, .content = read_u64(&in)};
        n += document_source_open(&d) == 0 && !d.is_in_bucket;
        document_source_close(&d);
    }
    return n;
}

static enum offer offer_make(struct answer *a)
{
    struct services *s = a->peers->services;
    struct texts_reader reader = {.texts = s->texts, .account = a->account};
    bool is_in_bucket = read_u8(&a->in);
    size_t half = a->in.in.n / 8 / 2;
    bool is_building = texts_read(&reader, sample_look_up, a) != 0 || a->head.is_building;
    fts_close(&reader.fts);
    if (!is_building && a->indexed > half)
        return OFFER_FILE;
    if (!is_in_bucket || !is_building || !atomic_load(&a->peers->is_able))
        return OFFER_NOTHING;
    texts_notify(s->texts, a->account, TEXTS_WANTED);
    return bodies_count(s, a->in) > half ? OFFER_SOON : OFFER_FROM_BUCKET;
}

/* Changes with every write. 0: the file is not a valid index by itself. */
static uint64_t stamp_of(int fd, const char *path, struct stat *st_r)
{
    char journal[PATH_MAX + sizeof "-journal"];
    uint8_t header[SQLITE_HEADER];
    (void)snprintf(journal, sizeof journal, "%s-journal", path);
    bool has_journal = stat(journal, st_r) == 0 && st_r->st_size > 0;
    if (has_journal || fstat(fd, st_r) || pread(fd, header, sizeof header, 0) != sizeof header)
        return 0;
    const uint64_t parts[] = {checksum64(slice_make(header, sizeof header)), st_r->st_ino,
                              (uint64_t)st_r->st_mtim.tv_sec, (uint64_t)st_r->st_mtim.tv_nsec};
    return checksum64(slice_make(parts, sizeof parts)) | 1;
}

static void piece_write(struct answer *a)
{
    struct texts *t = a->peers->services->texts;
    char path[PATH_MAX];
    struct stat st = {0};
    texts_path(t, a->account, path);
    int fd = texts_pin(t, a->account) ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (fd < 0)
        return;
    uint64_t stamp = stamp_of(fd, path, &st);
    buf_put_u64(&a->out, stamp);
    buf_put_u64(&a->out, (uint64_t)st.st_size);
    off_t at = (off_t)read_u64(&a->in);
    ssize_t n = pread(fd, buf_reserve(&a->out, PIECE), PIECE, at);
    if (n < 0 && errno == EIO)
        texts_notify(t, a->account, TEXTS_CORRUPT);
    if (n > 0 && stamp && stamp == stamp_of(fd, path, &st))
        buf_commit(&a->out, (size_t)n);
    else
        buf_clear(&a->out);
    close(fd);
}

static void answer_work(struct compute_job *job)
{
    struct answer *a = container_of(job, struct answer, job);
    if (a->node) {
        piece_write(a);
        return;
    }
    buf_put_u8(&a->out, (uint8_t)offer_make(a));
    buf_put_u64(&a->out, texts_size(a->peers->services->texts, a->account));
}

/* ---- on the main loop ---- */

static void answer_send(struct task *t)
{
    struct answer *a = container_of(t, struct answer, job.task);
    asked_answer(&a->asked, buf_slice(&a->out));
    buf_close(&a->out);
    mem_free(a);
}

static uint64_t self_of(const struct index_peers *p)
{
    struct replication_now now;
    replication_now(p->services->replication, &now);
    return now.id;
}

static void answer_begin(void *arg, struct asked *asked)
{
    struct index_peers *p = arg;
    struct answer *a = mem_alloc(sizeof *a);
    *a = (struct answer){.job = {.task.run = answer_send, .home = questions_home(p->questions), .work = answer_work},
                         .peers = p,
                         .asked = asked,
                         .in.in = slice_make(asked->bytes, asked->n)};
    uint64_t mark = read_u64(&a->in);
    a->account = read_u64(&a->in);
    a->node = read_u64(&a->in);
    if (asked->member && !p->is_stopped && p->services->texts && mark == p->mark && a->account &&
        (a->node == 0 || a->node == self_of(p)))
        compute_submit(p->services->behind, &a->job);
    else
        answer_send(&a->job.task);
}

static void flag_set(struct index_peers *p, bool *flag, bool value)
{
    AUTO_LOCK(&p->lock);
    *flag = value;
    pthread_cond_signal(&p->wake);
}

static void answered(struct task *t)
{
    struct index_peers *p = container_of(t, struct index_peers, question.task);
    flag_set(p, &p->is_away, false);
}

static void ask_now(struct task *t)
{
    struct index_peers *p = container_of(t, struct index_peers, asking);
    if (p->is_stopped || !p->services->replication) {
        answered(&p->question.task);
        return;
    }
    p->self = self_of(p);
    questions_ask(p->questions, &p->question);
}

/* ---- asking: the indexer's thread ---- */

/* node: the only one that is waited for; 0: all that are not absent. False: this node is stopping. */
static bool ask(struct index_peers *p, uint64_t account, uint64_t node, struct slice rest)
{
    struct question *q = &p->question;
    AUTO_LOCK(&p->lock);
    if (!p->is_stopped) {
        question_close(q);
        *q = (struct question){.task.run = answered,
                               .home = questions_home(p->questions),
                               .kind = QUESTION_SEARCH_INDEX,
                               .wait_ms = ANSWER_WAIT_MS};
        for (unsigned i = 0; i < p->peer_n; i++)
            if (node ? p->peers[i].node != node : clock_steady_ms() < p->peers[i].absent_until_ms)
                q->without[q->without_n++] = p->peers[i].node;
        buf_put_u64(&q->ask, p->mark);
        buf_put_u64(&q->ask, account);
        buf_put_u64(&q->ask, node);
        buf_append_slice(&q->ask, rest);
        p->is_away = true;
        task_post(q->home, &p->asking);
    }
    while (p->is_away && !p->is_stopped)
        pthread_cond_wait(&p->wake, &p->lock);
    return !p->is_stopped;
}

/* Valid until the next question. */
static struct slice piece_ask(struct index_peers *p, uint64_t account, uint64_t node, uint64_t at)
{
    uint8_t offset[8];
    put_le64(offset, at);
    for (int tries = 0; tries < PIECE_TRIES && ask(p, account, node, slice_make(offset, sizeof offset)); tries++)
        for (unsigned i = 0; i < p->question.answer_n; i++)
            if (p->question.answers[i].node == node && p->question.answers[i].heard)
                return buf_slice(&p->question.answers[i].bytes);
    return slice_make(NULL, 0);
}

static bool pieces_copy(struct index_peers *p, uint64_t account, uint64_t node, int fd)
{
    uint64_t first_stamp = 0;
    for (uint64_t at = 0, size = 1; at < size;) {
        struct reader in = {.in = piece_ask(p, account, node, at)};
        uint64_t stamp = read_u64(&in);
        size = read_u64(&in);
        first_stamp = at == 0 ? stamp : first_stamp;
        if (in.failed || in.in.n == 0 || stamp != first_stamp || write(fd, in.in.p, in.in.n) != (ssize_t)in.in.n)
            return false;
        at += in.in.n;
        /* A burst of writeback at the end would delay the syncs of new mail. */
        (void)sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE);
    }
    return fdatasync(fd) == 0;
}

static bool file_copy(struct index_peers *p, uint64_t account, uint64_t node)
{
    char path[PATH_MAX];
    texts_directory_make(p->services->texts);
    texts_path(p->services->texts, TEXTS_INCOMING, path);
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0)
        return false;
    bool is_complete = pieces_copy(p, account, node, fd);
    close(fd);
    if (!is_complete)
        (void)unlink(path);
    return is_complete;
}

/* True: the node has not answered, but is still worth waiting for. */
static bool silence_record(struct index_peers *p, const struct question_answer *a)
{
    unsigned i = 0;
    while (i < p->peer_n && p->peers[i].node != a->node)
        i++;
    if (i == REPLICATION_MEMBERS_MAX) /* some are former members */
        i = p->peer_n = 0;
    struct peer_record *r = &p->peers[i];
    if (i == p->peer_n)
        p->peers[p->peer_n++] = (struct peer_record){.node = a->node};
    r->silences = a->heard ? 0 : r->silences + 1;
    if (r->silences >= SILENCES_MAX)
        r->absent_until_ms = clock_steady_ms() + ABSENT_MS;
    return !a->heard && r->silences < SILENCES_MAX;
}

/* Rendezvous hashing: the nodes agree on an order for each account, and so share the work. */
static uint64_t rank_of(uint64_t account, uint64_t node)
{
    return checksum64_pair(account, node);
}

static uint32_t bit_of(uint64_t node)
{
    return 1U << node % 32;
}

static bool offers_ask(struct index_peers *p, const struct index_need *need)
{
    AUTO_BUF rest = {};
    buf_put_u8(&rest, need->is_in_bucket);
    for (unsigned i = 0; i < need->sample_n; i++)
        buf_put_u64(&rest, need->sample[i]);
    return ask(p, need->account, 0, buf_slice(&rest));
}

enum peers_outcome index_peers_consult(struct index_peers *p, struct index_need *need, uint64_t bytes_max)
{
    uint64_t source = 0;
    bool waits = false;
    if (!p)
        return PEERS_NONE;
    if (!offers_ask(p, need))
        return PEERS_WAIT;
    for (unsigned i = 0; i < p->question.answer_n; i++) {
        const struct question_answer *a = &p->question.answers[i];
        struct reader in = {.in = buf_slice(&a->bytes)};
        uint8_t offer = need->shunned & bit_of(a->node) ? OFFER_NOTHING : read_u8(&in);
        uint64_t rank = rank_of(need->account, a->node);
        waits |= silence_record(p, a) || offer == OFFER_SOON || offer == OFFER_FILE ||
                 (offer == OFFER_FROM_BUCKET && rank > rank_of(need->account, p->self));
        if (offer == OFFER_FILE && read_u64(&in) <= bytes_max && (!source || rank > rank_of(need->account, source)))
            source = a->node;
    }
    need->source = bit_of(source);
    if (source && file_copy(p, need->account, source))
        return PEERS_COPIED;
    return waits ? PEERS_WAIT : PEERS_NONE;
}

void index_peers_set_able(struct index_peers *p, bool is_able)
{
    if (p)
        atomic_store(&p->is_able, is_able);
}

struct index_peers *index_peers_new(struct services *s, struct questions *questions)
{
    struct index_peers *p = mem_zalloc(sizeof *p);
    p->services = s;
    p->questions = questions;
    p->mark = fts_mark();
    p->is_able = true;
    p->asking.run = ask_now;
    pthread_mutex_init(&p->lock, NULL);
    pthread_cond_init(&p->wake, NULL);
    questions_answerer_set(questions, QUESTION_SEARCH_INDEX, answer_begin, p);
    return p;
}

void index_peers_stop(struct index_peers *p)
{
    flag_set(p, &p->is_stopped, true);
}

void index_peers_free(struct index_peers **p)
{
    if (!*p)
        return;
    question_close(&(*p)->question);
    pthread_mutex_destroy(&(*p)->lock);
    pthread_cond_destroy(&(*p)->wake);
    mem_free(PTR_TAKE(*p));
}
