/* JWS signatures with the examples of RFC 7515 appendix A and RFC 8037 appendix A, key sets, and the validation of claims. */
#include "base/base64.h"
#include "protocol/jwt/claims.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof(array)[0])

#define PAYLOAD "eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxlLmNvbS9pc19yb290Ijp0cnVlfQ"
#define HS256_TOKEN "eyJ0eXAiOiJKV1QiLA0KICJhbGciOiJIUzI1NiJ9." PAYLOAD ".dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk"
#define HS256_KEY                                                                                                      \
    "'kty':'oct','k':'AyM1SysPpbyDfgZld3umj1qzKObwVMkoqQ-EstJQLr_T-1qS0gZH75aKtMN3Yj0iPS4hcgUuTwjAzZr1Z9CAow'"
#define RS256_TOKEN                                                                                                    \
    "eyJhbGciOiJSUzI1NiJ9." PAYLOAD                                                                                    \
    ".cC4hiUPoj9Eetdgtv3hF80EGrhuB__dzERat0XF9g2VtQgr9PJbu3XOiZj5RZmh7AAuHIm4Bh-0Qc_lF5YKt_"                           \
    "O8W2Fp5jujGbds9uJdbF9CUAr7t1dnZcAcQjbKBYNX4BAynRFdiuB--f_"                                                        \
    "nZLgrnbyTyWzO75vRK5h6xBArLIARNPvkSjtQBMHlb1L07Qe7K0GarZRmB_eSN9383LcOLn6_dO--xi12jzDwusC-"                        \
    "eOkHWEsqtFZESc6BfI7noOPqvhJ1phCnvWh6IeYI2w9QOYEUipUTI8np6LbgGY9Fs98rqVt5AXLIhWkWywlVmtVrBp0igcN_IoypGlUPQGe77Rw"
#define RSA_MODULUS                                                                                                    \
    "'kty':'RSA','n':'ofgWCuLjybRlzo0tZWJjNiuSfb4p4fAkd_wWJcyQoTbji9k0l8W26mPddxHmfHQp-Vaw-"                           \
    "4qPCJrcS2mJPMEzP1Pt0Bm4d4QlL-yRT-SFd2lZS-pCgNMsD1W_YpRPEwOWvG6b32690r2jZ47soMZo9wGzjb_7OMg0LOL-"                  \
    "bSf63kpaSHSXndS5z5rexMdbBYUsLA9e-KXBdQOS-UTo7WTBEMa2R2CapHg665xsmtdVMTBQY4uDZlxvb3qCo5ZwKh9kG4LT6_"               \
    "I5IhlJH7aGhyxXFvUK-DWNmoudF8NAco9_h9iaGNj8q2ethFkMLs91kzk2PAcDTW9gb54h4FRWyuXpoQ'"
#define RS256_KEY RSA_MODULUS ",'e':'AQAB'"
#define ES256_TOKEN                                                                                                    \
    "eyJhbGciOiJFUzI1NiJ9." PAYLOAD                                                                                    \
    ".DtEhU3ljbEg8L38VWAfUAqOyKAM6-Xx-F4GawxaepmXFCgfTjDxw5djxLa8ISlSApmWQxfKTUJqPP3-Kg6NU1Q"
#define P256_X "'kty':'EC','crv':'P-256','x':'f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU'"
#define ES256_KEY P256_X ",'y':'x_FEzRu9m36HLN_tue659LNpXW6pCyStikYjKIWI5a0'"
#define ES512_TOKEN                                                                                                    \
    "eyJhbGciOiJFUzUxMiJ9.UGF5bG9hZA.AdwMgeerwtHoh-l192l60hp9wAHZFVJbLfD_UxMi70cwnZOYaRI1bKPWROc-mZZqwqT2SI-"          \
    "KGDKB34XO0aw_7XdtAG8GaSwFKdCAPZgoXD2YBJZCPEX3xKpRwcdOO8KpEHwJjyqOgzDO7iKvU8vcnwNrmxYbSW9ERBXukOXolLzeO_Jn"
