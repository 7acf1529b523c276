/* Microsoft Exchange over IMAP. It sends a stand-in for an item that it cannot convert to MIME, and lists calendars, contacts and
 * tasks like mail folders, under names in the mailbox's language. The source's thread. */
#include "base/json.h"
#include "ctl/source/imap_client.h"
#include "ctl/source/special_use.h"
#include "protocol/backend.h"
#include "protocol/mime/text.h"

#include <stdio.h>

enum { STAND_IN_MAX = 64 * 1024, KEY_SIZE = 17 };

/* A mailbox that has all of the first three is in that language, and no mail folder can have those names. Notes and Journal count
 * only if they hold nothing readable. */
enum { RESERVED = 3, NAMES = 5 };
static const char *const languages[][NAMES] = {
    {"Calendar", "Contacts", "Tasks", "Notes", "Journal"},
    {"Kalender", "Kontakte", "Aufgaben", "Notizen", "Journal"},
    {"Calendrier", "Contacts", "Tâches", "Notes", "Journal"},
    {"Calendario", "Contactos", "Tareas", "Notas", "Diario"},
    {"Calendario", "Contatti", "Attività", "Note", "Diario"},
    {"Calendário", "Contatos", "Tarefas", "Anotações", "Diário"},
    {"Calendário", "Contactos", "Tarefas", "Notas", "Diário"},
    {"Agenda", "Contactpersonen", "Taken", "Notities", "Logboek"},
    {"Kalender", "Kontakter", "Uppgifter", "Anteckningar", "Journal"},
    {"Kalender", "Kontakter", "Opgaver", "Noter", "Journal"},
    {"Kalender", "Kontakter", "Oppgaver", "Notater", "Logg"},
    {"Kalenteri", "Yhteystiedot", "Tehtävät", "Muistilaput", "Päivyri"},
    {"Kalendarz", "Kontakty", "Zadania", "Notatki", "Dziennik"},
    {"Kalendář", "Kontakty", "Úkoly", "Poznámky", "Deník"},
    {"Календарь", "Контакты", "Задачи", "Заметки", "Дневник"},
    {"Takvim", "Kişiler", "Görevler", "Notlar", "Günlük"},
    {"日历", "联系人", "任务", "便笺", "日记"},
    {"行事曆", "連絡人", "工作", "記事", "日誌"},
    {"予定表", "連絡先", "タスク", "メモ", "履歴"},
    {"일정", "연락처", "작업", "메모", "업무 일지"},
};
enum { LANGUAGES = sizeof languages / sizeof languages[0] };

static bool field_has(struct slice value, const char *words)
{
    AUTO_BUF unfolded = {}, decoded = {};
    header_unfold(value, &unfolded);
    text_decode_words(buf_slice(&unfolded), &decoded);
    const struct slice text = buf_slice(&decoded);
    return text.p && memmem(text.p, text.n, words, strlen(words));
}

/* The sender and the protocol's name do not depend on the language. Mail that was delivered is never a stand-in. */
bool exchange_is_stand_in(struct slice text)
{
    struct header_field f;
    struct slice from = {0}, subject = {0};
    for (size_t at = 0; text.n <= STAND_IN_MAX && header_next(text, &at, &f);) {
        if (slice_ieq(f.name, SLICE_LITERAL("Received")))
            return false;
        from = slice_ieq(f.name, SLICE_LITERAL("From")) ? f.value : from;
        subject = slice_ieq(f.name, SLICE_LITERAL("Subject")) ? f.value : subject;
    }
    return from.n && subject.n && field_has(from, "Microsoft Exchange") && field_has(subject, "IMAP4");
}

struct slice exchange_stand_in_header(struct slice text)
{
    const uint8_t *at = memmem(text.p, text.n, "\r\n\r\nSubject:", 12);
    return slice_from(text, at ? (size_t)(at - text.p) + 4 : text.n);
}

/* ---- what earlier runs have found ---- */

static const char *folder_key(const struct source *s, char key[KEY_SIZE])
{
    snprintf(key, KEY_SIZE, "%llx", (unsigned long long)(checksum64(slice_str(s->selected->where)) + s->uidvalidity));
    return key;
}

uint32_t source_non_mail_get(const struct source *s)
{
    char key[KEY_SIZE];
    const json_int_t below = json_get_int(s->config.non_mail, folder_key(s, key));
    return below <= s->uidnext ? (uint32_t)below : 0;
}

