"""Internationalized domain names, and how each must be shown to a reader."""
import unicodedata

DOMAIN, ASCII = "bücher.example", "xn--bcher-kva.example"
SHOWN = [DOMAIN, "straße.example", "пример.рф", "сайт.орг", "ελλάδα.example", "例え.テスト", "한국.example",
         "مثال.example", "हिन्दी.example"]
LITERAL = [f"_dmarc.{ASCII}", f"https://{ASCII}/x", f"host={ASCII}", "xn--bcher-kva", "xn--.example", "xn--a.example", "xn--abc-.example",
           "xn--99999999999999.example", f"{ASCII.split('.')[0]}@a.example"]


def nfd(text):
    return unicodedata.normalize("NFD", text)


def encoded(name):
    """By Python's Punycode, without any check."""
    return ".".join(label if label.isascii() else "xn--" + label.encode("punycode").decode() for label in name.split("."))


# Mixed scripts, imitations of ASCII, invisible characters, a symbol, a fraction slash, and labels that IDNA2008 would spell differently.
HIDDEN = [f"{label}.example" for label in ("p\u0430ypal", "\u0430\u0440\u0440\u04cf\u0435", "\u0261oogle", "a\u200db", "a\u202eb",
                                           "i\u2764", "a\u2044b", nfd("bücher"), "BÜcher", "bücher.p\u0430ypal")]
READABLE = {**{encoded(name): name for name in SHOWN}, **{text: text for text in [*map(encoded, HIDDEN), *LITERAL]},
            f"<a_b@{ASCII}>,": f"<a_b@{DOMAIN}>,", f"see {ASCII}.": f"see {DOMAIN}."}
