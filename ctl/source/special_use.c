#include "ctl/source/special_use.h"

#include "protocol/backend.h"

#include <pthread.h>
#include <stdlib.h>
#include <utf8proc.h>

/* Names between "|", in order of preference. Each list has English first, then the other languages of Europe, then those of Asia. */
static const char inbox_names[] =
    "|Inbox|"
    "Posteingang|Eingang|Boîte de réception|Courrier entrant|Réception|Bandeja de entrada|Recibidos|Entrada|"
    "Posta in arrivo|In arrivo|Caixa de entrada|A receber|Postvak "
    "IN|Inkomend|Inkorg|Inkorgen|Indbakke|Innboks|Saapuneet|"
    "Skrzynka odbiorcza|Odebrane|Doručená pošta|Příchozí pošta|Beérkezett üzenetek|Beérkező levelek|Mesaje primite|"
    "Входящие|Вхідні|Εισερχόμενα|Gelen Kutusu|"
    "收件箱|收件匣|收件夾|受信トレイ|受信箱|受信|받은 편지함|받은편지함|받은메일함|Peti Masuk|Kotak Masuk|"
    "இன்பாக்ஸ்|அகப்பெட்டி|உள்பெட்டி|กล่องจดหมาย|กล่องขาเข้า|กล่องจดหมายเข้า|Hộp thư đến|इनबॉक्स|"
    "علبة الوارد|البريد الوارد|דואר נכנס|";

static const char sent_names[] =
    "|Sent|Sent Items|Sent Messages|Sent Mail|sent-mail|Sentbox|"
    "Gesendet|Gesendete Objekte|Gesendete Elemente|Gesendete Nachrichten|Éléments envoyés|Envoyés|Messages envoyés|"
    "Elementos enviados|Enviados|Enviado|Mensajes enviados|Posta inviata|Inviata|Inviati|Messaggi inviati|"
    "Itens Enviados|Enviadas|E-mails enviados|Correio enviado|Mensagens enviadas|"
    "Verzonden items|Verzonden|Verzonden berichten|Verstuurd|Skickat|Skickade objekt|Skickade|Sendt post|Sendt|"
    "Sendte elementer|Lähetetyt|Elementy wysłane|Wysłane|Odeslaná pošta|Odeslané|Odoslaná pošta|Elküldött elemek|"
    "Elküldött üzenetek|Elküldött levelek|Elemente trimise|Trimise|Отправленные|Надіслані|Απεσταλμένα|"
    "Gönderilmiş Öğeler|Gönderilmiş Postalar|Gönderilenler|"
    "已发送邮件|已发送|已发邮件|已发送消息|已发出邮件|寄件備份|已傳送|已傳送郵件|已發送|已寄出|"
    "送信済みアイテム|送信済みトレイ|送信済みメール|送信済み|보낸 편지함|보낸편지함|보낸 메일함|보낸메일함|"
    "Item Dihantar|Mel Dihantar|Dihantar|Item Terkirim|Surat Terkirim|Pesan Terkirim|Terkirim|"
    "அனுப்பிய அஞ்சல்|அனுப்பியவை|அனுப்பப்பட்டவை|அனுப்பிய உருப்படிகள்|"
    "รายการที่ถูกส่ง|รายการที่ส่ง|จดหมายที่ส่งแล้ว|ส่งแล้ว|กล่องขาออก|Mục đã gửi|Các mục đã gửi|Thư đã gửi|Đã gửi|"
    "भेजे गए आइटम|भेजे गए|العناصر المرسلة|البريد المرسل|פריטים שנשלחו|";

