/* ManageSieve sessions. */
#include "tests/cost/cost.h"
#include "tests/unit/protocol/support_client.h"
#include "tests/unit/protocol/support_fake_scripts.h"

static void run(struct slice in, size_t step)
{
    struct client c;
    struct fake_scripts scripts = {0};
    struct session_limits limits = session_limits_default;
    limits.bad_commands_max = 1 << 20;
    client_init(&c);
    fake_backend_account(c.fb, "u@x.test", "pw");
    fake_scripts_attach(&scripts, &c.fb->backend);
    c.step = step;
    client_attach(&c, managesieve_session_new(&c.host, &c.fb->backend, &c.peer, &limits));
    client_say(&c, "AUTHENTICATE \"PLAIN\" \"AHVAeC50ZXN0AHB3\"\r\n");
    cost_begin();
    client_send(&c, in.p, in.n);
    client_close(&c);
    fake_scripts_close(&scripts);
}

static void at_once(struct slice in, unsigned n)
{
    (void)n;
    run(in, 0);
}

static void in_portions(struct slice in, unsigned n)
{
    (void)n;
    run(in, 7);
}

SHAPE_REPEAT(commands, "", "PUTSCRIPT \"a\" {5+}\r\nkeep;\r\nLISTSCRIPTS\r\n", "")
SHAPE_REPEAT(errors, "", "X \"\r\n", "")
SHAPE_REPEAT(literals, "NOOP", " {1+}\r\nx", "\r\n")
SHAPE_REPEAT(escapes, "NOOP \"", "\\\\", "\"\r\n")
SHAPE_REPEAT(long_line, "NOOP {", "0", "}\r\n")
SHAPE_REPEAT(discarded, "CHECKSCRIPT {2000000+}\r\n", "keep;\r\n", "")

static void upload(unsigned n, struct buf *out)
{
    static const char rule[] = "redirect \"denied@x.test\";\r\n";
    buf_printf(out, "PUTSCRIPT \"a\" {%zu+}\r\n", n * (sizeof rule - 1));
    repeat(out, rule, n);
    buf_append_str(out, "\r\nGETSCRIPT \"a\"\r\n");
}

const struct shape shapes_managesieve[] = {
    {"ManageSieve: commands", 250, 4000, commands, at_once},
    {"ManageSieve: errors", 1000, 32000, errors, at_once},
    {"ManageSieve: literals of one command", 1000, 32000, literals, at_once},
    {"ManageSieve: escapes", 500, 8000, escapes, in_portions},
    {"ManageSieve: long line", 1000, 32000, long_line, in_portions},
    {"ManageSieve: discarded literal", 1000, 32000, discarded, in_portions},
    {"ManageSieve: upload", 1000, 32000, upload, in_portions},
    {0},
};
