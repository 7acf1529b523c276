/* Imported password hashes: every scheme verifies, and a hash that cannot work is refused with the cause. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "node/identity/auth/foreign.h"

#include <stdio.h>

enum { COST = 1 };
#define USER SLICE_LITERAL("ann@example.org")

/* Hashes of "a secret". */
static const char *const good[] = {
    /* From doveadm pw -u ann@example.org; the second DIGEST-MD5 with -u ann. */
    "{ARGON2ID}$argon2id$v=19$m=65536,t=3,p=1$B9OOjj6e3PirKJDVHSaKQg$c3yf7JMI1/l+UTmtaJkSwERoqEYHOMa9XyP4"
    "OtBH8rc",
    "{BLF-CRYPT}$2y$05$SydfGuL.GqAFfocmlBg3beH35C.kMyCe5tCBESpAAqdZqnZjQUW3m",
    "{CRYPT}$2y$05$lCYrdqmaztBXtejj2FHJXOKTzo39yJyuOAUo1fbYHCOA/RmoitgIu",
    "{SHA512-CRYPT}$6$6pIDweurxsgnsQrw$1wM5A/Ks1OlNSujJ50I/pnryPBgy09VR2dS/teaffl.1FWCb9Kx/gVNQNpiw5eiA0S"
    "QmPe0NHAK96di6Hvgvx/",
    "{SHA256-CRYPT}$5$/d9mj5uWWRh5BzaX$boII.MqIGEso.kUuBStcbKqTVm9veRIoViPAgKE2J04",
    "{MD5-CRYPT}$1$iXvRPAUo$MxePp8pJjB3xGeOmNdmoA0",
    "{MD5}$1$5mLY/Nei$SvMWjRqE9y6CnOdOlIDIc/",
    "{SHA}ZrnlrvmM7ZCOV3FAvM7la89NKbk=",
    "{SHA1}ZrnlrvmM7ZCOV3FAvM7la89NKbk=",
    "{SHA256}mEylFiIAc0xZIUjxggtxBX8JhXPROGZrSGY+TjDNjTo=",
    "{SHA512}Im/Zt8ncJuTXfP5x96mYof1k489BpDMz56rXbQwzGEn1jOPIytokiuvzdR99Fb7/f1ZhPfcH6dcD8k6cH8OmKg==",
    "{SSHA}zcRReRox0YEVYhnnpyY/2xEOgDvJYwE5",
    "{SSHA256}H3d663gLxe1aQMvWFhSK+/sTdMUkBnzSvsCyHvRsYn2OMtWn",
    "{SSHA512}i8Rr+H1u8rq7Bn0FkwTo3mGme7nqIeaQZoc4Obh7DnHqyVa2GvKQtvcwLH4eAuCLAivHZn9zQuAUIRtJUllwXi0JTcc"
    "=",
    "{SHA256.HEX}984ca5162200734c592148f1820b71057f098573d138666b48663e4e30cd8d3a",
    "{SSHA.HEX}207eb1ab33fe30daa09446cc6754f132d6559d3792c179ee",
    "{SSHA512.HEX}92ec4bdd315f11242f026ce551796970163e70216f0d49da9622de4f0125f0222314e7520542674fb6f11c5"
    "9f9dbb45f9c643252cc119a332b76ac9cc203ed7782bec16b",
    "{SHA512-CRYPT.B64}JDYkdlAyS1NHdEx2dXRoN3YvaSR0R1lKVEQ2UUV6VjRYRkNmd21meURVS2VyMGJ4cDFDQi80d2xHeVE5eS"
    "9ncUJHT3RtVVB1LktLR0F0a3ZwSVc5cmZHMkk4UnZxcXBTeFgva2Q2MFJrLw==",
    "{MD5.HEX}2431244f2f76376267637624614934717261396849476c4d6e7a79616a723448642e",
    "{SHA256-CRYPT}$5$rounds=1000$KPt8wwA0iDw45HdQ$Fp37VWllrZS5dwVewG8gefRUxmxeIUow2O20EN3x.mA",
    "{ARGON2I}$argon2i$v=19$m=32768,t=4,p=1$ZE+XNzIqJscgblbdcbEYeg$4dsClaoAWUSdydMc5ysDYRD/jTbzl86lS+Tfqp"
    "NyUuM",
    "{DES-CRYPT}A6Nuq1/zy0V9A",
    "{PLAIN-MD5}8b32185212f8625d1752b360f224fba2",
    "{PLAIN-MD5.B64}izIYUhL4Yl0XUrNg8iT7og==",
    "{LDAP-MD5}izIYUhL4Yl0XUrNg8iT7og==",
    "{LDAP-MD5.HEX}8b32185212f8625d1752b360f224fba2",
    "{SMD5}x7CQg/TlIE8kwZatzwODmJBQbWs=",
    "{SMD5.HEX}494ff196709057381734b96528857e7d58ffcab2",
    "{CRAM-MD5}b82a5fcd60ac267af4e4d8f1311cf19750134f2446d80fe87324b6b590f4c73d",
    "{CRAM-MD5.BASE64}uCpfzWCsJnr05NjxMRzxl1ATTyRG2A/ocyS2tZD0xz0=",
    "{HMAC-MD5}b82a5fcd60ac267af4e4d8f1311cf19750134f2446d80fe87324b6b590f4c73d",
    "{DIGEST-MD5}15e5729e6cc9255b5fd65509a4dd4a1c",
    "{PLAIN-MD4}a3e733c90baa5ad08ad64267e1c523f8",
    "{PBKDF2}$1$.v4CoI8cCFzy3ztl$5000$efa2906495933d2cb90594a4d8022b412322faca",
    "{PBKDF2.HEX}243124674632353337784d46772f75356f636b24353030302435323138333366336361633439323135616437"
    "613135353338666665386532343132356136633732",
    "{SCRAM-SHA-1}4096,6fv6HHfFsuffDoRLQILHoA==,8RPn/6TACuGwGsNKUIqH7Npi+DM=,RW4ZSEFk0ffpJa0P43l00VaJ+OM=",
    "{SCRAM-SHA-256}4096,JOWUhgykWx5XWCJOjCQBmA==,CYFdkYzLgZAs4D6Yv0cVuGfU7F3rPhbVCrgxiJ5xsCI=,+JPbY8q8w/"
    "Y7LoSjcgz69vl/XJtLFzOb7FSJ/hLRcQg=",
    "{DIGEST-MD5}341df62a14a45f440b428f8bf82c291d",
    /* From libxcrypt, openssl dgst -md4 and Python's hashlib.scrypt. */
    "$y$j9T$F5Jx5fExrKuPp53xLKQ..1$mW/kfwljDRptymiZ4mtZ3H/soHdlaEncLpL2iOMmV4C",
    "$y$j75$F5Jx5fExrKuPp53xLKQ..1$RYzn2z8xdKrWsBWMHksTcBSj90WRdxbvvT36KeyDU17",
    "{NTLM}01610CA63FC6868F0391C63F9ABB3E02",
    "$scrypt$ln=15,r=8,p=1$000102030405060708090a0b0c0d0e0f$399fe19687578b08d199f1ab9bac14fdb57d9d28223c5"
    "a9d9833435f85088b33",
};

