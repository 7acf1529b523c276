/* The full-text index of one account: purging, damage, crashes, limits, and what a search costs. */
#include "base/hash.h"
#include "node/mailbox/search/fts/internal.h"
#include "tests/unit/node/support_fts.h"
#include "tests/unit/support_dice.h"
#include "tests/unit/support_folder.h"

#include <fcntl.h>
#include <limits.h>
#include <setjmp.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static const char *path;
static struct fts *f;
static struct buf text;
static enum text_rule rule;

static int setup(void **state)
{
    (void)state;
    rule = TEXT_EXACT;
    path = path_in(folder_make(), "index");
    assert_int_equal(fts_open(path, FTS_WRITE, &f), 0);
    f->inverts_early = true;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    fts_close(&f);
    buf_close(&text);
    return 0;
}

static enum fts_verdict verdict(enum fts_scope scope, const char *term, uint64_t content, enum fts_part part)
{
    struct fts_search *s = index_search(f, &(struct fts_term){scope, rule, slice_str(term)}, 1);
    enum fts_verdict v = fts_search_verdict(s, 0, content, part);
    fts_search_free(&s);
    return v;
}

/* The indexed messages that are not ruled out. */
static unsigned count(enum fts_scope scope, const char *term)
{
    struct fts_search *s = index_search(f, &(struct fts_term){scope, rule, slice_str(term)}, 1);
    unsigned n = 0;
    for (unsigned content = 1; content <= 2 * SHARD_SLOTS; content++) {
        enum fts_verdict v = fts_search_verdict(s, 0, content, FTS_MESSAGE);
        n += v != FTS_NO && v != FTS_UNKNOWN;
    }
    fts_search_free(&s);
    return n;
}

/* Even contents have the word "even". */
static void fill(unsigned first, unsigned n)
{
    for (unsigned i = first; i < first + n; i++) {
        buf_clear(&text);
        buf_printf(&text, "X-Id: noise%ux\r\n\r\n%s word%ux", i, i % 2 ? "odd" : "even Q3 合同", i);
        message_index(f, i, buf_slice(&text));
    }
    index_settle(f, FTS_INVERT);
}

static struct slice file_read(void)
{
    int fd = open(path, O_RDONLY);

    buf_clear(&text);
    for (ssize_t n; (n = read(fd, buf_reserve(&text, 65536), 65536)) > 0;)
        buf_commit(&text, (size_t)n);
    close(fd);
    return buf_slice(&text);
}

static bool file_has(struct slice bytes)
{
    struct slice file = file_read();
    return memmem(file.p, file.n, bytes.p, bytes.n);
}

/* Looks into all compressed rows, with dictionaries, and into the text that needs those. */
static bool compressed_has(const char *word)
{
    sqlite3_stmt *row = fts_sql(f,
                                "SELECT * FROM (SELECT texts AS data FROM blocks UNION ALL SELECT data FROM blobs) "
                                "WHERE substr(data, 1, 4) = x'28b52ffd'",
                                0, NULL);
    struct slice fields[FTS_FIELDS];

    buf_clear(&text);
    while (fts_row(f, row))
        fts_decompress(f, fts_column(row, 0), &text);
    for (row = fts_sql(f, "SELECT place FROM blocks", 0, NULL); fts_row(f, row);) {
        block_text(f, sqlite3_column_int64(row, 0), fields);
        buf_append_slice(&text, buf_slice(&f->block.texts));
    }
    assert_int_equal(f->error, 0);
    return memmem(text.base, buf_len(&text), word, strlen(word));
}

static void the_document_format_is_fixed(void **state)
{
    struct slice message = SLICE_LITERAL("Subject: Đơn\r\nX: y zanzibar1\r\n\r\nHi");
    struct buf summary = {0};
    struct fts_document d;

    (void)state;
    mime_summary_build(message, &summary);
    assert_true(fts_document_of_message(message.n, buf_slice(&summary), message_piece, &message, &text));
    buf_close(&summary);
    assert_true(fts_document_read(buf_slice(&text), &d));
    assert_int_equal(FTS_VERSION, 3); /* raise it with any change below */
    assert_true(slice_eq(d.text, SLICE_LITERAL("\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\3\0\0\0don\4\0\0\0don\377"
                                               "\15\0\0\0\377subject\377x\377y\377\3\0\0\0hi\377")));
    assert_int_equal(checksum64(d.noise), 0x3e51ab393fde4acaU);
    for (size_t n = 0; n < buf_len(&text); n++)
        assert_int_equal(fts_add(f, 1, FTS_MESSAGE, slice_first(buf_slice(&text), n)), ERR_INVALID);
}