void source_non_mail_set(struct source *s)
{
    char key[KEY_SIZE];
    if (s->message_n && !s->is_incomplete)
        json_object_set_new(s->config.non_mail, folder_key(s, key), json_integer(s->uidnext));
}

/* ---- folders ---- */

static bool has_language(const struct source *s, const char *const *names)
{
    unsigned found = 0;
    for (size_t i = 0; i < s->mailbox_n; i++)
        for (unsigned k = 0; k < RESERVED; k++)
            found |= (unsigned)(strcmp(s->mailbox[i].name, names[k]) == 0) << k;
    return found == (1u << RESERVED) - 1;
}

static bool is_among(struct slice name, const char *const *names, unsigned n)
{
    for (unsigned k = 0; k < n; k++)
        if (slice_eq(name, slice_str(names[k])))
            return true;
    return false;
}

static int stand_in_expect(void *arg, const struct source_message *, const struct source_text *text)
{
    bool *has_mail = arg;
    if (*has_mail)
        return ERR_EXISTS; /* not at the first one, because that costs the connection */
    *has_mail = !exchange_is_stand_in(text->octets);
    return 0;
}

/* Leaves the folder out if it has nothing but stand-ins, and at least `least`. */
static int folder_probe(struct imap *im, struct source_mailbox *m, size_t least, struct err_detail *e)
{
    struct source *s = &im->s;
    char why[100];
    im->is_probing = true;
    int rc = source_select(s, m, e);
    bool has_mail = rc || s->is_incomplete || s->message_n < least;
    size_t first = 0;
    for (const uint32_t below = source_non_mail_get(s); first < s->message_n && s->message[first].uid < below;)
        first++;
    if (!has_mail && first < s->message_n)
        rc = source_read(s, first, 1, stand_in_expect, &has_mail, e);
    if (rc == 0 && !has_mail && first < s->message_n)
        rc = source_read(s, first + 1, s->message_n - first - 1, stand_in_expect, &has_mail, e);
    im->is_probing = m->was_selected = false;
    m->is_left_out = rc == 0 && !has_mail;
    if (m->is_left_out)
        source_non_mail_set(s);
    snprintf(why, sizeof why, "left out: Exchange sends none of its %zu items as mail", s->message_n);
    if (m->is_left_out && s->message_n)
        source_report(&s->config, SOURCE_NOTE, m->name, why);
    return rc == ERR_BUSY || rc == ERR_CANCELED || rc == ERR_UNAVAILABLE ? rc : 0;
}

/* present: a bit for each language whose reserved folders exist. */
static int folder_judge(struct imap *im, struct source_mailbox *m, unsigned present, struct err_detail *e)
{
    const struct slice name = slice_str(m->name), top = slice_first(name, slice_find(name, '/'));
    bool is_suspect = false;
    for (unsigned k = 0; k < LANGUAGES; k++) {
        m->is_groupware |= present >> k & 1 && is_among(name, languages[k], RESERVED);
        is_suspect |= (!present || present >> k & 1) && is_among(top, languages[k], NAMES);
    }
    /* Deleted appointments, contacts and tasks go to Deleted Items, and so do whole calendars. */
    const bool is_trash = m->use == USE_TRASH || special_use_of(top) == USE_TRASH;
    m->has_non_mail = m->is_groupware || (im->is_exchange && !is_suspect && is_trash);
    m->is_left_out |= m->is_groupware && !im->s.config.searches_groupware;
    return is_suspect && !m->is_left_out ? folder_probe(im, m, present ? 0 : 1, e) : 0;
}

int exchange_folders_arrange(struct imap *im, struct err_detail *e)
{
    char names[200];
    unsigned present = 0, count = 0;
    int rc = 0;
    for (unsigned k = 0; k < LANGUAGES && im->is_exchange; k++)
        if (has_language(&im->s, languages[k])) {
            present |= 1u << k;
            count++;
            snprintf(names, sizeof names, "%s, %s, %s", languages[k][0], languages[k][1], languages[k][2]);
        }
    if (count == 1 && !im->s.config.searches_groupware)
        source_report(&im->s.config, SOURCE_NOTE, names, "left out: not mail folders");
    for (size_t i = 0; i < im->s.mailbox_n && rc == 0; i++)
        rc = folder_judge(im, &im->s.mailbox[i], count == 1 ? present : 0, e);
    return rc;
}
