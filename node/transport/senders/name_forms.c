#include "node/transport/senders/name_forms.h"

#include "node/transport/senders/confusable.h"
#include "protocol/mime/idn.h"

#include <utf8proc.h>

enum { WORDS_MAX = 24, WORD_BYTES = 64, SHORTENED_WORDS_MAX = 7 };

/* Lists have a space before and after each word. */
static const char titles_and_roles[] =
    " mr mrs ms mdm madam miss dr prof sir dato datuk encik puan haji ceo cfo coo cto chairman chief executive officer "
    "president founder owner partner managing director general manager finance financial accounts accounting payable "
    "receivable billing payroll human resources sales marketing support customer service services care help desk "
    "helpdesk "
    "team office admin administrator info mail email webmaster postmaster noreply reply notifications news security "
    "personal private mobile phone iphone ipad gmail ";
static const char company_forms[] = " pte ltd llp llc inc sdn bhd ";
static const char patronymics[] = " bin binte binti bte bt ibn s/o d/o a/l a/p ";
/* The first word after a comma stands for the others. */
static const char nicknames[] =
    ", muhammad mohammad mohammed mohamed mohamad muhamad mohd muhd md , abdul abd , ahmad ahmed , nur noor nor , "
    "alexander alexandra alex , andrew andy , anthony tony , benjamin ben , charles charlie , christopher christine "
    "christina chris , daniel dan danny , david dave , deborah debbie , edward eddie ed , elizabeth liz beth , "
    "frederick fred freddie , gregory greg , james jim jimmy , jeffrey geoffrey jeff geoff , jennifer jenny jen , "
    "jessica jess , john johnny , jonathan jon , joseph joe , joshua josh , katherine catherine kate kathy cathy , "
    "kenneth ken kenny , lawrence larry , margaret maggie , matthew matt , michael mike , nicholas nick , patrick "
    "patricia pat , peter pete , philip phillip phil , raymond ray , rebecca becky , richard rick ricky dick , robert"
    " bob bobby rob , ronald ron ronnie , samuel samantha sam , stephen steven steve , susan sue , thomas tom tommy ,"
    " timothy tim , victoria vicky , william bill billy will ,";

struct word {
    struct slice text;
    bool after_break;   /* punctuation, a title or another script precedes it */
    bool is_aside;      /* in parentheses, or after a dash */
    bool is_ideograph;  /* each counts as a word */
    bool is_patronymic; /* the first word of the father's name */
};

struct words {
    struct word items[WORDS_MAX];
    unsigned n;
};

static const char *list_find(const char *list, struct slice word)
{
    char needle[WORD_BYTES + 3] = " ";
    if (word.p) /* an empty slice may have none */
        memcpy(needle + 1, word.p, word.n);
    memcpy(needle + 1 + word.n, " ", 2);
    return strstr(list, needle);
}

static bool list_has(const char *list, struct slice word)
{
    return list_find(list, word) != NULL;
}

/* ---- splitting into words ---- */

struct splitter {
    struct words *words;
    char (*texts)[WORD_BYTES];
    bool in_word, after_break, after_space, in_parentheses, after_dash;
};

static bool is_ideograph(int32_t c)
{
    return (c >= 0x2e80 && c < 0x2fe0) || (c >= 0x3040 && c < 0xa000) || (c >= 0xac00 && c < 0xd7b0) ||
           (c >= 0xf900 && c < 0xfb00) || (c >= 0x20000 && c < 0x40000);
}

static void letter_add(struct splitter *s, struct slice look, bool ideograph)
{
    struct words *w = s->words;
    const bool after_ideograph = w->n > 0 && w->items[w->n - 1].is_ideograph;
    if (!s->in_word || ideograph || after_ideograph) {
        if (w->n == WORDS_MAX)
            return;
        w->items[w->n] = (struct word){.text = slice_make(s->texts[w->n], 0),
                                       .after_break = s->after_break || ideograph != after_ideograph ||
                                                      (ideograph && s->after_space),
                                       .is_aside = s->in_parentheses || s->after_dash,
                                       .is_ideograph = ideograph};
        w->n++;
    }
    struct slice *text = &w->items[w->n - 1].text;
    look = slice_first(look, WORD_BYTES - text->n);
    memcpy(s->texts[w->n - 1] + text->n, look.p, look.n);
    text->n += look.n;
    s->in_word = true;
    s->after_break = s->after_space = false;
}

/* Dots and hyphens occur within names, but a hyphen after a space is a dash. */
static void separator_add(struct splitter *s, char c)
{
    const bool is_dash = c == '|' || (c == '-' && s->after_space);
    s->after_dash |= is_dash;
    s->in_parentheses = c == '(' || c == '[' || (s->in_parentheses && c != ')' && c != ']');
    s->after_break |= is_dash || !strchr(" \t.-_", c);
    s->after_space = c == ' ' || c == '\t';
    s->in_word = false;
}

