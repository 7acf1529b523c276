/* Identity: what init and join leave on disk, and join tokens, who is a member, and secrets, as text. */
#include "base/clock.h"
#include "replication/bodies/bodies.h"
#include "replication/identity/internal.h"
#include "tests/unit/support_folder.h"

#include <dirent.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static const char *root;

static int setup(void **state)
{
    (void)state;
    root = folder_make();
    return 0;
}

static void init_makes_a_member(void **state)
{
    (void)state;
    const char *dir = path_in(root, "n1");
    struct err_detail e = {0};
    struct link_identity id;
    struct stat st;
    assert_false(replication_is_member(dir));
    assert_int_equal(identity_load(dir, &id, &e), ERR_NOTFOUND);
    assert_int_equal(replication_cluster_init(dir, "alpha", &e), 0);
    assert_true(replication_is_member(dir));
    assert_true(identity_is_first(dir));
    assert_int_equal(identity_load(dir, &id, &e), 0);
    assert_int_equal(id.node_id, 1);
    assert_true(id.cluster_id != 0 && id.instance != 0);
    assert_string_equal(id.name, "alpha");
    assert_int_equal(id.format_max, store_format_newest);
    assert_int_equal(stat(path_in(dir, "node"), &st), 0);
    assert_int_equal(st.st_mode & 0777, 0700);
    static const char *const secret[] = {"pair.pem", "seal"};
    for (int i = 0; i < 2; i++) {
        assert_int_equal(stat(path_in(dir, "node/%s", secret[i]), &st), 0);
        assert_int_equal(st.st_mode & 0777, 0600);
    }
    assert_int_equal(replication_cluster_init(dir, "alpha", &e), ERR_EXISTS); /* not twice */
    identity_close(&id);
}

struct cluster {
    const char *dir;
};

static void cluster_make(struct cluster *c, const char *name)
{
    struct err_detail e = {0};
    c->dir = path_in(root, "%s", name);
    assert_int_equal(replication_cluster_init(c->dir, "alpha", &e), 0);
}

static void tokens_as_people_type_them(void **state)
{
    static const struct {
        const char *text;
        bool good;
    } cases[] = {
        {"h:1/ABCDE-FGHJK-MNPQR-STVWX-YZ012", true},
        {"  h:1,[::1]:2/abcdefghjkmnpqrstvwxyzo12\r\n", true},
        {"h:1/ABCDE-FGHJK-MNPQR-STVWX-YZOi2", true},
        {"", false},
        {"hello", false},
        {"h:1", false},
        {"h:1/", false},
        {"/ABCDE-FGHJK-MNPQR-STVWX-YZ012", false},
        {"h:1/ABCDE-FGHJK-MNPQR-STVWX-YZ01", false},
        {"h:1/ABCDE-FGHJK-MNPQR-STVWX-YZ0123", false},
        {"h:1/ABCDE-FGHJK-MNPQR-STVWX-YZ01U", false},
        {"h 1/ABCDE-FGHJK-MNPQR-STVWX-YZ012", false},
    };
    struct identity_token t;
    struct err_detail e;
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        int rc = identity_token_read(cases[i].text, &t, &e);
        assert_int_equal(rc, cases[i].good ? 0 : ERR_INVALID);
        if (rc == 0)
            assert_string_equal(t.secret, "ABCDEFGHJKMNPQRSTVWXYZ012");
    }
    struct identity_token made = {.addresses = "a:1,b:2"};
    struct buf b = {0};
    identity_secret_make(made.secret);
    identity_token_write(&made, &b);
    buf_append_byte(&b, 0);
    assert_int_equal(identity_token_read((const char *)buf_slice(&b).p, &t, &e), 0);
    assert_string_equal(t.secret, made.secret);
    assert_string_equal(t.addresses, "a:1,b:2");
    buf_close(&b);
}

static void rosters_as_text(void **state)
{
    struct roster r = {.index = 77}, back;
    struct buf b = {0};
    uint8_t pins[2 * STORE_PIN_N];
    (void)state;
    for (size_t i = 0; i < sizeof pins; i++)
        pins[i] = (uint8_t)i;
    assert_false(roster_add(&r, 1, SLICE_LITERAL("a:1"), SLICE_LITERAL(""))); /* has not joined */
    assert_true(roster_add(&r, 1, SLICE_LITERAL("a:1"), slice_make(pins, STORE_PIN_N)));
    assert_true(roster_add(&r, 9, SLICE_LITERAL("b:2"), slice_make(pins, sizeof pins)));
    assert_false(roster_add(&r, 9, SLICE_LITERAL("c:3"), slice_make(pins, sizeof pins)));
    roster_write(&r, &b);
    assert_int_equal(roster_read(buf_slice(&b), &back), 0);
    assert_true(back.index == 77 && roster_same(&r, &back));
    for (size_t at = 0; at < buf_len(&b); at++) {
        b.base[b.start + at] ^= 1;
        assert_int_equal(roster_read(buf_slice(&b), &back), ERR_CORRUPT);
        b.base[b.start + at] ^= 1;
        assert_int_equal(roster_read(slice_first(buf_slice(&b), at), &back), ERR_CORRUPT);
    }
    buf_close(&b);
}

