#include "tests/unit/store/support_blob.h"

#include <fcntl.h>
#include <unistd.h>

_Atomic int64_t blob_bench_now;

static void wake(void *arg)
{
    struct blob_bench *t = arg;
    pthread_mutex_lock(&t->lock);
    t->woke = true;
    pthread_cond_signal(&t->woken);
    pthread_mutex_unlock(&t->lock);
}

int blob_bench_setup(void **state)
{
    struct blob_bench *t = mem_zalloc(sizeof *t);
    t->dir = folder_make();
    t->o = (struct blob_options){.segment_bytes = 64 * 1024, .reserve_bytes = 4096};
    pthread_mutex_init(&t->lock, NULL);
    pthread_cond_init(&t->woken, NULL);
    task_queue_init(&t->home, wake, t);
    blob_bench_now = 1000000;
    *state = t;
    return 0;
}

int blob_bench_teardown(void **state)
{
    struct blob_bench *t = *state;
    blob_close(&t->log);
    folder_remove(t->dir);
    pthread_mutex_destroy(&t->lock);
    pthread_cond_destroy(&t->woken);
    mem_free(t);
    return 0;
}

void blob_bench_open(struct blob_bench *t)
{
    struct err_detail e = {.text = ""};
    int err = blob_open(t->dir, &t->o, &t->log, &e);
    if (err)
        fail_msg("%s", e.text);
}

void blob_bench_mark(struct blob_bench *t)
{
    assert_int_equal(blob_index_flush(t->log), 0);
    shell_in(t->dir, "rm -rf mark && cp -r local mark");
}

void blob_bench_crash(struct blob_bench *t)
{
    shell_in(t->dir, "cp -r bodies kept");
    blob_close(&t->log);
    shell_in(t->dir, "rm -rf bodies local && mv kept bodies && cp -r mark local");
}

struct bytes *blob_bench_body(unsigned i)
{
    size_t n = 20 + i * 7919u % 3000;
    struct bytes *b = bytes_new(n);
    uint32_t x = i * 2654435761u + 1;
    for (size_t k = 0; k < n; k++) {
        x = x * 1664525u + 1013904223u;
        b->p[k] = i % 3 ? (uint8_t)(x >> 24) : (uint8_t)('a' + i % 26);
    }
    memcpy(b->p, &i, sizeof i);
    return b;
}

struct body_hash blob_bench_hash(unsigned i)
{
    struct bytes *b = blob_bench_body(i);
    struct body_hash hash = body_hash_of(bytes_slice(b));
    bytes_unref(&b);
    return hash;
}

struct one {
    struct blob_append append;
    unsigned *left;
};

static void done(struct task *task)
{
    --*container_of(task, struct one, append.task)->left;
}

void blob_bench_wait(struct blob_bench *t, const unsigned *left)
{
    while (*left) {
        pthread_mutex_lock(&t->lock);
        while (!t->woke)
            pthread_cond_wait(&t->woken, &t->lock);
        t->woke = false;
        pthread_mutex_unlock(&t->lock);
        task_queue_run(&t->home);
    }
}

int blob_bench_append(struct blob_bench *t, unsigned from, unsigned to)
{
    unsigned left = to - from;
    struct one *all = mem_zalloc(left * sizeof *all + 1);
    int worst = 0;
    if (t->slow)
        pthread_rwlock_rdlock(&t->log->index.lock);
    for (unsigned i = from; i < to; i++) {
        struct bytes *body = blob_bench_body(i);
        struct body_hash hash = body_hash_of(bytes_slice(body));
        struct one *o = &all[i - from];
        *o = (struct one){{.task.run = done, .home = &t->home, .record = blob_encode(&hash, bytes_slice(body))}, &left};
        bytes_unref(&body);
        blob_record_keep(o->append.record, blob_bench_now + BLOB_BENCH_KEPT);
        o->append.unhurried = t->unhurried;
        blob_append(t->log, &o->append);
        if (t->unhurried)
            assert_int_equal(blob_bench_check(t, i), 0);
    }
    if (t->slow)
        pthread_rwlock_unlock(&t->log->index.lock);
    blob_bench_wait(t, &left);
    for (unsigned i = from; i < to; i++) {
        if (all[i - from].append.status)
            worst = all[i - from].append.status;
        if (t->unhurried) {
            assert_int_equal(blob_bench_check(t, i), 0);
            blob_append_drop(t->log, &all[i - from].append);
        }
        bytes_unref(&all[i - from].append.record);
    }
    mem_free(all);
    return worst;
}

int blob_bench_check(struct blob_bench *t, unsigned i)
{
    struct body_hash hash = blob_bench_hash(i);
    struct bytes *got, *want;
    int err = blob_read(t->log, &hash, &got);
    if (err)
        return err;
    want = blob_bench_body(i);
    assert_true(slice_eq(bytes_slice(got), bytes_slice(want)));
    bytes_unref(&got);
    bytes_unref(&want);
    return 0;
}

struct blob_place blob_bench_place(struct blob_bench *t, unsigned i)
{
    struct body_hash hash = blob_bench_hash(i);
    struct blob_row row;
    assert_int_equal(index_get(&t->log->index, &hash, &row), 0);
    return row.place;
}

const char *blob_bench_segment_path(struct blob_bench *t, uint32_t segment)
{
    return path_in(t->dir, "bodies/%08u.seg", segment);
}

void blob_bench_flip(struct blob_bench *t, uint32_t segment, uint64_t offset)
{
    uint8_t c;
    int fd = open(blob_bench_segment_path(t, segment), O_RDWR);
    assert_true(fd >= 0);
    assert_int_equal(pread(fd, &c, 1, (off_t)offset), 1);
    c ^= 0x10;
    assert_int_equal(pwrite(fd, &c, 1, (off_t)offset), 1);
    close(fd);
}