#define ES512_KEY                                                                                                      \
    "'kty':'EC','crv':'P-521','x':'AekpBQ8ST8a8VcfVOTNl353vSrDCLLJXmPk06wTjxrrjcBpXp5EOnYG_"                           \
    "NjFZ6OvLFV1jSfS9tsz4qUxcWceqwQGk','y':'ADSmRA43Z1DSNx_RvcLI87cdL07l6jQyyBXMoxVg_l2Th-"                            \
    "x3S1WDhjDly79ajL4Kkd0AZMaZmh9ubmf63e3kyMj2'"
#define UNSECURED_TOKEN "eyJhbGciOiJub25lIn0." PAYLOAD "."
#define ED25519_TOKEN                                                                                                  \
    "eyJhbGciOiJFZERTQSJ9.RXhhbXBsZSBvZiBFZDI1NTE5IHNpZ25pbmc.hgyY0il_MGCjP0JzlnLWG1PPOt7-"                            \
    "09PGcvMg3AIbQR6dWbhijcNR4ki4iylGjg5BhVsPt9g7sVvpAr_MuM0KAg"
#define ED25519_KEY "'kty':'OKP','crv':'Ed25519','x':'11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo'"
#define KEYS(members) "{'keys':[{" members "}]}"
#define ALL_KEYS KEYS(HS256_KEY "},{" RS256_KEY "},{" ES256_KEY "},{" ES512_KEY "},{" ED25519_KEY)

/* The tables write JSON with single quotes. */
static struct slice json_text(const char *text, struct buf *out)
{
    for (; *text; text++)
        buf_append_byte(out, (uint8_t)(*text == '\'' ? '"' : *text));
    return buf_slice(out);
}

static struct jwks *keys_of(const char *text)
{
    struct buf json = {0};
    struct jwks *keys = jwks_parse(json_text(text, &json));
    buf_close(&json);
    return keys;
}

static int verify(struct slice token, const struct jwks *keys)
{
    struct jwt jwt;
    int rc = jwt_parse(token, &jwt);
    if (rc == 0)
        rc = jwt_verify(&jwt, keys);
    jwt_close(&jwt);
    return rc;
}

/* The ES256 example with another header. */
static struct slice token_with_header(const char *header, struct buf *out)
{
    struct buf json = {0};
    base64url_encode(json_text(header, &json), out);
    buf_append_str(out, strchr(ES256_TOKEN, '.'));
    buf_close(&json);
    return buf_slice(out);
}

static void examples_verify_and_no_change_does(void **state)
{
    static const char *const tokens[] = {RS256_TOKEN, ES256_TOKEN, ES512_TOKEN, ED25519_TOKEN};
    struct jwks *keys = keys_of(ALL_KEYS);
    (void)state;
    assert_int_equal(jwks_count(keys), 4);
    for (size_t i = 0; i < COUNT(tokens); i++) {
        char changed[1024];
        struct slice token = slice_str(tokens[i]);
        assert_int_equal(verify(token, keys), 0);
        for (size_t at = 0; at < token.n; at++) {
            memcpy(changed, token.p, token.n);
            changed[at] = changed[at] == 'A' ? 'B' : 'A';
            assert_int_not_equal(verify(slice_make(changed, token.n), keys), 0);
            assert_int_not_equal(verify(slice_first(token, at), keys), 0);
        }
    }
    assert_int_equal(verify(SLICE_LITERAL(HS256_TOKEN), keys), ERR_DENIED);
    assert_int_equal(verify(SLICE_LITERAL(UNSECURED_TOKEN), keys), ERR_DENIED);
    assert_int_equal(verify(SLICE_LITERAL(ES256_TOKEN), NULL), ERR_NOTFOUND);
    jwks_free(&keys);
}

