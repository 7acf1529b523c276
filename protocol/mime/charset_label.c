/* The table of charset labels. Labels come from messages, so only the names of mail charsets reach iconv: it also has
 * suffixes and pseudo charsets. */
#include "protocol/mime/charset_label.h"

#include <stdio.h>

/* Labels are in lower case, without punctuation, each between two blanks. Besides the WHATWG labels there are names of
 * Windows code pages and of Java. The labels that WHATWG refuses to decode are left out, except ISO-2022-KR. */
static const struct {
    enum charset_kind kind;
    const char *name, *labels;
} charsets[] = {
    {CHARSET_UTF8, "", " utf8 unicode11utf8 unicode20utf8 xunicode20utf8 cp65001 "},
    {CHARSET_ASCII, "", " usascii ascii ansix341968 iso646us 646 unknown8bit xunknown xuserdefined "},
    {CHARSET_ICONV, "CP1252",
     " iso88591 windows1252 cp1252 xcp1252 cp819 ibm819 csisolatin1 isoir100 iso885911987 l1 latin1 88591 "},
    {CHARSET_ICONV, "ISO-8859-2", " iso88592 iso885921987 csisolatin2 isoir101 l2 latin2 "},
    {CHARSET_ICONV, "ISO-8859-3", " iso88593 iso885931988 csisolatin3 isoir109 l3 latin3 "},
    {CHARSET_ICONV, "ISO-8859-4", " iso88594 iso885941988 csisolatin4 isoir110 l4 latin4 "},
    {CHARSET_ICONV, "ISO-8859-5", " iso88595 iso885951988 csisolatincyrillic isoir144 cyrillic "},
    {CHARSET_ICONV, "ISO-8859-6",
     " iso88596 iso885961987 iso88596e iso88596i csiso88596e csiso88596i csisolatinarabic isoir127 arabic asmo708"
     " ecma114 "},
    {CHARSET_ICONV, "ISO-8859-7",
     " iso88597 iso885971987 csisolatingreek isoir126 greek greek8 ecma118 elot928 suneugreek "},
    {CHARSET_ICONV, "ISO-8859-8",
     " iso88598 iso885981988 iso88598e iso88598i csiso88598e csiso88598i csisolatinhebrew isoir138 hebrew visual"
     " logical "},
    {CHARSET_ICONV, "ISO-8859-10", " iso885910 csisolatin6 isoir157 l6 latin6 "},
    {CHARSET_ICONV, "ISO-8859-13", " iso885913 "},
    {CHARSET_ICONV, "ISO-8859-14", " iso885914 "},
    {CHARSET_ICONV, "ISO-8859-15", " iso885915 csisolatin9 l9 latin9 "},
    {CHARSET_ICONV, "ISO-8859-16", " iso885916 "},
    {CHARSET_ICONV, "CP1250", " windows1250 cp1250 xcp1250 "},
    {CHARSET_ICONV, "CP1251", " windows1251 cp1251 xcp1251 win1251 "},
    {CHARSET_ICONV, "CP1253", " windows1253 cp1253 xcp1253 "},
    {CHARSET_ICONV, "CP1254", " windows1254 cp1254 xcp1254 iso88599 iso885991989 csisolatin5 isoir148 l5 latin5 "},
    {CHARSET_ICONV, "CP1255", " windows1255 cp1255 xcp1255 "},
    {CHARSET_ICONV, "CP1256", " windows1256 cp1256 xcp1256 "},
    {CHARSET_ICONV, "CP1257", " windows1257 cp1257 xcp1257 "},
    {CHARSET_ICONV, "CP1258", " windows1258 cp1258 xcp1258 "},
    {CHARSET_ICONV, "CP874", " windows874 dos874 iso885911 tis620 "},
    {CHARSET_ICONV, "IBM866", " ibm866 866 cp866 csibm866 "},
    {CHARSET_ICONV, "KOI8-R", " koi8r koi koi8 cskoi8r "},
    {CHARSET_ICONV, "KOI8-U", " koi8u "},
    {CHARSET_ICONV, "KOI8-RU", " koi8ru "},
    {CHARSET_ICONV, "MACINTOSH", " macintosh mac csmacintosh xmacroman macroman "},
    {CHARSET_ICONV, "MAC-CYRILLIC", " xmaccyrillic xmacukrainian "},
    {CHARSET_ICONV, "GB18030",
     " gb18030 gbk xgbk gb2312 gb231280 csgb2312 csiso58gb231280 isoir58 chinese euccn cp936 ms936 windows936 "},
    {CHARSET_ICONV, "BIG5-HKSCS", " big5 big5hkscs cnbig5 csbig5 xxbig5 "},
    {CHARSET_ICONV, "BIG5", " cp950 ms950 windows950 "},
    {CHARSET_ICONV, "EUC-JP-MS", " eucjp xeucjp cseucpkdfmtjapanese cp51932 "},
    {CHARSET_JIS, "CP932", " iso2022jp csiso2022jp cp50220 cp50221 "},
    {CHARSET_ICONV, "CP932", " shiftjis sjis xsjis csshiftjis mskanji windows31j ms932 windows932 "},
    {CHARSET_ICONV, "CP949",
     " euckr cseuckr ksc5601 ksc56011987 ksc56011989 csksc56011987 isoir149 korean ms949 windows949 xwindows949 "},
    {CHARSET_ICONV, "ISO-2022-KR", " iso2022kr csiso2022kr "},
    {CHARSET_ICONV, "UTF-7", " utf7 unicode11utf7 "},
    {CHARSET_ICONV, "UTF-16", " utf16 unicode csunicode ucs2 iso10646ucs2 "},
    {CHARSET_ICONV, "UTF-16LE", " utf16le unicodefeff "},
    {CHARSET_ICONV, "UTF-16BE", " utf16be unicodefffe "},
};