static void character_add(struct splitter *s, int32_t c)
{
    char look[CONFUSABLE_CHARACTER_MAX];
    const size_t n = confusable_character(c, look);
    const utf8proc_category_t category = utf8proc_category(c);
    if (n == 0 || look[0] == '\'')
        return;
    const bool in_patronymic = c == '/' && s->in_word && s->words->items[s->words->n - 1].text.n == 1;
    const bool is_letter =
        (category >= UTF8PROC_CATEGORY_LU && category <= UTF8PROC_CATEGORY_NO) || (look[0] >= 'a' && look[0] <= 'z');
    if (is_letter || in_patronymic || is_ideograph(c))
        letter_add(s, slice_make(look, n), is_ideograph(c));
    else
        separator_add(s, look[0]);
}

/* Confusables depend on case, so other scripts compare equal only if `lowers` is set. */
static void words_split(struct slice name, bool lowers, char texts[WORDS_MAX][WORD_BYTES], struct words *out)
{
    struct splitter s = {.words = out, .texts = texts, .after_break = true};
    out->n = 0;
    while (name.n > 0) {
        int32_t c;
        utf8proc_ssize_t n = utf8proc_iterate(name.p, (utf8proc_ssize_t)name.n, &c);
        if (n > 0)
            character_add(&s, lowers ? utf8proc_tolower(c) : c);
        name = slice_from(name, n > 0 ? (size_t)n : 1);
    }
}

/* ---- what words mean ---- */

static const char consonants[] = "bcdfghjklmnpqrstvwxyz";

/* Could it be one character of a romanized Chinese name? */
static bool is_syllable(const struct word *w)
{
    const size_t initial = slice_span(w->text, consonants), vowels = slice_span(slice_from(w->text, initial), "aeiou");
    const struct slice final = slice_from(w->text, initial + vowels);
    if (vowels == 0)
        return list_has(" ng sng tng ", w->text);
    return (initial < 2 ||
            list_has(" ch sh zh ts hs kh ph th ng kw hw sw gw chy hy ky ly my ", slice_first(w->text, initial))) &&
           (final.n == 0 || list_has(" n ng m k ck t p h w y r ", final));
}

/* Such as "K", "KC", "Jr" or "PhD". */
static bool is_initials(const struct word *w)
{
    return (w->text.n == 1 && w->text.p[0] < 0x80) ||
           (w->text.n <= 3 && slice_span(w->text, "bcdfghjklmnpqrstvwxz") == w->text.n && !is_syllable(w));
}

/* "Bin" is also a syllable of Chinese names. */
static bool is_patronymic_marker(const struct words *w, unsigned i)
{
    return i > 0 && i + 1 < w->n && list_has(patronymics, w->items[i].text) &&
           !(is_syllable(&w->items[i - 1]) && is_syllable(&w->items[i]) && is_syllable(&w->items[i + 1]));
}

/* Removes all that is not part of the name itself. Returns whether there was a title or role. */
static bool words_clean(struct words *w)
{
    const struct words all = *w;
    bool has_title = false, after_break = false, after_marker = false;
    w->n = 0;
    for (unsigned i = 0; i < all.n; i++) {
        struct word word = all.items[i];
        const bool is_title = list_has(titles_and_roles, word.text), is_marker = is_patronymic_marker(&all, i);
        has_title |= is_title;
        after_break |= is_title || word.after_break;
        after_marker |= is_marker;
        if (is_title || is_marker || (is_initials(&word) && !(i == 0 && slice_eq(word.text, SLICE_LITERAL("md")))))
            continue;
        word.after_break = after_break;
        word.is_patronymic = after_marker;
        w->items[w->n++] = word;
        after_break = after_marker = false;
    }
    return has_title;
}

static struct slice usual_spelling(struct slice word)
{
    const char *found = list_find(nicknames, word);
    if (!found)
        return word;
    while (*found != ',')
        found--;
    return slice_make(found + 2, strcspn(found + 2, " "));
}

/* Returns whether there was one. */
static bool nicknames_replace(struct words *w)
{
    bool found = false;
    for (struct word *word = w->items; word < w->items + w->n; word++) {
        const struct slice usual = usual_spelling(word->text);
        found |= !slice_eq(usual, word->text);
        word->text = usual;
    }
    return found;
}

/* ---- a display name ---- */

static bool runs_each(const struct words *w, name_key_take *take, void *arg)
{
    for (unsigned first = 0; first < w->n; first++) {
        uint64_t key = 1;
        for (unsigned last = first; last < w->n; last++) {
            const bool ends = last + 1 == w->n || w->items[last + 1].after_break;
            key = confusable_hash(key, w->items[last].text);
            if (!take(arg, key, !w->items[first].after_break || !ends))
                return false;
        }
    }
    return true;
}

void name_runs_each(struct slice shown, name_key_take *take, void *arg)
{
    char texts[WORDS_MAX][WORD_BYTES];
    struct words w;
    words_split(shown, true, texts, &w);
    for (unsigned i = 1; i + 1 < w.n; i++)
        if (slice_eq(w.items[i].text, SLICE_LITERAL("via")))
            return;
    const bool ends_in_company = w.n > 0 && list_has(company_forms, w.items[w.n - 1].text);
    if (!runs_each(&w, take, arg))
        return;
    if (!idn_is_ascii(shown))
        words_split(shown, false, texts, &w);
    (void)words_clean(&w);
    (void)nicknames_replace(&w);
    for (unsigned i = 0; ends_in_company && i < w.n; i++) /* its name can begin at any word */
        w.items[i].after_break = true;
    (void)runs_each(&w, take, arg);
}