static void secrets_open_with_their_key_and_name(void **state)
{
    struct seal_keys keys = {0}, back, other = {0};
    struct buf sealed = {0}, open = {0}, text = {0};
    struct slice name = SLICE_LITERAL("a"), secret = SLICE_LITERAL("secret");
    (void)state;
    seal_keys_make(&keys);
    struct seal *s = seal_new(&keys);
    seal_close(s, name, secret, &sealed);
    assert_int_equal(buf_len(&sealed), secret.n + SEAL_EXTRA);
    seal_free(&s);
    seal_keys_make(&keys); /* a later one changes nothing */
    seal_keys_write(&keys, &text);
    assert_int_equal(seal_keys_read(buf_slice(&text), &back), 0);
    s = seal_new(&back);
    assert_int_equal(seal_open(s, name, buf_slice(&sealed), &open), 0);
    assert_true(slice_eq(buf_slice(&open), secret));
    buf_clear(&open);
    assert_int_equal(seal_open(s, SLICE_LITERAL("b"), buf_slice(&sealed), &open), ERR_CORRUPT);
    for (size_t at = 0; at < buf_len(&sealed); at++) {
        sealed.base[sealed.start + at] ^= 1;
        assert_true(seal_open(s, name, buf_slice(&sealed), &open) != 0);
        sealed.base[sealed.start + at] ^= 1;
    }
    assert_int_equal(buf_len(&open), 0);
    seal_free(&s);
    seal_keys_make(&other);
    s = seal_new(&other);
    assert_int_equal(seal_open(s, name, buf_slice(&sealed), &open), ERR_NOTFOUND); /* another cluster's */
    seal_free(&s);
    buf_close(&sealed);
    buf_close(&open);
    buf_close(&text);
}

/* The bytes are those of AESGCM in Python's cryptography package. */
static void stored_secret_stays_readable(void **state)
{
    static const char golden[] = "01070000006465666768696a6b6c6d6e6f3b7ebd141c9dbe8c87e60de7f9631275fd55f5613136";
    struct seal_keys keys = {.n = 1, .keys[0].number = 7};
    uint8_t sealed[sizeof golden / 2];
    struct buf open = {0};
    (void)state;
    for (size_t i = 0; i < SEAL_KEY_N; i++)
        keys.keys[0].key[i] = (uint8_t)i;
    assert_int_equal(hex_decode(slice_str(golden), sealed, sizeof sealed), 0);
    struct seal *s = seal_new(&keys);
    assert_int_equal(seal_open(s, SLICE_LITERAL("name"), slice_make(sealed, sizeof sealed), &open), 0);
    assert_true(slice_eq(buf_slice(&open), SLICE_LITERAL("secret")));
    seal_free(&s);
    buf_close(&open);
}

static void keys_are_told_kept_and_used(void **state)
{
    struct seal_keys keys = {0}, all;
    struct buf sealed = {0}, open = {0};
    struct slice name = SLICE_LITERAL("a");
    (void)state;
    seal_keys_make(&keys);
    struct seal *here = seal_new(&keys), *there = seal_new(&keys);
    uint32_t number = seal_make(here);
    seal_use(there, number); /* named before it was told */
    seal_get(here, &all);
    assert_false(seal_kept(here, &all));
    seal_kept_set(here, all.n);
    assert_true(seal_kept(here, &all));
    seal_use(here, number);
    seal_close(here, name, SLICE_LITERAL("x"), &sealed);
    assert_int_equal(seal_open(there, name, buf_slice(&sealed), &open), ERR_NOTFOUND);
    seal_add(there, &all);
    seal_add(there, &all); /* once */
    assert_int_equal(seal_open(there, name, buf_slice(&sealed), &open), 0);
    assert_false(seal_kept(there, &all));
    assert_true(seal_kept(there, &keys));
    buf_clear(&sealed);
    seal_close(there, name, SLICE_LITERAL("x"), &sealed);
    assert_int_equal(get_le32(buf_slice(&sealed).p + 1), number);
    for (unsigned n = 2; n < SEAL_KEYS_MAX; n++)
        assert_true(seal_make(there) != 0);
    assert_int_equal(seal_make(there), 0);
    seal_free(&here);
    seal_free(&there);
    buf_close(&sealed);
    buf_close(&open);
}