static void unusable_keys_are_skipped(void **state)
{
    static const struct {
        const char *text;
        size_t count;
    } cases[] = {
        {KEYS(RS256_KEY ",'use':'sig','alg':'RS256','key_ops':['verify']"), 1},
        {KEYS(P256_X ",'y':'x_FEzRu9m36HLN_tue659LNpXW6pCyStikYjKIWI5a0='"), 1},
        {KEYS(RS256_KEY ",'use':'enc'"), 0},
        {KEYS(RS256_KEY ",'alg':'RSA-OAEP'"), 0},
        {KEYS(RS256_KEY ",'alg':'HS256'"), 0},
        {KEYS(RS256_KEY ",'key_ops':['encrypt']"), 0},
        {KEYS(RSA_MODULUS ",'e':'AQ'"), 0},
        {KEYS(RSA_MODULUS), 0},
        {KEYS("'kty':'RSA','n':'x_FEzRu9m36HLN_tue659LNpXW6pCyStikYjKIWI5a0','e':'AQAB'"), 0},
        {KEYS(P256_X ",'y':'y_FEzRu9m36HLN_tue659LNpXW6pCyStikYjKIWI5a0'"), 0},
        {KEYS(HS256_KEY), 0},
        {"{'keys':[1,null,[],{" ES256_KEY "}]}", 1},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct jwks *keys = keys_of(cases[i].text);
        assert_non_null(keys);
        assert_int_equal(jwks_count(keys), cases[i].count);
        jwks_free(&keys);
    }
    assert_null(keys_of(""));
    assert_null(keys_of("{}"));
    assert_null(keys_of("<html>"));
}

static void only_an_unknown_key_asks_for_a_refresh(void **state)
{
    static const struct {
        const char *header;
        int status;
    } cases[] = {{"{'alg':'ES256','kid':'a'}", ERR_DENIED},     {"{'alg':'RS256','kid':'a'}", ERR_DENIED},
                 {"{'alg':'ES256','kid':'b'}", ERR_NOTFOUND},   {"{'alg':'HS256','kid':'b'}", ERR_DENIED},
                 {"{'alg':'ES256','alg':'none'}", ERR_INVALID}, {"['alg']", ERR_INVALID}};
    struct jwks *keys = keys_of(KEYS(ES256_KEY ",'kid':'a'"));
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct buf token = {0};
        assert_int_equal(verify(token_with_header(cases[i].header, &token), keys), cases[i].status);
        buf_close(&token);
    }
    assert_int_equal(verify(SLICE_LITERAL(ES256_TOKEN ".a.b"), keys), ERR_INVALID);
    jwks_free(&keys);
    keys = keys_of(KEYS(RS256_KEY ",'alg':'PS256'"));
    assert_int_not_equal(verify(SLICE_LITERAL(RS256_TOKEN), keys), 0);
    jwks_free(&keys);
}

static void headers_are_checked(void **state)
{
    static const struct {
        const char *header;
        bool valid;
    } cases[] = {{"{'alg':'ES256'}", true},
                 {"{'alg':'ES256','typ':'JWT'}", true},
                 {"{'alg':'ES256','typ':'application/at+jwt'}", true},
                 {"{'alg':'ES256','typ':'logout+jwt'}", false},
                 {"{'alg':'ES256','crit':['b64']}", false},
                 {"{'alg':'es256'}", false},
                 {"{'alg':'HS256'}", false},
                 {"{'alg':'none'}", false},
                 {"{}", false}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct buf token = {0};
        struct jwt jwt;
        assert_int_equal(jwt_parse(token_with_header(cases[i].header, &token), &jwt), 0);
        assert_int_equal(jwt_header_check(&jwt) == NULL, cases[i].valid);
        jwt_close(&jwt);
        buf_close(&token);
    }
}

static json_t *object_of(const char *text)
{
    struct buf json = {0};
    json_t *object = jwt_object_parse(json_text(text, &json));
    assert_non_null(object);
    buf_close(&json);
    return object;
}

