/* Both ends of a job for the parser process (parse_job.h). Its arguments are the kind, the summary, and the item or the keys. */
#include "protocol/imap/parse_job.h"

#include "protocol/imap/fetch.h"
#include "protocol/imap/search.h"

enum job_kind { JOB_SECTION, JOB_SEARCH };

/* ---- in the session ---- */

static struct buf *arguments_begin(struct backend_parse *p, enum job_kind kind, struct slice summary)
{
    buf_clear(&p->arguments);
    buf_put_u8(&p->arguments, (uint8_t)kind);
    buf_put_bytes(&p->arguments, summary);
    return &p->arguments;
}

static void job_start(struct imap *im, struct backend_parse *p)
{
    session_op_begin(&im->s, &p->op);
    im->s.backend->mailbox->parse(im->s.backend, p);
}

void imap_parse_section(struct imap *im, struct backend_parse *p, const struct fetch_item *item, struct slice summary)
{
    struct buf *b = arguments_begin(p, JOB_SECTION, summary);
    buf_put_u8(b, (uint8_t)item->kind);
    buf_put_u8(b, (uint8_t)item->section);
    buf_put_bytes(b, slice_make(item->path, item->path_n * sizeof *item->path));
    for (size_t i = 0; i < item->field_n; i++)
        buf_put_bytes(b, item->fields[i]);
    job_start(im, p);
}

void imap_parse_search(struct imap *im, struct backend_parse *p, const struct search *s, struct slice summary)
{
    struct buf *b = arguments_begin(p, JOB_SEARCH, summary);
    for (const struct search_key *k = s->texts; k != NULL; k = k->text_next) {
        buf_append(b, (uint8_t[]){(uint8_t)k->kind, (uint8_t)k->field, (uint8_t)k->rule}, 3);
        buf_put_bytes(b, k->name);
        buf_put_bytes(b, k->text);
    }
    job_start(im, p);
}

void imap_parse_close(struct backend_parse *p)
{
    buf_close(&p->arguments);
    buf_close(&p->result);
}

/* ---- in the parser process ---- */

struct job {
    struct reader in;
    struct slice summary;
    uint64_t size;
    imap_parse_read *read;
    void *arg;
    struct arena arena;
};

static void item_read(struct job *j, struct fetch_item *item)
{
    item->kind = read_u8(&j->in);
    item->section = read_u8(&j->in);
    struct slice path = read_bytes(&j->in, SIZE_MAX);
    item->path = (uint32_t *)(void *)arena_str(&j->arena, path);
    item->path_n = path.n / sizeof *item->path;
    item->fields = arena_alloc(&j->arena, (j->in.in.n / 4 + 1) * sizeof *item->fields);
    while (j->in.in.n > 0 && !j->in.failed)
        item->fields[item->field_n++] = read_bytes(&j->in, SIZE_MAX);
}

/* A long section is only counted, so that it has failed here before the session makes it. */
static void section_run(struct job *j, struct buf *result)
{
    struct fetch_item item = {0};
    AUTO(section) s = {};
    struct slice piece = {0};
    item_read(j, &item);
    section_open(&s, &item, j->summary, j->size);
    while (s.work != SECTION_READY && (s.n == 0 || (piece = j->read(j->arg, s.at, s.at + s.n)).n > 0)) {
        section_take(&s, piece);
        while (section_step(&s))
            ;
    }
    if (s.made && !s.twice) {
        buf_put_u8(result, 1);
        buf_append_slice(result, s.here);
    }
}

static void keys_read(struct job *j, struct search *s)
{
    for (struct search_key **next = &s->texts; j->in.in.n > 0 && !j->in.failed; s->keys++) {
        struct search_key *k = *next = arena_alloc(&j->arena, sizeof *k);
        k->kind = read_u8(&j->in);
        k->field = read_u8(&j->in);
        k->rule = read_u8(&j->in);
        k->name = read_bytes(&j->in, SIZE_MAX);
        k->text = read_bytes(&j->in, SIZE_MAX);
        next = &k->text_next;
    }
}

static void search_run(struct job *j, struct buf *result)
{
    AUTO(search) s = {};
    AUTO(search_look) look = {};
    struct slice piece = {0};
    uint64_t at = 0, end;
    keys_read(j, &s);
    search_groups_make(&s, &j->arena);
    search_look_begin(&look, &s, &(struct message_info){.size = j->size}, 0);
    look.summary = j->summary;
    do {
        search_look_give(&look, at, piece);
        while (search_look_read(&look))
            ;
    } while (!look.body_read && search_look_wants(&look, &at, &end) && (piece = j->read(j->arg, at, end)).n > 0);
    for (const struct search_key *k = s.texts; k != NULL; k = k->text_next)
        buf_put_u8(result, search_look_has(&look, k));
}

void imap_parse_job(struct slice arguments, uint64_t size, imap_parse_read *read, void *arg, struct buf *result)
{
    struct job j = {.in.in = arguments, .size = size, .read = read, .arg = arg};
    enum job_kind kind = read_u8(&j.in);
    j.summary = read_bytes(&j.in, SIZE_MAX);
    (kind == JOB_SECTION ? section_run : search_run)(&j, result);
    arena_close(&j.arena);
}
