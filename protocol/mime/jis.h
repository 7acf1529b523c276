/* ISO-2022-JP (RFC 1468) as Windows writes it, with ㈱, ①, 髙 and half-width kana, which iconv has in CP932 alone. The two
 * differ in how a character is written, not in which there are. In portions, linear, any input. */
#ifndef MIME_JIS_H
#define MIME_JIS_H

#include "base/buf.h"

struct jis { /* all zero: at the beginning */
    uint8_t set, escape;
    uint8_t first; /* octet of a character whose second one is to come; 0: none */
    bool shifted;
};

/* Appends CP932. Octets above 0x7f are that already, as some senders have it. */
void jis_feed(struct jis *j, struct slice in, struct buf *out);

#endif