static struct foreign_password take(const char *given)
{
    struct foreign_password taken;
    struct err_detail e = {{0}};
    if (foreign_take(given, &taken, &e))
        fail_msg("%s: %s", given, e.text);
    return taken;
}

static void refused(const char *given, const char *cause)
{
    struct err_detail e = {{0}};
    if (foreign_check(given, &e) != ERR_INVALID || !strstr(e.text, cause))
        fail_msg("%s: expected \"%s\", got \"%s\"", given, cause, e.text);
}

static bool verifies(const char *password, const char *stored)
{
    return password_verify(slice_str(password), slice_str(stored), USER, COST);
}

static void test_login(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
        struct foreign_password stored = take(good[i]), again = take(stored.text);
        assert_false(stored.plain);
        if (!verifies("a secret", stored.text) || verifies("a secreT", stored.text))
            fail_msg("%s", good[i]);
        assert_false(foreign_verify(SLICE_LITERAL("a secret\0"), slice_str(stored.text), USER));
        assert_string_equal(again.text, stored.text); /* an export can be applied */
        /* The first login replaces all but Argon2id. */
        assert_int_equal(password_is_weak(slice_str(stored.text), COST), strncmp(stored.text, "$argon2id$", 10) != 0);
    }
}

/* Argon2 is left out: some of its prefixes are hashes of a usual length. */
static void test_every_truncation(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++)
        for (size_t n = 0; n < strlen(good[i]) && !strstr(good[i], "$argon2"); n++) {
            char cut[300];
            snprintf(cut, sizeof cut, "%.*s", (int)n, good[i]);
            refused(cut, "the password hash is ");
        }
}

