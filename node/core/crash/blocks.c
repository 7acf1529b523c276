/* The node's crash records: their file, and the blocks that they set. A mutex guards the set. */
#include "node/core/crash/blocks.h"

#include "base/auto.h"
#include "base/clock.h"
#include "base/crash_generation.h"
#include "base/file.h"
#include "base/json.h"
#include "base/log.h"
#include "node/core/crash/handler.h"
#include "node/core/crash/records.h"
#include "store/store.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

static const char file_name[] = "crashes", new_name[] = "crashes.new";

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static json_t *records;
static _Atomic uint64_t version;
static uint64_t saved_version;
static int directory = -1;

static void change_begin(void)
{
    pthread_mutex_lock(&lock);
    if (!records)
        records = json_object();
}

static void change_end(bool has_changed)
{
    struct number_map blocks = crash_set_blocks(records, clock_wall_ms());
    crash_blocks_set(&blocks);
    version += has_changed;
    crash_generation += has_changed;
    pthread_mutex_unlock(&lock);
}

json_t *crashes_copy(void)
{
    AUTO_LOCK(&lock);
    return records ? json_deep_copy(records) : json_object();
}

uint64_t crashes_version(void)
{
    return version;
}

void crashes_merge(json_t *set)
{
    change_begin();
    change_end(crash_set_merge(records, set));
    json_decref(set);
}

void crashes_add(json_t *record)
{
    crashes_merge(json_pack("{s:o*}", json_get_text(record, "id"), record));
}

int crashes_clear(const char *id, unsigned *cleared_r)
{
    change_begin();
    int rc = !id || json_object_get(records, id) ? 0 : ERR_NOTFOUND;
    *cleared_r = crash_set_clear(records, id, clock_wall_ms());
    change_end(*cleared_r > 0);
    return rc;
}

/* ---- messages ---- */

bool crash_blocks_message(const struct body_hash *hash)
{
    CRASH_MESSAGE(.hash = *hash);
    return crash_message_is_blocked();
}

void crash_report_message(const struct body_hash *hash, uint64_t account, const char *job)
{
    const struct crash_context c = {.request = {.command = job, .account = account}, .message.hash = *hash};
    if (!crash_blocks_message(hash))
        crashes_add(crash_record_new(&c, CRASH_CAUSE_PARSER));
}

bool crash_context_is_blocked(void)
{
    bool has_message = crash_key(&crash_context, CRASH_CONTENT) || crash_key(&crash_context, CRASH_HASH);
    return has_message ? crash_message_is_blocked() : crash_is_blocked(CRASH_REQUEST);
}

void crash_report_context(void)
{
    if (!crash_context_is_blocked())
        crashes_add(crash_record_new(&crash_context, CRASH_CAUSE_PARSER));
}

static bool content_take(void *out, const struct store_content *content)
{
    *(struct store_content *)out = *content;
    return false;
}

/* The hash decides, because a message that is deleted and saved again gets another number. True: the record has changed. */
static bool message_resolve(struct store_view *v, json_t *record)
{
    const struct crash_message m = crash_record_context(record).message;
    struct store_content content = {0};
    char hex[2 * BODY_HASH_SIZE + 1];
    if (json_object_get(record, "hash")) {
        (void)store_content_get(v, &m.hash, &content);
        json_object_set_new(record, "content", json_integer((json_int_t)content.email_id));
        return content.email_id != m.content;
    }
    if (m.content)
        store_content_each(v, m.content - 1, content_take, &content);
    if (!m.content || content.email_id != m.content)
        return false;
    hex_encode(slice_make(content.hash.b, BODY_HASH_SIZE), hex);
    json_object_set_new(record, "hash", json_string(hex));
    return true;
}

void crashes_refresh(struct store *store)
{
    AUTO_VIEW v = nullptr;
    bool has_changed = false;
    if (version == 0 || store_view_open(store, &v))
        return;
    change_begin();
    JSON_EACH_MEMBER(key, value, records)
        if (!crash_record_is_cleared(value))
            has_changed |= message_resolve(v, value);
    change_end(has_changed);
}

/* ---- the file ---- */

int crashes_save(struct err_detail *e)
{
    uint64_t current = version;
    if (current == saved_version)
        return 0;
    json_auto_t *set = crashes_copy();
    char *text = json_dumps(set, JSON_INDENT(1));
    int error =
        text ? file_replace_at(directory, new_name, directory, file_name, slice_str(text), FILE_DURABLE) : ENOMEM;
    free(text);
    if (error)
        return err_set(e, ERR_IO, "cannot save the crash records: %s", strerror(error));
    saved_version = current;
    return 0;
}

/* If the file is damaged, the other nodes still have the records. */
static void file_load(void)
{
    int fd = openat(directory, file_name, O_RDONLY | O_CLOEXEC);
    FILE *f = fd < 0 ? NULL : fdopen(fd, "r");
    if (!f) {
        if (fd >= 0)
            close(fd);
        return;
    }
    crashes_merge(json_loadf(f, 0, NULL));
    saved_version = version;
    (void)fclose(f);
}

static void last_crash_load(void)
{
    json_t *record = crash_file_read();
    if (!record)
        return;
    char *text = json_dumps(record, JSON_COMPACT);
    log_event(LOG_ERROR, "restarted after a crash", LOG_S("crash", json_get_text(record, "id")),
              LOG_S("record", text ? text : ""));
    free(text);
    crashes_add(record);
    if (crashes_save(NULL) == 0)
        crash_file_remove();
}

int crashes_open(const char *data, const char *node, struct err_detail *e)
{
    directory = open(data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0)
        return err_set(e, ERR_IO, "cannot open %s: %s", data, strerror(errno));
    crash_handler_install(directory, node);
    file_load();
    last_crash_load();
    return 0;
}
