#include "ctl/source/gmail_labels.h"

#include "base/split.h"
#include "base/utf8.h"
#include "protocol/mime/text.h"

/* By enum gmail_role, with "|" between alternatives. A name that ends in "*" is a prefix. English is first. */
static const char *const names[][GMAIL_CATEGORY + 1] = {
    {"Inbox", "Unread", "Opened", "Archived", "Sent", "Drafts|Draft", "Spam", "Trash|Bin", "Starred", "Important",
     ("Category Personal|Category Social|Category Promotions|Category Updates|Category Forums|Category Purchases|"
      "Category Travel|Category Bills|Category Finance")},
    {"Posteingang", "Ungelesen", "Geöffnet", "Archiviert", "Gesendet", "Entwürfe|Entwurf", "Spam", "Papierkorb",
     "Markiert", "Wichtig", "Kategorie *|Kategorie:*"},
    {"Boîte de réception", "Non lus|Non lu", "Ouvert|Ouverts", "Messages archivés|Archivé|Archivés",
     "Messages envoyés|Envoyé|Envoyés", "Brouillons|Brouillon", "Spam", "Corbeille", "Favoris|Messages suivis|Suivis",
     "Important", "Catégorie *|Catégorie:*|Catégorie\xc2\xa0*"},
    {"Recibidos", "No leído|No leídos", "Abierto|Abiertos", "Archivado|Archivados", "Enviado|Enviados",
     "Borradores|Borrador", "Spam", "Papelera", "Destacado|Destacados", "Importante|Importantes",
     "Categoría *|Categoría:*"},
    {"Caixa de entrada", "Não lida|Não lidas|Não lido|Não lidos", "Aberto|Abertos|Aberta|Abertas",
     "Arquivado|Arquivados|Arquivada|Arquivadas", "Enviado|Enviados|Enviadas", "Rascunhos|Rascunho", "Spam",
     "Lixeira|Lixo", "Com estrela", "Importante", "Categoria *|Categoria:*"},
    {"Posta in arrivo", "Da leggere|Non letti", "Aperto|Aperti", "Archiviato|Archiviati", "Inviati|Posta inviata",
     "Bozze", "Spam", "Cestino", "Speciali", "Importante|Importanti", "Categoria *|Categoria:*"},
    {"Postvak IN", "Ongelezen", "Geopend", "Gearchiveerd", "Verzonden", "Concepten", "Spam", "Prullenbak", "Met ster",
     "Belangrijk", "Categorie *|Categorie:*"},
    {"Odebrane", "Nieprzeczytane", "Otwarte", "Zarchiwizowane", "Wysłane", "Wersje robocze", "Spam", "Kosz",
     "Oznaczone gwiazdką", "Ważne", "Kategoria *|Kategoria:*"},
    {"Входящие", "Непрочитанные", "Открытые|Открыто", "Архивированные|В архиве", "Отправленные", "Черновики", "Спам",
     "Корзина", "Помеченные", "Важные|Важное", "Категория *|Категория:*"},
    {"受信トレイ", "未読", "開封済み", "アーカイブ済み", "送信済み", "下書き", "迷惑メール", "ゴミ箱", "スター付き",
     "重要", "カテゴリ*"},
    {"收件箱", "未读", "已打开", "已归档", "已发送|已发邮件", "草稿", "垃圾邮件", "已删除邮件|回收站", "已加星标",
     "重要", "类别*"},
};
enum { LANGUAGES = sizeof names / sizeof names[0] };

static bool matches(struct slice label, const char *alternatives)
{
    for (struct slice rest = slice_str(alternatives); rest.n;) {
        struct slice name = split_next(&rest, '|');
        if (name.p[name.n - 1] == '*' ? slice_istarts(label, slice_first(name, name.n - 1)) : slice_ieq(label, name))
            return true;
    }
    return false;
}

uint32_t gmail_label_languages(struct slice label)
{
    uint32_t languages = 0;
    for (unsigned language = 0; language < LANGUAGES; language++)
        for (unsigned role = GMAIL_INBOX; role <= GMAIL_ARCHIVED; role++)
            languages |= (uint32_t)matches(label, names[language][role]) << language;
    return languages;
}

enum gmail_role gmail_label_role(struct slice label, uint32_t languages)
{
    struct slice prefix = SLICE_LITERAL(GMAIL_KEYWORD_PREFIX);
    for (unsigned language = 0; language < LANGUAGES; language++)
        for (unsigned role = 0; ((languages | 1) >> language & 1) && role <= GMAIL_CATEGORY; role++)
            if (matches(label, names[language][role]))
                return (enum gmail_role)role;
    return slice_eq(slice_first(label, prefix.n), prefix) ? GMAIL_KEYWORD : GMAIL_USER;
}

static void label_append(struct slice label, struct buf *out)
{
    size_t before = buf_len(out);
    for (label = slice_trim(label); label.n;) {
        int32_t code;
        struct slice character = utf8_take(&label, &code);
        if (code < ' ' || (code >= 0x7f && code < 0xa0))
            utf8_append_replacement(out);
        else
            buf_append_slice(out, character);
    }
    if (buf_len(out) > before)
        buf_append_byte(out, 0);
}

/* Takes a label and its comma off the list. One with a comma or a quote is in quotes, and its quotes are doubled or escaped. */
static void label_take(struct slice *list, struct buf *label)
{
    struct slice in = slice_trim(*list);
    bool is_quoted = in.n > 0 && in.p[0] == '"';
    size_t at = is_quoted;
    for (; at < in.n && (is_quoted || in.p[at] != ','); at++) {
        uint8_t c = in.p[at];
        if (is_quoted && (c == '"' || c == '\\') && at + 1 < in.n && in.p[at + 1] == '"')
            buf_append_byte(label, in.p[++at]);
        else if (is_quoted && c == '"')
            is_quoted = false;
        else
            buf_append_byte(label, c == '\t' ? ' ' : c);
    }
    *list = slice_from(in, at + 1);
}

void gmail_labels_split(struct slice value, struct buf *out)
{
    AUTO_BUF unfolded = {}, decoded = {}, label = {};
    header_unfold(value, &unfolded);
    text_decode_words(buf_slice(&unfolded), &decoded); /* Takeout encodes the list as a whole, commas included */
    for (struct slice list = buf_slice(&decoded); list.n; buf_truncate(&label, 0)) {
        label_take(&list, &label);
        label_append(buf_slice(&label), out);
    }
}