static void test_spellings(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {" {ssha}dVCSjDDOQZSi9HXG3NeF+zrIBrqkUKbf \r\n", "{SSHA}dVCSjDDOQZSi9HXG3NeF+zrIBrqkUKbf"},
        {"{Md5-Crypt}$1$bOmiX8a8$x4aZfEGwJ4KTUy/C/hyjB0 ", "{CRYPT}$1$bOmiX8a8$x4aZfEGwJ4KTUy/C/hyjB0"},
        {"$1$bOmiX8a8$x4aZfEGwJ4KTUy/C/hyjB0", "{CRYPT}$1$bOmiX8a8$x4aZfEGwJ4KTUy/C/hyjB0"},
        {"{CRYPT}z7.vMUlbRkGYI", "{CRYPT}z7.vMUlbRkGYI"},
        {"{MD5}izIYUhL4Yl0XUrNg8iT7og==", "{LDAP-MD5}izIYUhL4Yl0XUrNg8iT7og=="},
        {"{md5}8B32185212F8625D1752B360F224FBA2", "{LDAP-MD5}izIYUhL4Yl0XUrNg8iT7og=="},
        {"{SHA1}66b9e5aef98ced908e577140bccee56bcf4d29b9", "{SHA1}ZrnlrvmM7ZCOV3FAvM7la89NKbk="},
        {"{sha.hex}66b9e5aef98ced908e577140bccee56bcf4d29b9", "{SHA}ZrnlrvmM7ZCOV3FAvM7la89NKbk="},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct foreign_password stored = take(rows[i][0]);
        assert_string_equal(stored.text, rows[i][1]);
    }
}

static void test_other_passwords(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"a long pass phrase, a long pass phrase, a long pass phrase, a long pass phrase, ",
         "{CRAM-MD5}aec2f78792026adba24c16908da3311ca367fd42686e52d918c0f7712713197b"},
        {"Grüße 🔑",
         "{SCRAM-SHA-1}4096,4961VOhRi9FSp2xZ+nZI2w==,S3OGQa9+APiCkDAhwmv1pRqZgao=,B95cUFTfeQ4Suziq0+f3zl8+BDw="},
        {"Grüße 🔑", "{NTLM}a032b976cbf2ac0bcd31b472cfb13a38"},
        {"Grüße", "{NTLM}ada998ce9dab72e363b5b48290f1656c"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct foreign_password stored = take(rows[i][1]);
        assert_true(verifies(rows[i][0], stored.text));
    }
    struct foreign_password ann = take("{DIGEST-MD5}15e5729e6cc9255b5fd65509a4dd4a1c");
    assert_false(foreign_verify(SLICE_LITERAL("a secret"), slice_str(ann.text), SLICE_LITERAL("bob@example.org")));
}

/* Earlier releases stored these, and users log in with them. */
static void test_stored_by_releases(void **state)
{
    (void)state;
    assert_true(verifies("a secret", "{SSHA}XCWKu9q2OG9wOLYmGfQoQQAYQgd4eQ=="));
    assert_true(verifies("a secret", "$argon2id$v=19$m=65536,t=3,p=1$BhWwls7wPgXv7VfDYIMdTA$"
                                     "ogl/KOb4q9jondv50X5qQH9d88TPo+NG4CNLHHgvtuY= "));
}

/* A 2-byte salt, and 24 bytes of Argon2 output from libargon2. */
static void test_short_but_complete(void **state)
{
    (void)state;
    struct foreign_password ssha = take("{SSHA}XCWKu9q2OG9wOLYmGfQoQQAYQgd4eQ==");
    struct foreign_password argon2 =
        take("$argon2id$v=19$m=19456,t=2,p=1$MDEyMzQ1Njc4OWFiY2RlZg$WlSYJEg9sN2y3bpRorCDcz1cbTVNQE1u");
    assert_true(verifies("a secret", ssha.text));
    assert_true(verifies("Quince-medlar-4711", argon2.text));
}

#define ARGON2_SALT "$BhWwls7wPgXv7VfDYIMdTA"
#define ARGON2_END ARGON2_SALT "$ogl/KOb4q9jondv50X5qQH9d88TPo+NG4CNLHHgvtuY"
#define HEX_32 "000102030405060708090a0b0c0d0e0f"

/* Releases stored it like this, so an export may contain it. */
static void test_padded_argon2(void **state)
{
    (void)state;
    struct foreign_password stored = take("$argon2id$v=19$m=65536,t=3,p=1" ARGON2_END "=");
    assert_true(verifies("a secret", stored.text));
    assert_false(verifies("a secreT", stored.text));
}