/* Other labels go to iconv unchanged if they begin with one of these. ISO-2022-CN-EXT is left out: its converter is rare
 * and was unsafe. */
static const char *const prefixes[] = {"iso-8859-",   "iso8859-",  "iso_8859-",   "cp12",    "cp4",    "cp7",
                                       "cp8",         "cp9",       "koi8-",       "utf-32",  "big5",   "euc-",
                                       "iso-2022-jp", "tcvn",      "uhc",         "tis-620", "viscii", "johab",
                                       "latin1",      "armscii-8", "georgian-ps", "ibm8"};

/* Writes the label in the table's form. Returns false if it has characters that no label has. */
static bool label_normalize(struct slice label, char key_r[CHARSET_NAME_MAX + 2])
{
    size_t n = 0;

    key_r[n++] = ' ';
    for (size_t i = 0; i < label.n; i++) {
        uint8_t c = label.p[i], lower = c | 0x20;
        if ((lower >= 'a' && lower <= 'z') || (c >= '0' && c <= '9'))
            key_r[n++] = (char)lower;
        else if (c == 0 || !strchr("-_.:", c))
            return false;
    }
    key_r[n++] = ' ';
    key_r[n] = '\0';
    return true;
}

enum charset_kind charset_label_find(struct slice label, char name_r[CHARSET_NAME_MAX])
{
    char key[CHARSET_NAME_MAX + 2];

    label = slice_trim(label);
    if (label.n > 2 && label.p[0] == '\'' && label.p[label.n - 1] == '\'')
        label = slice_make(label.p + 1, label.n - 2);
    if (label.n == 0)
        return CHARSET_ASCII; /* RFC 2045 5.2 */
    if (label.n >= CHARSET_NAME_MAX || !label_normalize(label, key))
        return CHARSET_UNKNOWN;
    for (size_t i = 0; i < sizeof(charsets) / sizeof(charsets[0]); i++) {
        if (strstr(charsets[i].labels, key)) {
            memcpy(name_r, charsets[i].name, strlen(charsets[i].name) + 1);
            return charsets[i].kind;
        }
    }
    for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++) {
        if (slice_istarts(label, slice_str(prefixes[i]))) {
            snprintf(name_r, CHARSET_NAME_MAX, "%.*s", (int)label.n, (const char *)label.p);
            return CHARSET_ICONV;
        }
    }
    return CHARSET_UNKNOWN;
}

bool charset_name_is_listed(const char *name)
{
    for (size_t i = 0; i < sizeof(charsets) / sizeof(charsets[0]); i++)
        if (strcmp(charsets[i].name, name) == 0)
            return true;
    return false;
}

bool charset_label_is_wide(struct slice label)
{
    char name[CHARSET_NAME_MAX];

    return charset_label_find(label, name) == CHARSET_ICONV &&
           (slice_istarts(slice_str(name), SLICE_LITERAL("utf-16")) ||
            slice_istarts(slice_str(name), SLICE_LITERAL("utf-32")));
}