static void claims_are_validated(void **state)
{
    /* Changes to valid claims at the time 1000; null removes a claim. */
    static const struct {
        enum claims_source source;
        const char *changes, *refused_for;
    } cases[] = {
        {CLAIMS_JWT, "{}", NULL},
        {CLAIMS_JWT, "{'iss':'https://sso.example/'}", "iss"},
        {CLAIMS_JWT, "{'iss':null}", "iss"},
        {CLAIMS_JWT, "{'aud':['account','imap']}", NULL},
        {CLAIMS_JWT, "{'aud':['account',['mail']]}", "aud"},
        {CLAIMS_JWT, "{'aud':'mailbox'}", "aud"},
        {CLAIMS_JWT, "{'aud':null,'client_id':'mail','azp':'mail'}", "aud"},
        {CLAIMS_JWT, "{'exp':1001}", NULL},
        {CLAIMS_JWT, "{'exp':1000}", "exp"},
        {CLAIMS_JWT, "{'exp':1e300}", NULL},
        {CLAIMS_JWT, "{'exp':'2000'}", "exp"},
        {CLAIMS_JWT, "{'exp':null}", "exp"},
        {CLAIMS_JWT, "{'nbf':1060}", NULL},
        {CLAIMS_JWT, "{'nbf':1061}", "nbf"},
        {CLAIMS_JWT, "{'nbf':'soon'}", "nbf"},
        {CLAIMS_JWT, "{'scope':'openid email'}", "scope"},
        {CLAIMS_JWT, "{'scope':null}", "scope"},
        {CLAIMS_JWT, "{'scope':null,'scp':'profile mail'}", NULL},
        {CLAIMS_JWT, "{'scope':null,'scp':['mail']}", NULL},
        {CLAIMS_JWT, "{'email_verified':true,'typ':'Bearer'}", NULL},
        {CLAIMS_JWT, "{'email_verified':false}", "email_verified"},
        {CLAIMS_JWT, "{'email_verified':'false'}", "email_verified"},
        {CLAIMS_JWT, "{'typ':'ID'}", "typ"},
        {CLAIMS_JWT, "{'events':{}}", "events"},
        {CLAIMS_JWT, "{'cnf':{'jkt':'x'}}", "cnf"},
        {CLAIMS_JWT, "{'email':['ann@example.org']}", "email"},
        {CLAIMS_JWT, "{'email':''}", "email"},
        {CLAIMS_INTROSPECTION, "{'active':true,'iss':null,'exp':null,'aud':null,'client_id':'mail'}", NULL},
        {CLAIMS_INTROSPECTION, "{'active':true,'aud':'wiki','client_id':'mail'}", "aud"},
        {CLAIMS_INTROSPECTION, "{'active':true,'aud':null}", "client_id"},
        {CLAIMS_INTROSPECTION, "{'active':true,'iss':'https://other.example'}", "iss"},
        {CLAIMS_INTROSPECTION, "{'active':true,'exp':999}", "exp"},
        {CLAIMS_INTROSPECTION, "{'active':true,'token_type':'refresh_token'}", "token_type"},
        {CLAIMS_INTROSPECTION, "{'active':'true'}", "active"},
        {CLAIMS_INTROSPECTION, "{}", "active"},
        {CLAIMS_TOKENINFO, "{'iss':null,'exp':'2000','email_verified':'true'}", NULL},
        {CLAIMS_TOKENINFO, "{'iss':null,'exp':'999'}", "exp"},
        {CLAIMS_TOKENINFO, "{'iss':null,'aud':null}", "aud"},
    };
    json_t *audiences = json_pack("[s, s]", "mail", "imap");
    const struct claims_policy policy = {"https://sso.example", audiences, "mail", "email"};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        json_t *claims = object_of(
            "{'iss':'https://sso.example','aud':'mail','exp':2000,'scope':'openid mail','email':'ann@example.org'}");
        json_t *changes = object_of(cases[i].changes);
        for (void *at = json_object_iter(changes); at; at = json_object_iter_next(changes, at))
            if (json_is_null(json_object_iter_value(at)))
                json_object_del(claims, json_object_iter_key(at));
            else
                json_object_set(claims, json_object_iter_key(at), json_object_iter_value(at));
        struct claims_result result;
        const char *refusal = claims_check(claims, cases[i].source, &policy, 1000, &result);
        if ((refusal != NULL) != (cases[i].refused_for != NULL))
            fail_msg("%s: %s", cases[i].changes, refusal ? refusal : "accepted");
        assert_string_equal(refusal ? result.claim : result.user, refusal ? cases[i].refused_for : "ann@example.org");
        assert_true(refusal || (result.lifetime_s > 0 && result.lifetime_s <= INT32_MAX));
        json_decref(claims);
        json_decref(changes);
    }
    json_decref(audiences);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(examples_verify_and_no_change_does),
        cmocka_unit_test(unusable_keys_are_skipped),
        cmocka_unit_test(only_an_unknown_key_asks_for_a_refresh),
        cmocka_unit_test(headers_are_checked),
        cmocka_unit_test(claims_are_validated),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
