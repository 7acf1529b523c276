#include "ctl/import.h"

#include "ctl/hand_in.h"
#include "ctl/prompt.h"
#include "ctl/show.h"
#include "ctl/source/files.h"
#include "ctl/source/uidlist.h"

#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { JOBS = 2, JOBS_MAX = 8, FILE_MAX = 1 << 28, PROGRESS_US = 200 * 1000 };

struct work {
    const struct options *o;
    struct accounts accounts;
    struct hand_in *of; /* one an account */
    _Atomic size_t next;
    _Atomic unsigned running;
    _Atomic uint64_t messages, bytes;
};
static _Atomic bool stopped; /* Ctrl-C: what is under way is finished, and no more begins */

static void stop(int signal_number)
{
    (void)signal_number;
    atomic_store(&stopped, true);
}

static void *worker(void *arg)
{
    struct work *w = arg;
    for (size_t i; !atomic_load(&stopped) && (i = atomic_fetch_add(&w->next, 1)) < w->accounts.n;)
        hand_in(&w->of[i]);
    atomic_fetch_sub(&w->running, 1);
    return NULL;
}

/* ---- who, and from where ---- */

static const char *arg(const struct options *o, const char *name)
{
    return json_string_value(json_object_get(o->args, name));
}

static int accounts_read(struct accounts *a, const char *path, const struct moving *otherwise, struct err_detail *e)
{
    struct buf text = {0};
    int rc = file_read(AT_FDCWD, path, FILE_MAX, &text, NULL);
    struct err_detail why = {{0}};
    if (rc)
        err_set(&why, rc, "cannot read the file");
    else
        rc = accounts_parse(a, buf_slice(&text), otherwise, &why);
    buf_wipe(&text);
    return rc ? err_set(e, rc == ERR_NOTFOUND ? rc : ERR_INVALID, "%s: %s", path, why.text) : 0;
}

/* IMAP wants one, unless the table has them. */
static int password_take(const struct options *o, struct buf *password, struct err_detail *e)
{
    const char *from = arg(o, "from");
    bool asked = from && strncmp(from, "imap", 4) == 0 && strstr(from, "://") && (!arg(o, "users") || arg(o, "login"));
    return asked ? secret_read(o->password_stdin, "Password on the old server: ", password, e) : 0;
}

static int who_take(const struct options *o, struct accounts *a, struct err_detail *e)
{
    struct buf password = {0};
    if (json_integer_value(json_object_get(o->args, "jobs")) > JOBS_MAX)
        return err_set(e, ERR_INVALID, "--jobs: at most %d users can be imported in parallel", JOBS_MAX);
    if (!arg(o, "user") == !arg(o, "users"))
        return err_set(e, ERR_INVALID, "specify either --user ADDRESS or --users FILE");
    if (!arg(o, "from") && arg(o, "user"))
        return err_set(e, ERR_INVALID, "FROM is missing: a Maildir, an mbox file or an IMAP URL");
    int rc = password_take(o, &password, e);
    const struct moving m = {.account = arg(o, "user"),
                             .from = arg(o, "from"),
                             .login = arg(o, "login"),
                             .password = buf_len(&password) ? (const char *)buf_slice(&password).p : NULL};
    if (rc == 0 && m.account)
        accounts_add(a, &m);
    else if (rc == 0)
        rc = accounts_read(a, arg(o, "users"), &m, e);
    buf_wipe(&password);
    return rc;
}

/* ---- meanwhile ---- */

static void progress_show(struct work *w)
{
    struct buf line = {0};
    size_t begun = atomic_load(&w->next), all = w->accounts.n;
    buf_printf(&line, "\r\033[K");
    if (all > 1)
        buf_printf(&line, "user %zu of %zu, ", begun < all ? begun : all, all);
    buf_printf(&line, "%llu messages, ", (unsigned long long)atomic_load(&w->messages));
    show_bytes(atomic_load(&w->bytes), &line);
    if (atomic_load(&stopped))
        buf_append_str(&line, ", stopping");
    fwrite(buf_slice(&line).p, 1, buf_len(&line), stderr);
    buf_close(&line);
}