static const char trash_names[] =
    "|Trash|Deleted Items|Deleted Messages|Deleted|Bin|Wastebasket|"
    "Papierkorb|Gelöschte Objekte|Gelöschte Elemente|Gelöscht|Corbeille|Éléments supprimés|"
    "Elementos eliminados|Papelera|Eliminados|Posta eliminata|Cestino|Itens Excluídos|Itens Eliminados|Lixeira|"
    "Reciclagem|Lixo|Verwijderde items|Prullenbak|Prullenmand|Borttaget|Borttagna objekt|Papperskorgen|Papperskorg|"
    "Slettet post|Papirkurv|Slettede elementer|Poistetut|Roskakori|Elementy usunięte|Kosz|Odstraněná pošta|Koš|Kôš|"
    "Törölt elemek|Kuka|Elemente șterse|Coș de gunoi|Удаленные|Удалённые|Корзина|Видалені|Кошик|Διαγραμμένα|"
    "Κάδος απορριμμάτων|Silinmiş Öğeler|Çöp Kutusu|Çöp|"
    "已删除邮件|已删除|废件箱|废纸篓|回收站|刪除的郵件|已刪除|垃圾桶|"
    "削除済みアイテム|ごみ箱|ゴミ箱|지운 편지함|지운편지함|휴지통|"
    "Item Dipadam|Item Dipadamkan|Tong Sampah|Item Dihapus|Item Terhapus|Sampah|"
    "குப்பை|நீக்கப்பட்டவை|நீக்கிய உருப்படிகள்|รายการที่ถูกลบ|ถังขยะ|Mục đã xóa|Mục đã xoá|Các mục đã xóa|Thùng rác|"
    "हटाए गए आइटम|ट्रैश|العناصر المحذوفة|المهملات|פריטים שנמחקו|אשפה|";

static const char drafts_names[] =
    "|Drafts|Draft|"
    "Entwürfe|Brouillons|Borradores|Bozze|Rascunhos|Concepten|Utkast|Kladder|Kladd|Luonnokset|Wersje robocze|"
    "Kopie robocze|Szkice|Robocze|Koncepty|Rozepsané|Piszkozatok|Ciorne|Schițe|Черновики|Чернетки|Πρόχειρα|Taslaklar|"
    "草稿|草稿箱|草稿匣|草稿夹|下書き|임시 보관함|임시보관함|Draf|Konsep|வரைவுகள்|வரைவு|"
    "แบบร่าง|ฉบับร่าง|ร่างจดหมาย|กล่องจดหมายร่าง|Thư nháp|Bản nháp|Bản thảo|ड्राफ़्ट|المسودات|טיוטות|";

static const char junk_names[] =
    "|Junk|Junk E-mail|Junk Email|Spam|Junk Mail|Bulk Mail|"
    "Junk-E-Mail|Spamverdacht|Courrier indésirable|Indésirables|Pourriels|Correo no deseado|No deseado|"
    "Posta indesiderata|Indesiderata|Lixo Eletrônico|Lixo Eletrónico|E-mail de Lixo|Ongewenste e-mail|Ongewenst|"
    "Skräppost|Skräp|Uønsket mail|Uønsket post|Søppelpost|Roskaposti|Wiadomości-śmieci|Niechciane|Nevyžádaná pošta|"
    "Nevyžiadaná pošta|Levélszemét|E-mail nedorit|Нежелательная почта|Спам|Небажана пошта|Ανεπιθύμητα|"
    "Ανεπιθύμητη αλληλογραφία|Gereksiz E-posta|Önemsiz E-posta|İstenmeyen|"
    "垃圾邮件|垃圾郵件|迷惑メール|정크 메일|스팸함|스팸 편지함|스팸편지함|스팸메일함|"
    "E-mel Sarap|E-mel Remeh|Mel Sarap|Email Sampah|எரிதம்|ஸ்பேம்|குப்பை மின்னஞ்சல்|"
    "อีเมลขยะ|จดหมายขยะ|เมลขยะ|สแปม|Email Rác|Thư rác|जंक ईमेल|स्पैम|البريد الإلكتروني غير الهام|דואר זבל|";