/* Request ids are of a start: whatever the clock says, a later start has a larger number, and never an old one. */
static void starts_are_numbered(void **state)
{
    (void)state;
    struct err_detail e = {0};
    struct cluster c;
    uint64_t boot = 0;
    cluster_make(&c, "boots");
    const char *dir = c.dir;
    assert_int_equal(identity_boot_next(dir, 5000, &boot, &e), 0);
    assert_int_equal(boot, 5000);
    assert_int_equal(identity_boot_next(dir, 5000, &boot, &e), 0);
    assert_int_equal(boot, 5001);
    assert_int_equal(identity_boot_next(dir, 100, &boot, &e), 0); /* a clock that was set back */
    assert_int_equal(boot, 5002);
    assert_int_equal(identity_boot_next(dir, 9000, &boot, &e), 0);
    assert_int_equal(boot, 9000);
}

static void start_damage(const struct cluster *c, const char *name)
{
    file_write(path_in(c->dir, "node/%s", name), "boot 9000");
}

/* One of two numbers is enough, of a write that was cut short or of an earlier version. */
static void one_number_is_enough(void **state)
{
    (void)state;
    struct err_detail e = {0};
    struct cluster c;
    uint64_t boot = 0;
    cluster_make(&c, "number");
    const char *path = path_in(c.dir, "node/boot.2");
    assert_int_equal(identity_boot_next(c.dir, 5000, &boot, &e), 0);
    assert_int_equal(identity_boot_next(c.dir, 6000, &boot, &e), 0);
    start_damage(&c, "boot.2"); /* of 5000 */
    assert_int_equal(identity_boot_next(c.dir, 100, &boot, &e), 0);
    assert_int_equal(boot, 6001);
    start_damage(&c, "boot"); /* of 6000 */
    assert_int_equal(identity_boot_next(c.dir, 100, &boot, &e), 0);
    assert_int_equal(boot, 6002);
    unlink(path);
    assert_int_equal(identity_boot_next(c.dir, 100, &boot, &e), 0);
    assert_int_equal(boot, 6003);
    start_damage(&c, "boot");
    start_damage(&c, "boot.2");
    assert_int_equal(identity_boot_next(c.dir, 9500, &boot, &e), ERR_CORRUPT);
    unlink(path);
    assert_int_equal(identity_boot_next(c.dir, 9500, &boot, &e), ERR_CORRUPT);
}

static void damaged_identity_is_not_loaded(void **state)
{
    (void)state;
    struct cluster c;
    struct err_detail e = {0};
    struct link_identity id;
    char text[1024];
    cluster_make(&c, "c5");
    FILE *f = fopen(path_in(c.dir, "node/identity"), "r+");
    assert_non_null(f);
    size_t n = fread(text, 1, sizeof(text), f);
    for (size_t at = 0; at < n; at += 7) {
        fseek(f, (long)at, SEEK_SET);
        fputc(text[at] ^ 1, f);
        fflush(f);
        int rv = identity_load(c.dir, &id, &e);
        assert_int_equal(rv, ERR_CORRUPT);
        assert_true(replication_is_member(c.dir)); /* never initialised over */
        fseek(f, (long)at, SEEK_SET);
        fputc(text[at], f);
        fflush(f);
    }
    fclose(f);
    assert_int_equal(identity_load(c.dir, &id, &e), 0);
    identity_close(&id);
    /* A key of another node. */
    struct cluster other;
    cluster_make(&other, "c6");
    shell_in(c.dir,
             "(sed -n '1,/END CERT/p' node/pair.pem; sed '1,/END CERT/d' %s/node/pair.pem) >new; mv new node/pair.pem",
             other.dir);
    assert_int_equal(identity_load(c.dir, &id, &e), ERR_INVALID);
    shell_in(c.dir, "rm node/pair.pem");
    assert_int_equal(identity_load(c.dir, &id, &e), ERR_CORRUPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(init_makes_a_member),
        cmocka_unit_test(tokens_as_people_type_them),
        cmocka_unit_test(rosters_as_text),
        cmocka_unit_test(secrets_open_with_their_key_and_name),
        cmocka_unit_test(stored_secret_stays_readable),
        cmocka_unit_test(keys_are_told_kept_and_used),
        cmocka_unit_test(starts_are_numbered),
        cmocka_unit_test(one_number_is_enough),
        cmocka_unit_test(damaged_identity_is_not_loaded),
    };
    return cmocka_run_group_tests(tests, setup, NULL);
}