static void test_refused(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"", "names no scheme"},
        {"z7.vMUlbRkGYI", "names no scheme"},
        {"8b32185212f8625d1752b360f224fba2", "names no scheme"},
        {"!$1$bOmiX8a8$x4aZfEGwJ4KTUy/C/hyjB0", "locked account"},
        {"{OTP}sha1 1024 39bb6ad50c54d746 f3b0816993ab7c6c", "the scheme {OTP} cannot be imported"},
        {"{SHA.B32}AAAA", "its encoding must be"},
        {"{SSHA512", "expected {SCHEME}"},
        {"{}x", "expected {SCHEME}"},
        {"{CRAM-MD5}0123", "has 32 bytes, but this one has 2"},
        {"{SSHA}dVCSjDDOQZSi9HXG3NeF+zrIBro=", "has at least 21 bytes, but this one has 20"},
        {"{SSHA512}%%%", "not valid base64"},
        {"{SHA512-CRYPT}$6$abcdefgh$n3fbGamhE4NuRKUQmRh7M6cHaNpGhZfm5LhLuQhuIPHnbKk.pDbLUYA63S3OEoj9h7",
         "ends with 86 characters, but this one has 66"},
        {"{SHA512-CRYPT}.cO", "did a shell expand it?"},
        {"{MD5-CRYPT}$1$bOmiX8a8$x4aZfEGwJ4KTUy/C/hyjB0:1000:1000", "consists of letters"},
        {"{MD5-CRYPT}$1$bOmiX8a8toolong$x4aZfEGwJ4KTUy/C/hyjB0", "at most 8 characters"},
        {"{MD5-CRYPT}$1$bO:miX8$x4aZfEGwJ4KTUy/C/hyjB0", "crypt(3) rejects"},
        {"{CRYPT.HEX}243100", "NUL byte"},
        {"$apr1$bOmiX8a8$x4aZfEGwJ4KTUy/C/hyjB0", "must begin with"},
        {"{SHA512-CRYPT}$6$rounds=999$salt$hash", "at least 1000 rounds"},
        {"{SHA512-CRYPT}$6$rounds=999999999$salt$hash", "too expensive"},
        {"{BLF-CRYPT}$2y$31$4jnwN2bE1XqKjNqlrxPKqOHgR5S9IMOsgi33Aifg1AOnVmaNNdNi6", "too expensive"},
        {"{CRYPT}$y$jFT$salt$hash", "too expensive"},
        {"{PBKDF2}$1$salt$1000001$" HEX_32 "10111213", "too expensive"},
        {"{PBKDF2}$1$salt$0$" HEX_32 "10111213", "malformed"},
        {"{SCRAM-SHA-1}1000001,AAAA,BHl2UTMHtJB5/e8ssiav+dXu84Y=,96YdtQTDUMLrzA9eveWV0wiQb20=", "too expensive"},
        {"$scrypt$ln=20,r=16,p=16$" HEX_32 "$" HEX_32 HEX_32, "too expensive"},
        {"{ARGON2ID}$argon2id$v=19$m=1048576,t=99,p=1" ARGON2_END, "too expensive"},
        {"{ARGON2I}$argon2i$v=19$m=65536,t=0,p=1" ARGON2_END, "malformed"},
        {"{ARGON2I}$argon2i$v=16$m=65536,t=3,p=1" ARGON2_END, "v=19"},
        {"{ARGON2ID}$argon2id$v=19$m=65536,t=3,p=1" ARGON2_SALT, "truncated"},
        {"{ARGON2ID}$argon2id$v=19$m=65536,t=3,p=1" ARGON2_SALT "$ogl/KOb4q9jondv50X5qQH9d88TPo+NG4CNL",
         "this one has 27"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        refused(rows[i][0], rows[i][1]);
        assert_false(foreign_verify(SLICE_LITERAL("a secret"), slice_str(rows[i][0]), USER));
    }
}

static void test_plain(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"{plain}a secret ", "a secret "},           {"{CLEARTEXT}{x}", "{x}"},
        {"{CLEAR}$argon2id$", "$argon2id$"},         {"{PLAIN.B64}YSBzZWNyZXQ=", "a secret"},
        {"{PLAIN.HEX}6120736563726574", "a secret"}, {"{PLAIN-TRUNC}20-a secret", "a secret"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct foreign_password taken = take(rows[i][0]);
        assert_true(taken.plain);
        assert_string_equal(taken.text, rows[i][1]);
    }
    refused("{PLAIN}", "1 to 1024 bytes");
    refused("{PLAIN.HEX}610062", "NUL");
    refused("{PLAIN-TRUNC}8-a secret", "only the start of the password");
    assert_false(verifies("a secret", "{PLAIN}a secret"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_login),

                                       cmocka_unit_test(test_every_truncation),
                                       cmocka_unit_test(test_spellings),
                                       cmocka_unit_test(test_other_passwords),
                                       cmocka_unit_test(test_stored_by_releases),
                                       cmocka_unit_test(test_short_but_complete),
                                       cmocka_unit_test(test_padded_argon2),
                                       cmocka_unit_test(test_refused),
                                       cmocka_unit_test(test_plain)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