static void run(struct work *w)
{
    size_t jobs = (size_t)json_integer_value(json_object_get(w->o->args, "jobs"));
    pthread_t threads[JOBS_MAX];
    bool shown = !w->o->json && isatty(STDERR_FILENO);
    jobs = jobs == 0 ? JOBS : jobs;
    jobs = jobs > w->accounts.n ? w->accounts.n : jobs;
    atomic_init(&w->running, (unsigned)jobs);
    for (size_t i = 0; i < jobs; i++)
        ENSURE(pthread_create(&threads[i], NULL, worker, w) == 0);
    while (atomic_load(&w->running)) {
        if (shown)
            progress_show(w);
        usleep(PROGRESS_US);
    }
    for (size_t i = 0; i < jobs; i++)
        pthread_join(threads[i], NULL);
    if (shown)
        fputs("\r\033[K", stderr);
}

/* ---- what came of it ---- */

static json_t *row_json(const struct hand_in *h)
{
    return json_pack("{s:s, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:s}", "user", h->who->account, "mailboxes",
                     h->mailboxes, "messages", h->added, "bytes", h->added_bytes, "present", h->present, "changed",
                     h->changed, "removed", h->removed, "waiting", h->waiting, "refused", h->refused, "error",
                     h->status ? h->e.text : "");
}

static bool is_plain(const char *hash)
{
    return hash && (strncasecmp(hash, "{PLAIN}", 7) == 0 || strncasecmp(hash, "{CLEAR", 6) == 0);
}

static json_t *data_json(struct work *w)
{
    json_t *rows = json_array(), *notes = json_array();
    bool dry = json_is_true(json_object_get(w->o->args, "dry_run"));
    bool whole = true, plain = false;
    json_int_t waiting = 0;
    for (size_t i = 0; i < w->accounts.n; i++) {
        struct hand_in *h = &w->of[i];
        if (!h->notes) { /* it has not begun */
            h->status = err_set(&h->e, ERR_CANCELED, "interrupted before this user's import started");
            h->notes = json_array();
        }
        json_t *row = row_json(h);
        if (dry) /* nothing was read */
            json_object_set_new(row, "bytes", json_null());
        json_array_append_new(rows, row ? row : json_object());
        json_array_extend(notes, h->notes);
        json_decref(h->notes);
        whole &= h->status == 0 && h->refused == 0;
        waiting += h->waiting;
        plain |= is_plain(h->who->hash);
    }
    if (plain)
        json_array_append_new(notes, json_string("The --users file contains plaintext passwords. Only their hashes "
                                                 "are stored: delete the file when all users are migrated."));
    if (waiting)
        json_array_append_new(notes, json_string("Some mail was not imported yet: the old server has not assigned it a "
                                                 "UID, or it was missing from the copy that "
                                                 "was read first. After stopping the old server, copy the mail again "
                                                 "and rerun the import with --last."));
    return json_pack("{s:o, s:o, s:b}", "users", rows, "notes", notes, "whole", whole);
}

/* Of one user an error is shown as that of any command, unless something came before it. */
static int one_failed(struct work *w, struct err_detail *e)
{
    struct hand_in *h = &w->of[0];
    if (!arg(w->o, "user") || h->status == 0 || h->mailboxes)
        return 0;
    json_decref(h->notes);
    *e = h->e;
    return h->status;
}

static int uidl_check(const char *format, struct err_detail *e)
{
    struct buf b = {0};
    bool known = !format || uidl_expand(slice_str(format), 1, 1, SLICE_LITERAL("file"), &b);
    buf_close(&b);
    return known ? 0 : err_set(e, ERR_INVALID, "--uidl: only %%u, %%v and %%f are supported, as in %%08Xu%%08Xv");
}

int import_run(const struct options *o, json_t **data_r, struct err_detail *detail)
{
    struct work w = {.o = o};
    const struct sigaction on_stop = {.sa_handler = stop, .sa_flags = SA_RESTART | (int)SA_RESETHAND};
    int rc = uidl_check(arg(o, "uidl"), detail);
    if (rc == 0)
        rc = who_take(o, &w.accounts, detail);
    if (rc == 0) {
        w.of = mem_zalloc(w.accounts.n * sizeof *w.of);
        for (size_t i = 0; i < w.accounts.n; i++)
            w.of[i] = (struct hand_in){
                .o = o, .who = &w.accounts.at[i], .stop = &stopped, .messages = &w.messages, .bytes = &w.bytes};
        sigaction(SIGINT, &on_stop, NULL); /* the second one ends mailctl at once */
        sigaction(SIGTERM, &on_stop, NULL);
        run(&w);
        rc = one_failed(&w, detail);
        if (rc == 0)
            *data_r = data_json(&w);
    }
    mem_free(w.of);
    accounts_close(&w.accounts);
    return rc;
}
