/* The setting queue.srs. Any thread.
 *
 *   auto password=sealed:…           rewrite into the domain of the forwarding alias; `cluster init` sets this
 *   example.org password=sealed:…    rewrite into that local domain
 *   off                              do not rewrite
 *   (unset)                          the same, and `status` warns if there are forwards */
#ifndef NODE_CLUSTER_SRS_SETTING_H
#define NODE_CLUSTER_SRS_SETTING_H

#include "replication/replication.h"
#include "store/store.h"

#define SRS_SETTING_AUTO "auto"
#define SRS_SETTING_OFF "off"
#define SRS_SETTING_SECRET " password="

struct srs_setting {
    struct buf text;     /* decrypted: buf_wipe it */
    struct slice domain; /* in text; empty with `auto` */
    struct slice secret; /* in text */
    bool is_off;         /* explicitly */
};

/* 0: senders are rewritten. ERR_NOTFOUND: unset, off, or the domain is no longer local. Other errors are those of secret_open. Fills
 * in s_r in any case. */
int srs_setting_open(struct replication *r, struct store_view *v, struct srs_setting *s_r);
/* Does setting queue.srs to `value` keep the stored secret? It does if the value repeats the stored word, unless the secret cannot be
 * decrypted or predates `mailctl cluster renew` and so may be exposed. */
bool srs_setting_stays(struct replication *r, struct store_view *v, struct slice value);
/* A stored value, without its secret if that predates `mailctl cluster renew`. */
struct slice srs_setting_without_exposed(struct replication *r, struct slice stored);
/* The first word of a value. */
struct slice srs_setting_word(struct slice value);
/* domain: in any case, as A-labels or U-labels. */
bool srs_domain_is_local(struct store_view *v, struct slice domain);

#endif
