#include "node/identity/auth/policy.h"

#include <ctype.h>

enum { CORE_MAX = 128, DISTINCT_MIN = 5 };

/* What the passwords most used are made of (public lists of leaked ones), as core() leaves them; with figures and signs around
 * them, or in place of letters, they are tried as soon. Sorted by nothing: it is a short list. */
static const char *const common[] = {
    "password",     "passwort",     "passw",        "qwerty",        "qwertyuiop",  "qwertyuiopasdfghjkl",
    "qwertyqwerty", "asdfghjkl",    "zxcvbnm",      "iloveyou",      "iloveu",      "letmein",
    "letmeinnow",   "welcome",      "welcomeback",  "administrator", "admin",       "adminadmin",
    "changeme",     "changemenow",  "default",      "secret",        "topsecret",   "mysecret",
    "superman",     "batman",       "princess",     "sunshine",      "football",    "baseball",
    "liverpool",    "manchester",   "chelsea",      "arsenal",       "monkey",      "dragon",
    "master",       "shadow",       "michael",      "jordan",        "computer",    "internet",
    "trustno",      "whatever",     "starwars",     "pokemon",       "naruto",      "samsung",
    "google",       "facebook",     "singapore",    "singaporean",   "malaysia",    "merlion",
    "company",      "office",       "mypassword",   "newpassword",   "thepassword", "passwordpassword",
    "summer",       "winter",       "spring",       "autumn",        "january",     "february",
    "september",    "october",      "november",     "december",      "monday",      "friday",
    "abcdefgh",     "abcdefghijkl", "abcabcabc",    "abcdabcd",      "temporary",   "temppassword",
    "guestguest",   "testtest",     "testtesttest", "testpassword",
};

static char letter_of(uint8_t c)
{
    static const char signs[] = "@4301!$57", letters[] = "aaeoiisst";
    const char *at = c ? strchr(signs, c) : NULL;
    return at ? letters[at - signs] : (char)tolower(c);
}

/* The word in a password: without figures and signs around it, those within read as letters. */
static struct slice core(struct slice password, char out[CORE_MAX])
{
    while (password.n && !isalpha(password.p[0]) && password.p[0] < 0x80)
        password = slice_from(password, 1);
    while (password.n && !isalpha(password.p[password.n - 1]) && password.p[password.n - 1] < 0x80)
        password.n--;
    password = slice_first(password, CORE_MAX);
    for (size_t i = 0; i < password.n; i++)
        out[i] = letter_of(password.p[i]);
    return slice_make(out, password.n);
}

static bool is_common(struct slice word)
{
    for (size_t i = 0; i < sizeof common / sizeof common[0]; i++)
        if (slice_eq(word, slice_str(common[i])))
            return true;
    return false;
}

static unsigned distinct(struct slice s)
{
    bool seen[256] = {false};
    unsigned n = 0;
    for (size_t i = 0; i < s.n; i++) {
        n += !seen[s.p[i]];
        seen[s.p[i]] = true;
    }
    return n;
}

static bool is_run(struct slice s)
{
    size_t next = 0;
    for (size_t i = 1; i < s.n; i++)
        next += s.p[i] == s.p[i - 1] + 1 || s.p[i] == s.p[i - 1] - 1 || (s.p[i - 1] == '9' && s.p[i] == '0');
    return next + 1 >= s.n;
}

static size_t characters(struct slice s)
{
    size_t n = 0;
    for (size_t i = 0; i < s.n; i++)
        n += (s.p[i] & 0xc0) != 0x80;
    return n;
}

int policy_check(struct slice password, struct slice address, unsigned length, struct err_detail *e)
{
    char text[CORE_MAX], name[CORE_MAX];
    struct slice word = core(password, text);
    struct slice local = core(slice_first(address, slice_find(address, '@')), name);
    struct slice domain = slice_from(address, slice_find(address, '@') + 1);
    domain = slice_first(domain, slice_find(domain, '.'));
    if (characters(password) < length)
        return err_set(e, ERR_DENIED, "the password has fewer than %u characters: use a passphrase of several words",
                       length);
    if (distinct(password) < DISTINCT_MIN || is_run(password) || is_common(word))
        return err_set(e, ERR_DENIED, "the password is too common or too easy to guess: choose another one");
    if (word.n && (slice_ieq(word, local) || slice_ieq(word, domain) || slice_ieq(password, address)))
        return err_set(e, ERR_DENIED, "the password is based on the user's address or name: choose another one");
    return 0;
}
