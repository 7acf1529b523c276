#include "node/transfer/offline/restore_source.h"

#include "base/clock.h"
#include "protocol/admin/duration.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

bool restore_option_take(struct restore_options *o, int argc, char **argv, int *i)
{
    const struct {
        const char *name, **value;
    } options[] = {{"--point", &o->point},           {"--key-file", &o->key_file}, {"--endpoint", &o->endpoint},
                   {"--region", &o->region},         {"--bucket", &o->bucket},     {"--prefix", &o->prefix},
                   {"--access-key", &o->access_key}, {"--ca-file", &o->ca_file},   {"--as-of", &o->as_of}};
    const char *word = argv[*i];
    bool *flag = strcmp(word, "--keep-cold") == 0      ? &o->keep_cold
                 : strcmp(word, "--virtual-host") == 0 ? &o->virtual_host
                                                       : NULL;
    if (flag) {
        *flag = true;
        return true;
    }
    for (size_t k = 0; k < sizeof options / sizeof *options && *i + 1 < argc; k++) {
        if (strcmp(word, options[k].name) == 0) {
            *options[k].value = argv[++*i];
            return true;
        }
    }
    return false;
}

static int key_get(void *keys, uint32_t *id, uint8_t key_r[BACKUP_KEY_SIZE], struct err_detail *e)
{
    if (((const struct storage_keys *)keys)->n == 0)
        return err_set(e, ERR_NOTFOUND, "pass the output of mailctl storage key export with --key-file");
    return storage_keys_find(keys, id, key_r, NULL) ? err_set(e, ERR_NOTFOUND, "the key file lacks it") : 0;
}

static int ca_read(const char *path, struct storage_config *c, struct err_detail *e)
{
    FILE *file = fopen(path, "re");
    if (!file)
        return err_set(e, ERR_INVALID, "%s: %s", path, strerror(errno));
    AUTO_FREE char *text = mem_alloc(STORAGE_CA_MAX + 1);
    const size_t n = fread(text, 1, STORAGE_CA_MAX + 1, file);
    const int rc = n ? storage_config_set(c, "ca", slice_make(text, n), e)
                     : err_set(e, ERR_INVALID, "%s: the file is empty or unreadable", path);
    (void)fclose(file);
    return rc;
}

static int secret_read(struct storage_config *c, struct err_detail *e)
{
    char line[2 * STORAGE_TEXT_SIZE] = "";
    char *text = isatty(STDIN_FILENO) ? getpass("Secret key: ") : fgets(line, sizeof line, stdin);
    if (!text)
        return err_set(e, ERR_INVALID, "no secret key: enter it at the prompt, or pass it on standard input");
    struct slice secret = slice_make(text, strcspn(text, "\r\n"));
    (void)slice_iskip(&secret, "\xef\xbb\xbf");
    const int rc = storage_config_set(c, "secret_key", secret, e);
    mem_wipe(text, strlen(text));
    return rc;
}

static void waiting(void *)
{
    (void)fputs("waiting for the bucket, which is overloaded\n", stderr);
}

static int bucket_open(const struct restore_options *o, struct restore_source *s, struct err_detail *e)
{
    const char *const fields[][2] = {{"endpoint", o->endpoint},
                                     {"region", o->region},
                                     {"bucket", o->bucket},
                                     {"prefix", o->prefix},
                                     {"access_key", o->access_key}};
    AUTO(storage_config) config = {.virtual_host = o->virtual_host};
    int rc = o->key_file ? 0 : err_set(e, ERR_INVALID, "a restore from a bucket requires --key-file");
    for (size_t i = 0; i < sizeof fields / sizeof *fields && rc == 0; i++)
        if (fields[i][1])
            rc = storage_config_set(&config, fields[i][0], slice_str(fields[i][1]), e);
    if (rc == 0 && o->ca_file)
        rc = ca_read(o->ca_file, &config, e);
    if (rc == 0 && o->endpoint && o->region && o->bucket && o->access_key)
        rc = secret_read(&config, e);
    if (rc == 0)
        rc = storage_config_check(&config, e);
    if (rc == 0) {
        s->s3 = s3_new(&config, &(struct s3_options){.patience_ms = S3_PATIENCE_MS, .waiting = waiting});
        s->place.bucket = s3_bucket(s->s3);
    }
    return rc;
}

int restore_source_open(const struct restore_options *o, struct restore_source *s_r, struct err_detail *e)
{
    const bool bucket =
        o->endpoint || o->region || o->bucket || o->prefix || o->access_key || o->ca_file || o->virtual_host;
    *s_r = (struct restore_source){.place = {.dir = o->folder, .key = key_get, .key_arg = &s_r->keys}};
    if (bucket == (o->folder != NULL))
        return err_set(e, ERR_INVALID,
                       bucket ? "restore takes either a directory or a bucket; see maild --help"
                              : "restore requires the backup directory or bucket; see maild --help");
    if (o->as_of && !bucket)
        return err_set(e, ERR_INVALID, "--as-of needs a versioned bucket. To select a restore point, use --point");
    if (o->as_of && (past_time_parse(o->as_of, clock_wall_ms(), &s_r->place.as_of_ms) || s_r->place.as_of_ms <= 0))
        return err_set(e, ERR_INVALID,
                       "--as-of: invalid time %s: expected an age such as 4h or 2d, or a date with an offset, such as "
                       "\"2026-12-22 15:30 +08:00\" or \"2026-12-22 07:30 UTC\". An offline command does not know the "
                       "cluster's time zone",
                       o->as_of);
    if (s_r->place.as_of_ms > clock_wall_ms())
        return err_set(e, ERR_INVALID, BACKUP_AS_OF_FUTURE);
    if (o->key_file && storage_keys_read_file(o->key_file, &s_r->keys, e))
        return ERR_INVALID;
    return bucket ? bucket_open(o, s_r, e) : 0;
}

void restore_source_close(struct restore_source *s)
{
    s3_free(&s->s3);
    storage_keys_wipe(&s->keys);
}