/* ---- a user's name ---- */

struct forms {
    name_key_take *take;
    void *arg;
};

/* Every rotation, because the surname can be first or last. */
static void form_add(const struct forms *f, const struct word *words, unsigned n, bool is_partial)
{
    for (unsigned first = 0; first < n && n > 1; first++) {
        uint64_t key = 1;
        for (unsigned i = 0; i < n; i++)
            key = confusable_hash(key, words[(first + i) % n].text);
        (void)f->take(f->arg, key, is_partial);
    }
}

static void pair_add(const struct forms *f, const struct word *a, const struct word *b)
{
    form_add(f, (const struct word[]){*a, *b}, 2, true);
}

/* Two syllables of a longer name are half a given name, or lack the surname. */
static void pair_add_unless_syllables(const struct forms *f, const struct word *a, const struct word *b)
{
    if (!is_syllable(a) || !is_syllable(b))
        pair_add(f, a, b);
}

static struct word initial_of(const struct word *w)
{
    return (struct word){.text = slice_first(w->text, 1)};
}

static void patronymic_forms_add(const struct forms *f, const struct words *w, unsigned given_n)
{
    const struct word *first = w->items, *last = &w->items[w->n - 1], initial = initial_of(&w->items[given_n]);
    /* So many names begin with it that people go by the next word. */
    const bool has_prefix = given_n > 1 && slice_eq(usual_spelling(first->text), SLICE_LITERAL("muhammad"));
    form_add(f, first, given_n, true);
    if (given_n > 1) {
        form_add(f, first + 1, w->n - 1, true);
        pair_add(f, first, first + 1);
        pair_add(f, first + given_n - 1, last);
    }
    pair_add(f, first + has_prefix, last);
    pair_add(f, first + has_prefix, &initial);
}

static void short_forms_add(const struct forms *f, const struct words *w)
{
    const struct word *first = w->items, *last = &w->items[w->n - 1];
    const bool ends_in_chinese = is_syllable(last - 2) && is_syllable(last - 1) && is_syllable(last);
    if (ends_in_chinese)
        form_add(f, (const struct word[]){last[-2], initial_of(last - 1), initial_of(last)}, 3, true);
    if (ends_in_chinese && w->n == 4) {
        pair_add(f, first, first + 1);
        form_add(f, (const struct word[]){first[0], first[2], first[3], first[1]}, 4, true);
    } else {
        pair_add_unless_syllables(f, first, first + 1);
        pair_add_unless_syllables(f, first, last);
        pair_add_unless_syllables(f, last - 1, last);
    }
    if (w->n > 3) {
        form_add(f, first, w->n - 1, true);
        form_add(f, first + 1, w->n - 1, true);
    }
}

/* nickname: as in "Tan Wei Ming (David)", or NULL. */
static void forms_add(const struct forms *f, const struct words *w, const struct word *nickname)
{
    unsigned given_n = 1;
    while (given_n < w->n && !w->items[given_n].is_patronymic)
        given_n++;
    form_add(f, w->items, w->n, w->n == 2 && is_syllable(&w->items[0]) && is_syllable(&w->items[1]));
    if (given_n < w->n)
        patronymic_forms_add(f, w, given_n);
    else if (w->n > 2 && w->n <= SHORTENED_WORDS_MAX)
        short_forms_add(f, w);
    if (nickname && w->n > 1) {
        pair_add(f, nickname, &w->items[0]);
        pair_add(f, nickname, &w->items[w->n - 1]);
    }
}

static struct words words_select(const struct words *all, bool ideographs, bool asides)
{
    struct words selected = {.n = 0};
    for (unsigned i = 0; i < all->n; i++)
        if (all->items[i].is_ideograph == ideographs && all->items[i].is_aside == asides)
            selected.items[selected.n++] = all->items[i];
    return selected;
}

static void split_name_add(const struct forms *f, struct words *all)
{
    const struct words with_initials = words_select(all, false, false);
    const bool has_title = words_clean(all);
    struct words name = words_select(all, true, false);
    if (name.n == 0)
        name = words_select(all, true, true);
    form_add(f, name.items, name.n, name.n < 3);
    do { /* both, because "BobLim" is one word, which has no replacement */
        const struct words asides = words_select(all, false, true);
        name = words_select(all, false, false);
        forms_add(f, &name, asides.n == 1 ? asides.items : NULL);
    } while (nicknames_replace(all));
    if (name.n == 1 && !has_title)
        form_add(f, with_initials.items, with_initials.n, true);
}

void name_forms_each(struct slice name, name_key_take *take, void *arg)
{
    char texts[WORDS_MAX][WORD_BYTES];
    struct words all;
    for (int lowers = 0; lowers <= !idn_is_ascii(name); lowers++) {
        words_split(name, lowers, texts, &all);
        split_name_add(&(const struct forms){take, arg}, &all);
    }
}
