/* The ManageSieve command parser (RFC 5804 4). It splits the input into commands, and those into tokens. One thread.
 *
 *   command = token *(SP token) CRLF
 *   token   = atom / quoted / "{" number ["+"] "}" CRLF *OCTET
 *
 * The client sends a literal without waiting, with or without the "+". A malformed command is read to its end, including its
 * literals, so that the text of a script is never taken for commands. */
#ifndef MANAGESIEVE_PARSER_H
#define MANAGESIEVE_PARSER_H

#include "protocol/line.h"

enum { MANAGESIEVE_TOKENS_MAX = 3 }; /* a command name and two arguments */

struct managesieve_token {
    struct buf value;
    bool is_string; /* quoted or literal; otherwise an atom */
};

/* All zero, with line.max and line.accepts_lf set, is a new parser. */
struct managesieve_parser {
    struct line_reader line;
    struct managesieve_token tokens[MANAGESIEVE_TOKENS_MAX];
    unsigned count;
    uint64_t literal_left; /* bytes */
    bool started;          /* part of a command has been read */
    const char *error;     /* static; the first reason to refuse the command. There are no tokens then */
    const char *code;      /* its response code, or NULL */
};

enum managesieve_parse_status {
    MANAGESIEVE_PARSE_MORE,
    /* A literal of literal_left bytes follows, as the last token. The caller limits its size with managesieve_parser_refuse. */
    MANAGESIEVE_PARSE_LITERAL,
    MANAGESIEVE_PARSE_READY,    /* a command is complete; call managesieve_parser_reset before the next one */
    MANAGESIEVE_PARSE_TOO_LONG, /* a line exceeded line.max; the start of the next command is unknown */
};

/* Consumes at most one line or one literal. `in` is not empty. */
enum managesieve_parse_status managesieve_parser_feed(struct managesieve_parser *p, struct slice in, size_t *used_r);
/* Frees the tokens and discards the rest of the command. Only the first reason is kept. */
void managesieve_parser_refuse(struct managesieve_parser *p, const char *code, const char *error);
/* Wipes the command, which may contain a password, and frees all memory. The parser is then as new. */
void managesieve_parser_reset(struct managesieve_parser *p);

#endif