static const char archive_names[] =
    "|Archive|Archives|Archived|"
    "Archiv|Archivo|Archivados|Archivio|Archivi|Arquivo Morto|Arquivo|Arquivados|Archief|Archieven|Arkiv|Arkisto|"
    "Archiwum|Archív|Archívum|Arhivă|Архив|Архивы|Архів|Αρχειοθέτηση|Arşiv|"
    "存档|归档|封存|アーカイブ|보관|보관함|저장 편지함|Arkib|Arsip|காப்பகம்|เก็บถาวร|ที่เก็บถาวร|Lưu trữ|"
    "संग्रह|الأرشيف|ארכיון|";

enum { INBOX_LIST = 0, LISTS = 6 };
static const struct {
    unsigned use;
    const char *names;
} lists[LISTS] = {{USE_NONE, inbox_names},    {USE_SENT, sent_names}, {USE_TRASH, trash_names},
                  {USE_DRAFTS, drafts_names}, {USE_JUNK, junk_names}, {USE_ARCHIVE, archive_names}};

static char *folded[LISTS]; /* kept until the program exits */
static pthread_once_t folded_once = PTHREAD_ONCE_INIT;

/* The caller frees the result with free(). NULL if the text is not UTF-8. */
static char *fold(struct slice text)
{
    utf8proc_uint8_t *out = NULL;
    utf8proc_ssize_t n = utf8proc_map(text.p, (utf8proc_ssize_t)text.n, &out,
                                      UTF8PROC_STABLE | UTF8PROC_COMPOSE | UTF8PROC_COMPAT | UTF8PROC_CASEFOLD);
    if (n == UTF8PROC_ERROR_NOMEM)
        mem_lacking(0);
    return (char *)out;
}

static void lists_fold(void)
{
    for (size_t i = 0; i < LISTS; i++) {
        folded[i] = fold(slice_str(lists[i].names));
        ENSURE(folded[i]);
    }
}

/* The list that has the name, or LISTS. rank_r: lower is preferred. */
static size_t list_find(struct slice level, size_t *rank_r)
{
    if (level.n == 0 || slice_find(level, '|') < level.n)
        return LISTS;
    pthread_once(&folded_once, lists_fold);
    AUTO_BUF word = {};
    buf_append_byte(&word, '|');
    buf_append_slice(&word, level);
    buf_append_byte(&word, '|');
    char *key = fold(buf_slice(&word));
    size_t list = LISTS;
    for (size_t i = 0; key && i < LISTS && list == LISTS; i++) {
        const char *at = strstr(folded[i], key);
        if (at) {
            *rank_r = (size_t)(at - folded[i]);
            list = i;
        }
    }
    free(key);
    return list;
}

bool special_use_is_inbox(struct slice level)
{
    size_t rank;
    return list_find(level, &rank) == INBOX_LIST;
}

unsigned special_use_of(struct slice level)
{
    size_t rank, list = list_find(level, &rank);
    return list < LISTS ? lists[list].use : USE_NONE;
}

static struct slice prefix_drop(struct slice name)
{
    (void)(slice_iskip(&name, "INBOX/") || slice_iskip(&name, "[Gmail]/") || slice_iskip(&name, "[Google Mail]/"));
    return name;
}

void special_use_assign(struct source_mailbox *mailboxes, size_t n)
{
    enum { NESTED_RANK = 1 << 20 };
    struct {
        struct source_mailbox *mailbox;
        size_t rank;
        bool is_taken;
    } best[LISTS] = {0};
    for (struct source_mailbox *m = mailboxes; n--; m++) {
        struct slice name = slice_str(m->name), level = prefix_drop(name);
        size_t rank = 0, list = m->use ? LISTS : list_find(level, &rank);
        for (size_t i = 0; i < LISTS; i++)
            best[i].is_taken |= m->use == lists[i].use;
        rank += level.n < name.n ? NESTED_RANK : 0;
        if (list < LISTS && (!best[list].mailbox || rank < best[list].rank)) {
            best[list].mailbox = m;
            best[list].rank = rank;
        }
    }
    for (size_t i = 0; i < LISTS; i++)
        if (best[i].mailbox && !best[i].is_taken)
            best[i].mailbox->use = lists[i].use;
}