static void one_word_is_decided_without_any_text(void **state)
{
    (void)state;
    fill(1, 2048);
    uint64_t before = f->block.decompressed;
    assert_int_equal(count(FTS_SHOWN, "q3"), 1024);
    assert_int_equal(count(FTS_TEXT, "合同"), 1024);
    assert_int_equal(count(FTS_BODY, "合"), 1024);
    assert_int_equal(count(FTS_BODY, "rd77"), 11);
    assert_int_equal(count(FTS_TEXT, "absent"), 0);
    assert_int_equal(verdict(FTS_TEXT, "noise1234", 1234, FTS_MESSAGE), FTS_READ_HEADER);
    assert_int_equal(f->block.decompressed, before);
    assert_int_equal(count(FTS_BODY, "w"), 2048); /* too many words to look up */
    assert_true(f->block.decompressed > before);
}

static void noise_is_small_and_rarely_matches(void **state)
{
    static const char base64[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+/";
    uint64_t seed = 1;

    (void)state;
    for (unsigned i = 1; i <= 512; i++) {
        buf_clear(&text);
        buf_append_str(&text, "X-Signature:");
        for (unsigned n = 0; n < 3000; n++) {
            buf_append_str(&text, n % 75 ? "" : "\r\n ");
            buf_append_byte(&text, (uint8_t)base64[dice(&seed, 64)]);
        }
        buf_append_str(&text, "\r\n\r\nhttps://x.test/9876543210987654321098765432109876543210");
        message_index(f, i, buf_slice(&text));
    }
    index_settle(f, FTS_INVERT);
    assert_in_range(file_read().n / 512, 1, 1600);
    assert_in_range(count(FTS_TEXT, "salary") + count(FTS_TEXT, "1234567") + count(FTS_TEXT, "ann@ibm.com"), 0, 5);
    assert_int_equal(count(FTS_TEXT, "gst"), 512);
    rule = TEXT_TYPED;
    assert_int_equal(count(FTS_TEXT, "gst") + count(FTS_TEXT, "mr tan"), 0); /* no header is read */
    fts_close(&f);
    assert_int_equal(fts_open(path, FTS_READ, &f), 0);
    assert_int_equal(count(FTS_SHOWN, "visa"), 0);
    assert_int_equal(f->block.decompressed, 0); /* the header's noise does not make the link a candidate */
}

static void reopen(enum fts_mode mode)
{
    fts_close(&f);
    assert_int_equal(fts_open(path, mode, &f), 0);
}

static void a_phrase_scans_only_what_a_page_needs(void **state)
{
    struct fts_term term = {FTS_SHOWN, TEXT_WORDS, SLICE_LITERAL("even q3")};

    (void)state;
    fill(1, 2048);
    reopen(FTS_READ);
    rule = TEXT_WORDS;
    assert_int_equal(count(FTS_SHOWN, "q3 even"), 0); /* half of the messages have both words */
    assert_int_equal(count(FTS_SHOWN, "even"), 1024);
    assert_int_equal(count(FTS_SHOWN, "eve"), 0);
    struct fts_search *s = index_search_deferred(f, &term, 1, 0);
    assert_int_equal(f->block.decompressed, 0);
    assert_int_equal(fts_search_verdict(s, 0, 2048, FTS_MESSAGE), FTS_UNKNOWN);
    assert_int_equal(fts_search_verify(s, f, 2048), 0);
    assert_true(fts_search_verdict(s, 0, 2046, FTS_MESSAGE) == FTS_YES && fts_search_is_deferred(s, 2));
    fts_search_free(&s);
}

static void tables_of_numbers_are_not_scanned_in_vain(void **state)
{
    uint64_t seed = 1;

    (void)state;
    buf_append_str(&text, "\r\n");
    for (unsigned row = 0; row < 40000; row++)
        buf_printf(&text, "%u,paid\r\n", (unsigned)dice(&seed, 1000000000));
    buf_append_str(&text, "inv90417733,refunded");
    message_index(f, 1, buf_slice(&text));
    fill(2, 511);
    reopen(FTS_READ);
    rule = TEXT_TYPED;
    assert_true(count(FTS_BODY, "invoice") == 0 && count(FTS_BODY, "hr") == 0 && count(FTS_BODY, "refunded") == 1);
    assert_int_equal(f->block.decompressed, 0);
    assert_true(count(FTS_BODY, "90417733") == 1 && count(FTS_BODY, "nv") == 1);
}

/* Gives the first shards the FTS5 table of 0.7.0, whose tokenizer no longer exists, in place of its lists and pairs. */
static void shards_make_old(int shards)
{
    for (int id = 1; id <= shards; id++)
        fts_exec(
            f,
            "CREATE VIRTUAL TABLE postings%d USING fts5(text, content='', detail=none, columnsize=0, tokenize=ascii);"
            "INSERT INTO postings%d(rowid, text) VALUES(1, 'leftover')",
            id, id);
    fts_exec(f,
             "UPDATE shards SET finished = finished & ~%d WHERE id <= %d;"
             "DELETE FROM blobs WHERE id %% %d >= %d AND id < %d;"
             "PRAGMA writable_schema = ON; UPDATE sqlite_schema SET sql = replace(sql, '=ascii', '=merlion')",
             SHARD_HAS_LISTS, shards, SHARD_BLOBS, BLOB_PAIRS, (shards + 1) * SHARD_BLOBS);
    assert_true(f->error == 0 && file_has(SLICE_LITERAL("leftover")));
}

static bool has_no_fts5_table(void)
{
    return !fts_number(f, fts_sql(f, "SELECT count(*) FROM sqlite_schema WHERE name LIKE 'postings%'", 0, NULL)) &&
           !file_has(SLICE_LITERAL("leftover"));
}

static void documents_without_links_are_ignored_and_discarded(void **state)
{
    uint64_t listed;

    (void)state;
    fill(1, SHARD_SLOTS + 600);
    shards_make_old(1);
    fts_exec(f, "UPDATE shards SET finished = %d WHERE id = 1", SHARD_FINISHED);
    reopen(FTS_WRITE);
    assert_true(fts_has_outdated(f) == 1 && verdict(FTS_LINKED, "phish", 2, FTS_MESSAGE) == FTS_UNKNOWN);
    assert_int_equal(count(FTS_BODY, "even q3"), 300);
    assert_true(fts_discard_outdated(f) == 0 && fts_has_outdated(f) == 0 && has_no_fts5_table());
    assert_true(fts_list(f, FTS_MESSAGE, 0, &listed, 1) == 1 && listed == SHARD_SLOTS + 1);
    assert_true(compressed_has("word8200x") && !compressed_has("word77x"));
    fill(1, 600);
    assert_int_equal(count(FTS_BODY, "even q3"), 600);
}

static void a_purge_erases_words(void **state)
{
    (void)state;
    fill(1, SHARD_SLOTS + 600);
    assert_int_equal(fts_needs_purge(f), 0);
    for (unsigned i = 2; i <= SHARD_SLOTS + 600; i += 2)
        assert_int_equal(fts_remove(f, i, FTS_MESSAGE), 0);
    assert_int_equal(fts_commit(f), 0);
    assert_true(fts_needs_purge(f) == 1 && file_has(SLICE_LITERAL("even")));
    do
        assert_true(count(FTS_BODY, "even") == 0 && count(FTS_BODY, "odd") == SHARD_SLOTS / 2 + 300);
    while (fts_maintain(f, FTS_PURGE) == 1);
    assert_int_equal(fts_needs_purge(f), 0);
    assert_false(file_has(SLICE_LITERAL("even")) || file_has(SLICE_LITERAL("合同")));
    assert_true(compressed_has("odd") && !compressed_has("even"));

    for (unsigned i = 1; i <= SHARD_SLOTS + 600; i += 2)
        assert_int_equal(fts_remove(f, i, FTS_MESSAGE), 0);
    index_settle(f, FTS_PURGE);
    assert_in_range(file_read().n / FTS_PAGE_BYTES, 1, 12);
}

static bool dictionary_has(const char *word)
{
    buf_clear(&text);
    fts_compressed_get(f, -1, &text);
    return buf_len(&text) > 0 && memmem(text.base, buf_len(&text), word, strlen(word));
}

static void the_first_step_of_a_purge_replaces_the_dictionary(void **state)
{
    struct fts *reader;
    struct fts_term term = {FTS_BODY, TEXT_EXACT, SLICE_LITERAL("odd w")};

    (void)state;
    fill(1, SHARD_SLOTS);
    assert_true(dictionary_has("even"));
    assert_int_equal(fts_open(path, FTS_READ, &reader), 0);
    struct fts_search *before = index_search(reader, &term, 1);
    for (unsigned i = 2; i <= SHARD_SLOTS; i += 2)
        assert_int_equal(fts_remove(f, i, FTS_MESSAGE), 0);
    assert_int_equal(fts_maintain(f, FTS_PURGE), 1);
    assert_true(dictionary_has("odd") && !dictionary_has("even"));
    struct fts_search *after = index_search(reader, &term, 1); /* it has kept the old one */
    for (unsigned i = 1; i <= SHARD_SLOTS; i += 2)
        assert_true(fts_search_verdict(before, 0, i, FTS_MESSAGE) == FTS_YES &&
                    fts_search_verdict(after, 0, i, FTS_MESSAGE) == FTS_YES);
    fts_search_free(&before);
    fts_search_free(&after);
    fts_close(&reader);

    fts_write_begin(f);
    fts_compressed_put(f, -1, SLICE_LITERAL("another dictionary"));
    assert_int_equal(fts_commit(f), 0);
    reopen(FTS_READ);
    after = fts_search_new(&term, 1);
    assert_int_equal(fts_search_step(after, f), ERR_CORRUPT);
    fts_search_free(&after);
}

static void text_that_hardly_compresses_gets_no_dictionary(void **state)
{
    enum { LENGTH = 1 << 20 };
    struct buf document = {0};
    uint64_t seed = 1;

    (void)state;
    buf_clear(&text);
    buf_append_str(&text, "even ");
    while (buf_len(&text) < LENGTH)
        buf_append_byte(&text, (uint8_t)('a' + dice(&seed, 26)));
    fts_document_of_text(buf_slice(&text), &document);
    for (unsigned i = 1; i <= SHARD_BYTES / LENGTH + 1; i++)
        assert_int_equal(fts_add(f, i, FTS_MESSAGE, buf_slice(&document)), 0);
    buf_close(&document);
    index_settle(f, FTS_INVERT);
    assert_int_equal(fts_number(f, FTS_SQL(f, "SELECT count(*) FROM shards WHERE finished & ?", SHARD_FINISHED)), 1);
    assert_int_equal(fts_number(f, FTS_SQL(f, "SELECT count(*) FROM shards WHERE finished & ?", SHARD_HAS_DICTIONARY)),
                     0);
    assert_int_equal(count(FTS_BODY, "even"), SHARD_BYTES / LENGTH + 1);
}

static void a_posting_list_has_fixed_bytes(void **state)
{
    const struct fts_slot_range all = {0, SHARD_SLOTS};
    static uint16_t slots[SHARD_SLOTS], decoded[SHARD_SLOTS];
    uint64_t seed = 1;

    (void)state;
    fts_slot_list_encode((uint16_t[]){515}, 1, (struct fts_slot_range){512, 1024}, &text);
    fts_slot_list_encode((uint16_t[]){1, 4, 5}, 3, (struct fts_slot_range){0, 8}, &text);
    assert_true(slice_eq(buf_slice(&text), SLICE_LITERAL("\7\4\xd1\1")));
    for (unsigned sparseness = 1; sparseness < SHARD_SLOTS; sparseness *= 2) {
        size_t n = 0;
        for (unsigned slot = 0; slot < SHARD_SLOTS; slot++)
            if (dice(&seed, sparseness) == 0 || slot == SHARD_SLOTS - 1)
                slots[n++] = (uint16_t)slot;
        buf_clear(&text);
        fts_slot_list_encode(slots, n, all, &text);
        assert_int_equal(fts_slot_list_decode(buf_slice(&text), all, decoded), n);
        assert_memory_equal(slots, decoded, n * sizeof *slots);
        for (size_t cut = 0; cut < buf_len(&text); cut += 1 + cut / 4) /* any bytes give slots within the range */
            for (size_t i =
                     fts_slot_list_decode(slice_from(buf_slice(&text), cut), (struct fts_slot_range){8, 600}, decoded);
                 i > 0; i--)
                assert_in_range(decoded[i - 1], 8, 599);
    }
}

static int user_version(int version)
{
    return (int)(fts_mark_of(version) % INT_MAX) + 1;
}

/* Closing the file after each step is as good as a crash, because a step is one transaction. */
static void fts5_postings_are_built_again_from_the_text(void **state)
{
    const unsigned n = SHARD_SLOTS + 600;

    (void)state;
    fill(1, n);
    shards_make_old(2);
    fts_exec(f, "PRAGMA user_version = %d", user_version(FTS_VERSION));
    do {
        reopen(FTS_WRITE);
        assert_true(count(FTS_BODY, "even q3") == n / 2 && count(FTS_BODY, "rd77x") == 1 &&
                    count(FTS_BODY, "合") == n / 2);
    } while (fts_maintain(f, FTS_TIDY) == 1);
    assert_true(f->error == 0 && fts_needs_purge(f) == 0 && has_no_fts5_table());
    assert_int_equal(fts_number(f, fts_sql(f, "PRAGMA user_version", 0, NULL)), user_version(1003)); /* as 0.8.0 */
    reopen(FTS_READ);
    assert_true(count(FTS_BODY, "even") == n / 2 && f->block.decompressed == 0);
}

/* Rows that grow and shrink move between pages. */
static void deleted_rows_leave_no_copy(void **state)
{
    uint64_t seed = 1;

    (void)state;
    fts_write_begin(f);
    for (unsigned i = 0; i < 5000; i++) {
        int64_t id = (int64_t)dice(&seed, 1000);
        buf_clear(&text);
        for (uint64_t n = dice(&seed, 300); n > 0; n--)
            buf_append_str(&text, id % 4 ? "public" : "secret");
        fts_blob_put(f, id, buf_slice(&text));
    }
    for (int64_t id = 0; id < 1000; id += 4)
        fts_blobs_delete(f, id, id + 1);
    assert_int_equal(fts_commit(f), 0);
    assert_true(file_has(SLICE_LITERAL("public")));
    assert_false(file_has(SLICE_LITERAL("secret")));
}

static void a_search_survives_changes_between_steps(void **state)
{
    struct fts_term terms[] = {{FTS_BODY, TEXT_EXACT, SLICE_LITERAL("even")},
                               {FTS_BODY, TEXT_EXACT, SLICE_LITERAL("q3")}};
    struct fts_search *s = fts_search_new(terms, 2);
    struct fts *reader;

    (void)state;
    fill(1, 600);
    assert_int_equal(fts_open(path, FTS_READ, &reader), 0);
    assert_int_equal(fts_search_step(s, reader), 1);
    fill(2, 1); /* into another slot */
    fill(601, 2);
    index_settle(f, FTS_PURGE);
    while (fts_search_step(s, reader) == 1)
        continue;
    for (unsigned i = 1; i <= 602; i++)
        assert_int_equal(fts_search_verdict(s, 1, i, FTS_MESSAGE), i == 2 || i > 600 ? FTS_UNKNOWN
                                                                   : i % 2           ? FTS_NO
                                                                                     : FTS_YES);
    fts_search_free(&s);

    fts_unlink(path);
    s = fts_search_new(terms, 2);
    assert_int_equal(fts_search_step(s, reader), ERR_STALE);
    fts_search_free(&s);
    fts_close(&reader);
    assert_int_equal(fts_open(path, FTS_READ, &reader), ERR_NOTFOUND);
}

/* Returns whether the damage was noticed. Otherwise the answers must be right. */
static bool damaged_search(void)
{
    struct fts_term terms[] = {{FTS_TEXT, TEXT_EXACT, SLICE_LITERAL("even q3")},
                               {FTS_BODY, TEXT_EXACT, SLICE_LITERAL("ven")}};
    struct fts_search *s = fts_search_new(terms, 2);
    int rc = fts_open(path, FTS_READ, &f);

    while (f && (rc = fts_search_step(s, f)) == 1)
        continue;
    assert_int_equal(rc, rc ? ERR_CORRUPT : 0);
    for (unsigned i = 1; i <= 600; i++)
        for (unsigned term = 0; term < 2; term++)
            assert_int_equal(fts_search_verdict(s, term, i, FTS_MESSAGE), rc ? FTS_UNKNOWN : i % 2 ? FTS_NO : FTS_YES);
    fts_search_free(&s);
    fts_close(&f);
    return rc;
}

static void damage_is_never_a_wrong_answer(void **state)
{
    unsigned noticed = 0, tried = 0;

    (void)state;
    fill(1, 600);
    fts_close(&f);
    struct slice file = file_read();
    int fd = open(path, O_WRONLY);
    for (off_t at = 0; at < (off_t)file.n; at += at < 100 ? 1 : 1999, tried++) {
        assert_int_equal(pwrite(fd, &(uint8_t){(uint8_t)(file.p[at] ^ 1 << tried % 8)}, 1, at), 1);
        noticed += damaged_search();
        assert_int_equal(pwrite(fd, file.p + at, 1, at), 1);
    }
    assert_true(noticed > tried / 3); /* a search reads few pages of pairs */
    assert_false(damaged_search());
    for (off_t size = (off_t)file.n / 2; size > 1; size /= 3)
        assert_true(ftruncate(fd, size) == 0 && damaged_search());
    close(fd);
}

static void another_version_is_refused(void **state)
{
    (void)state;
    fts_exec(f, "PRAGMA user_version = -1");
    fts_close(&f);
    assert_int_equal(fts_open(path, FTS_WRITE, &f), ERR_VERSION);
}

static void a_reader_recovers_from_a_crash(void **state)
{
    int status;

    (void)state;
    assert_int_equal(fts_state_set(f, SLICE_LITERAL("old")), 0);
    fill(1, 600);
    fts_close(&f);
    pid_t child = fork();
    if (child == 0)
        _exit(fts_open(path, FTS_WRITE, &f) || sqlite3_exec(f->db, "PRAGMA cache_spill = ON", NULL, NULL, NULL) ||
              fts_state_set(f, SLICE_LITERAL("uncommitted")) || fts_remove(f, 2, FTS_MESSAGE) ||
              sqlite3_db_cacheflush(f->db));
    assert_true(waitpid(child, &status, 0) == child && status == 0 && file_has(SLICE_LITERAL("uncommitted")));
    assert_int_equal(fts_open(path, FTS_READ, &f), 0);
    buf_clear(&text);
    assert_true(fts_state(f, &text) == 0 && slice_eq(buf_slice(&text), SLICE_LITERAL("old")));
    assert_int_equal(fts_has(f, 2, FTS_MESSAGE), 1);
    assert_int_equal(count(FTS_BODY, "even"), 300);
}

static void a_full_disk_keeps_the_last_commit(void **state)
{
    (void)state;
    fill(1, 100);
    index_pad(f, 1000, 600);
    fts_exec(f, "PRAGMA max_page_count = 1"); /* the present size */
    assert_int_equal(fts_maintain(f, FTS_INVERT), ERR_NOSPACE);
    fts_close(&f);
    assert_int_equal(fts_open(path, FTS_WRITE, &f), 0);
    assert_true(fts_has(f, 1000, FTS_MESSAGE) == 0 && count(FTS_BODY, "even") == 50);
}

static void attachment_text_is_a_document_of_its_own(void **state)
{
    uint64_t listed[4];

    (void)state;
    fill(1, 1);
    message_index(f, 2, SLICE_LITERAL("Content-Type: application/pdf; name=a.pdf\r\n\r\n%PDF"));
    assert_int_equal(verdict(FTS_TEXT, "total", 1, FTS_ATTACHED), FTS_NO);
    assert_int_equal(verdict(FTS_TEXT, "total", 2, FTS_ATTACHED), FTS_UNKNOWN);
    buf_clear(&text);
    fts_document_of_text(SLICE_LITERAL("Grand\nTotal"), &text);
    assert_int_equal(fts_add(f, 2, FTS_ATTACHED, buf_slice(&text)), 0);
    assert_int_equal(verdict(FTS_TEXT, "grand total", 2, FTS_ATTACHED), FTS_YES);
    assert_int_equal(verdict(FTS_TEXT, "!", 2, FTS_ATTACHED), FTS_NO);
    assert_int_equal(verdict(FTS_TEXT, "total", 2, FTS_MESSAGE), FTS_NO);
    assert_true(fts_list(f, FTS_ATTACHED, 0, listed, 4) == 1 && listed[0] == 2);
    assert_true(fts_list(f, FTS_MESSAGE, 1, listed, 4) == 1 && listed[0] == 2);
}

static void large_message_index(uint64_t content, const char *start, const char *gap, size_t bytes)
{
    buf_clear(&text);
    buf_append_str(&text, start);
    for (unsigned i = 0; buf_len(&text) < bytes; i++)
        buf_printf(&text, "u%x%s", i, gap);
    buf_append_str(&text, "ending\r\n");
    message_index(f, content, buf_slice(&text));
}

static void hostile_mail_is_bounded_and_found(void **state)
{
    (void)state;
    large_message_index(1, "\r\nopening", " ", 25 << 20);
    large_message_index(2, "\r\n", " ", 1 << 20);
    large_message_index(3, "\r\n", "", 1 << 20);
    large_message_index(4, "X: ", "\r\n ", 1 << 20);
    buf_clear(&text);
    fts_document_of_unknown(&text);
    assert_int_equal(fts_add(f, 5, FTS_MESSAGE, buf_slice(&text)), 0);
    fill(6, 600);
    assert_in_range(file_read().n, 1, 4 << 20);
    assert_int_equal(verdict(FTS_BODY, "opening", 1, FTS_MESSAGE), FTS_YES);
    static const enum fts_verdict wanted[] = {FTS_UNKNOWN, FTS_YES, FTS_YES, FTS_YES, FTS_UNKNOWN, FTS_NO};
    for (unsigned i = 0; i < 6; i++)
        assert_int_equal(verdict(FTS_TEXT, "ending", i + 1, FTS_MESSAGE), wanted[i]);
    assert_int_equal(verdict(FTS_BODY, "", 6, FTS_MESSAGE), FTS_UNKNOWN);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_document_format_is_fixed),
        TEST(one_word_is_decided_without_any_text),
        TEST(noise_is_small_and_rarely_matches),
        TEST(a_phrase_scans_only_what_a_page_needs),
        TEST(tables_of_numbers_are_not_scanned_in_vain),
        TEST(documents_without_links_are_ignored_and_discarded),
        TEST(a_purge_erases_words),
        TEST(deleted_rows_leave_no_copy),
        TEST(a_search_survives_changes_between_steps),
        TEST(damage_is_never_a_wrong_answer),
        TEST(another_version_is_refused),
        TEST(a_reader_recovers_from_a_crash),
        TEST(a_full_disk_keeps_the_last_commit),
        TEST(attachment_text_is_a_document_of_its_own),
        TEST(hostile_mail_is_bounded_and_found),
        TEST(a_posting_list_has_fixed_bytes),
        TEST(fts5_postings_are_built_again_from_the_text),
        TEST(the_first_step_of_a_purge_replaces_the_dictionary),
        TEST(text_that_hardly_compresses_gets_no_dictionary),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
