/* Runs mailctl against a maild that is a script: for each connection the answer to one request. */
#include "base/buf.h"
#include "protocol/admin/codec.h"
#include "tests/unit/support_folder.h"

#include <pthread.h>
#include <pty.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static const char *mailctl;

struct server {
    const char *path;
    int fd;
    pthread_t thread;
    const char *answers[8]; /* one a connection; NULL: close without a word */
    unsigned connections;
    bool talks;  /* all over one connection */
    bool is_old; /* it is of a release before 0.8.0 */
    char request[8][500];
};

/* Who runs the test is in each request, at its end. */
static void by_cut(char *request)
{
    char *by = strstr(request, ",\"by\":\"");

    if (by && by[7] != '"')
        strcpy(by, "}\n");
}

/* Answers mailctl's check of the release, and reads the request after it. Returns its length. */
static size_t request_read(const struct server *s, int fd, char *request, size_t size)
{
    size_t n = 0;
    ssize_t got;

    while (n + 1 < size && !memchr(request, '\n', n) && (got = read(fd, request + n, size - 1 - n)) > 0)
        n += (size_t)got;
    request[n] = '\0';
    if (!strstr(request, "release check"))
        return n;
    dprintf(fd, "{\"ok\":false,\"code\":\"%s\",\"error\":\"no\"}\n", s->is_old ? "notfound" : "invalid");
    return request_read(s, fd, request, size);
}

static void *serve(void *arg)
{
    struct server *s = arg;
    int fd = -1;

    for (unsigned i = 0; i < s->connections; i++) {
        fd = s->talks && i > 0 ? fd : accept(s->fd, NULL, NULL);
        if (fd < 0)
            return NULL;
        size_t n = request_read(s, fd, s->request[i], sizeof(s->request[i]));
        by_cut(s->request[i]);
        if (n > 0 && s->answers[i] && write(fd, s->answers[i], strlen(s->answers[i])) < 0)
            perror("write");
        if (!s->talks || i + 1 == s->connections)
            close(fd);
    }
    return NULL;
}

static void server_start(struct server *s)
{
    struct sockaddr_un a = {.sun_family = AF_UNIX};

    s->path = path_in(folder_make(), "sock");
    assert_true(strlen(s->path) < sizeof(a.sun_path));
    memcpy(a.sun_path, s->path, strlen(s->path) + 1);
    s->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(s->fd, (struct sockaddr *)(void *)&a, sizeof(a)), 0);
    assert_int_equal(listen(s->fd, 8), 0);
    assert_int_equal(pthread_create(&s->thread, NULL, serve, s), 0);
}

static void server_stop(struct server *s)
{
    shutdown(s->fd, SHUT_RDWR);
    pthread_join(s->thread, NULL);
    close(s->fd);
}

struct run {
    int code;
    char out[20000], err[20000];
};

static void slurp(int fd, char *to, size_t max)
{
    size_t n = 0;
    ssize_t got;

    while (n + 1 < max && (got = read(fd, to + n, max - 1 - n)) > 0)
        n += (size_t)got;
    to[n] = '\0';
    close(fd);
}

/* Without a terminal; line: words apart by one space. */
static void run(struct run *r, const char *path, const char *input, const char *line)
{
    char copy[500], *argv[40] = {(char *)(uintptr_t)mailctl};
    int argc = 1, in[2], out[2], err[2], status;

    snprintf(copy, sizeof(copy), "%s", line);
    for (char *word = strtok(copy, " "); word; word = strtok(NULL, " "))
        argv[argc++] = word;
    assert_true(pipe(in) == 0 && pipe(out) == 0 && pipe(err) == 0);
    pid_t child = fork();
    if (child == 0) {
        setsid();
        setenv("MERLION_SOCKET", path, 1);
        dup2(in[0], 0);
        dup2(out[1], 1);
        dup2(err[1], 2);
        for (int fd = 3; fd < 64; fd++)
            close(fd);
        execv(argv[0], argv);
        _exit(99);
    }
    close(in[0]);
    close(out[1]);
    close(err[1]);
    if (input && write(in[1], input, strlen(input)) < 0)
        perror("write");
    close(in[1]);
    slurp(out[0], r->out, sizeof(r->out));
    slurp(err[0], r->err, sizeof(r->err));
    waitpid(child, &status, 0);
    r->code = WIFEXITED(status) ? WEXITSTATUS(status) : 1000;
}

static const char status_answer[] =
    "{\"ok\":true,\"data\":{\"cluster\":\"c1\",\"term\":5,\"commit\":1200,\"format\":1,\"leader\":\"n1\",\"upgrade\":"
    "\"Format 2 waits.\",\"members\":["
    "{\"name\":\"n1\",\"id\":\"1\",\"role\":\"voter\",\"state\":\"ok\",\"leader\":true,\"self\":false,\"term\":5,"
    "\"applied\":1200,\"lag\":0,\"missing\":0,\"lost\":0,\"version\":\"0.1.0\",\"uptime_ms\":7260000,\"address\":\"h1:"
    "1\"},"
    "{\"name\":\"n2\",\"id\":\"2\",\"role\":\"standby\",\"state\":\"catching-up\",\"leader\":false,\"self\":true,"
    "\"term\":5,"
    "\"applied\":900,\"lag\":300,\"missing\":12,\"lost\":2,\"version\":\"0.1.0\",\"uptime_ms\":null,\"address\":\"h2:"
    "1\"}]}}\n";

static void refuses_an_old_node(void **state)
{
    struct server s = {.connections = 1, .is_old = true};
    struct run *r = malloc(sizeof(*r));

    (void)state;
    server_start(&s);
    run(r, s.path, NULL, "domain add example.org");
    server_stop(&s);
    assert_int_equal(r->code, 1);
    assert_non_null(strstr(r->err, "a release before 0.8.0"));
    assert_string_equal(s.request[0], "");
    free(r);
}

static void shows_status(void **state)
{
    struct server s = {.answers = {status_answer, status_answer}, .connections = 2};
    struct run *r = malloc(sizeof(*r));

    (void)state;
    server_start(&s);
    run(r, s.path, NULL, "status");
    assert_int_equal(r->code, 0);
    assert_string_equal(r->err, "");
    assert_string_equal(r->out, "Cluster c1, term 5, commit 1200, format 1, leader n1\n\n"
                                "NODE  ROLE     STATE        TERM  APPLIED  LAG  MISSING  LOST  VERSION  UPTIME\n"
                                "n1 *  voter    ok              5     1200    0        0     0  0.1.0    2h 1m\n"
                                "n2 @  standby  catching-up     5      900  300       12     2  0.1.0    -\n"
                                "\nFormat 2 waits.\n");
    assert_string_equal(s.request[0], "{\"verb\":\"status\",\"args\":{}}\n");
    run(r, s.path, NULL, "--json status");
    assert_int_equal(r->code, 0);
    json_t *data = json_loads(r->out, 0, NULL);
    assert_int_equal(json_array_size(json_object_get(data, "members")), 2);
    json_decref(data);
    assert_string_equal(r->err, "");
    server_stop(&s);
    free(r);
}

static void exit_codes(void **state)
{
    static const struct {
        const char *line, *answer;
        int code;
        const char *out, *err; /* beginnings */
    } cases[] = {
        {"user list", "{\"ok\":true,\"data\":{\"users\":[]}}\n", 0, "ADDRESS  STATE", ""},
        {"status",
         "{\"ok\":true,\"data\":{\"cluster\":\"c\",\"term\":1,\"commit\":2,\"leader\":\"n1\",\"members\":[],"
         "\"problems\":[\"n2: its clock is 90 s ahead\",\"n3: unreachable\"],"
         "\"conditions\":[{},{\"advice\":\"Start it.\",\"fix\":\"start\",\"runbook\":\"README.md\"}]}}\n",
         1,
         "Cluster c, term 1, commit 2, leader n1\n\nNODE  ROLE  STATE  TERM  APPLIED  LAG  MISSING  LOST  VERSION  "
         "UPTIME\n"
         "\n! n2: its clock is 90 s ahead\n! n3: unreachable\n  Start it.\n  Fix: start\n"
         "  See /usr/share/doc/merlion/README.md\n",
         ""},
        {"user lock a@b", "{\"ok\":true,\"data\":{\"address\":\"a@b\"}}\n", 0, "Locked user a@b.\n", ""},
        {"user quota a@b 0", "{\"ok\":true,\"data\":{\"address\":\"a@b\",\"quota\":0,\"quota_messages\":500}}\n", 0,
         "ADDRESS           a@b\nQUOTA             none\nMESSAGES ALLOWED  500\n", ""},
        {"user lock a@b",
         "{\"ok\":false,\"code\":\"notfound\",\"error\":\"no such user: a@b\",\"hint\":\"see mailctl user list\"}\n", 3,
         "", "mailctl: user lock: no such user: a@b\nSee mailctl user list\n"},
        {"user lock a@b", "{\"ok\":false,\"code\":\"unavailable\",\"error\":\"no leader\"}\n", 4, "",
         "mailctl: user lock: no leader\nSee mailctl status"},
        {"domain add x", "{\"ok\":false,\"code\":\"exists\",\"error\":\"exists\"}\n", 5, "",
         "mailctl: domain add: exists\n"},
        {"user lock a@b", "{\"ok\":false,\"code\":\"io\",\"error\":\"disk\"}\n", 1, "", "mailctl: user lock: disk\n"},
        {"user lock a@b --json", "{\"ok\":false,\"code\":\"io\",\"error\":\"disk\"}\n", 1, "",
         "{\"ok\":false,\"code\":\"io\",\"error\":\"disk\"}\n"},
        {"verify", "{\"ok\":true,\"data\":{\"same\":true,\"members\":[]}}\n", 0, "NODE", ""},
        {"verify", "{\"ok\":true,\"data\":{\"same\":false,\"members\":[]}}\n", 1, "NODE", ""},
        {"verify", "{\"ok\":true,\"data\":{\"same\":false,\"differ\":true,\"members\":[]}}\n", 1,
         "NODE  DIGEST  INDEX  STATE\n\nREPLICAS DIFFER", ""},
        {"verify", "{\"ok\":true,\"data\":{\"same\":false,\"differ\":false,\"members\":[]}}\n", 4,
         "NODE  DIGEST  INDEX  STATE\n\nNot all replicas could be compared", ""},
        {"status", "{\"ok\":true,\"data\":{\"leader\":null,\"members\":[]}}\n", 4,
         "Cluster -, term 0, commit 0, no leader", ""},
        {"node list", "{\"ok\":true,\"data\":{\"leader\":null,\"members\":[]}}\n", 0, "NODE", ""},
        {"status", "rubbish\n", 1, "", "mailctl: status: malformed response"},
        {"status", NULL, 4, "", "mailctl: status: maild closed the connection"},
        {"status", "{\"ok\":true", 4, "", "mailctl: status: maild closed the connection"},
        {"user remove a@b --yes", "{\"ok\":true,\"data\":{}}\n", 0, "Removed user a@b.\n", ""},
    };
    struct run *r = malloc(sizeof(*r));

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct server s = {.answers = {cases[i].answer}, .connections = 1};
        server_start(&s);
        run(r, s.path, NULL, cases[i].line);
        server_stop(&s);
        assert_int_equal(r->code, cases[i].code);
        r->out[strlen(cases[i].out)] = '\0';
        assert_string_equal(r->out, cases[i].out);
        r->err[strlen(cases[i].err)] = cases[i].err[0] ? '\0' : r->err[0];
        assert_string_equal(r->err, cases[i].err);
    }
    free(r);
}

/* None of these may reach a maild. */
static void usage_errors(void **state)
{
    static const struct {
        const char *line;
        int code;
        const char *err;
    } cases[] = {
        {"", 2, "mailctl: administer a Merlion"},
        {"fly", 2, "mailctl: no such command: fly\n"},
        {"user", 2, "mailctl: user requires a subcommand\nSubcommands of user:\n"},
        {"member add n2 h:1", 2, "mailctl: no such command: member add\nDid you mean: mailctl node add"},
        {"backup /b --keep 14", 2, "mailctl: no such command: backup /b\nDid you mean: mailctl backup run /b\n"},
        {"user fly", 2, "mailctl: no such command: user fly\n"},
        {"user add", 2,
         "mailctl: user add: ADDRESS is missing: the user's email address\nUsage: mailctl user add ADDRESS"},
        {"user add a@b", 2, "mailctl: user add: no terminal to prompt for the password: use --password-stdin\n"},
        {"user add a@b --password-stdin", 2, "mailctl: user add: the password is empty"},
        {"user remove a@b", 2,
         "mailctl: user remove: Remove a@b and all their mail? No terminal for confirmation: use --yes\n"},
        {"user add a@b --password secret", 2, "mailctl: user add: unknown option --password\n"},
        {"user list --frob", 2, "mailctl: user list: unknown option --frob\n"},
        {"user list --frob --json", 2, "{\"ok\":false,\"code\":\"invalid\",\"error\":\"unknown option --frob\""},
        {"status", 4, "mailctl: status: /nonexistent/sock: No such file or directory: is maild running?"},
        {"import /nonexistent/mbox --user a@b", 4, "mailctl: import: /nonexistent/sock: No such file or directory"},
        {"import x --user a@b --jobs 9", 2, "mailctl: import: --jobs: at most 8 users can be imported in parallel\n"},
        {"help user add", 0, ""},
        {"user add --help", 0, ""},
        {"user --help", 0, ""},
        {"--help", 0, ""},
        {"help out of office", 0, ""},
        {"help vacaton", 2,
         "mailctl: no command, setting or manual page matches: vacaton\nDid you mean: mailctl help vacation\n"},
        {"help fly", 2, "mailctl: no command, setting or manual page matches: fly\nTry one of the topics"},
        {"node role n king", 2, "mailctl: node role: role: must be one of: voter standby spare\n"},
        {"node list --preview", 2,
         "mailctl: node list: this command does not support --preview or --dry-run\nUsage: mailctl node list\n"},
        {"user list --dry-run", 2, "mailctl: user list: this command does not support --preview or --dry-run\n"},
        {"--version", 0, ""},
        {"settings set deleted.days 3", 2,
         "mailctl: settings set: It deletes older mail or records if the setting is a retention period and gets "
         "shorter. That cannot be undone. Mail that was deleted more than 3 days ago will be permanently purged now. "
         "Continue?"},
        {"fly --help", 2, "mailctl: no such command: fly\n"},
    };
    struct run *r = malloc(sizeof(*r));

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        run(r, "/nonexistent/sock", NULL, cases[i].line);
        assert_int_equal(r->code, cases[i].code);
        if (cases[i].code != 0)
            r->err[strlen(cases[i].err)] = '\0';
        assert_string_equal(r->err, cases[i].err);
        assert_int_equal(r->out[0] != '\0', cases[i].code == 0);
    }
    free(r);
}

static void preview_and_dry_run_agree(void **state)
{
    static const struct {
        const char *lines[2], *verb, *answer;
        int code;
    } cases[] = {
        {{"user lock a@b --dry-run", "user lock a@b --preview"},
         "preview user lock",
         "{\"ok\":true,\"data\":{\"effects\":[]}}\n",
         0},
        {{"undelete a@b --dry-run", "undelete a@b --preview"},
         "\"dry_run\":true",
         "{\"ok\":true,\"data\":{\"mail\":[]}}\n",
         0},
        {{"mail purge --from a@b --dry-run", "--preview mail purge --from a@b"},
         "\"dry_run\":true",
         "{\"ok\":true,\"data\":{\"messages\":2}}\n",
         0},
    };
    struct run r[2];

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct server s = {.answers = {cases[i].answer, cases[i].answer}, .connections = 2};
        server_start(&s);
        for (size_t k = 0; k < 2; k++) {
            run(&r[k], s.path, NULL, cases[i].lines[k]);
            assert_int_equal(r[k].code, cases[i].code);
        }
        server_stop(&s);
        assert_non_null(strstr(s.request[0], cases[i].verb));
        assert_string_equal(s.request[0], s.request[1]);
        assert_string_equal(r[0].out, r[1].out);
        assert_string_equal(r[0].err, r[1].err);
        assert_true(cases[i].code != 0 || r[0].err[0] == '\0');
    }
}

static void tokens_come_only_from_stdin(void **state)
{
    static const char *const refused[] = {"cluster join T1", "cluster join --token T1",
                                          "cluster join --token=T1 --json", "pair accept east T1"};
    struct server s = {.answers = {"{\"ok\":true,\"data\":{\"cluster\":\"c1\",\"name\":\"n2\"}}\n"}, .connections = 1};
    struct run r;

    (void)state;
    server_start(&s);
    for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++) {
        run(&r, s.path, NULL, refused[i]);
        assert_int_equal(r.code, 2);
        assert_true(strstr(r.err, "standard input") && !strstr(r.err, "T1") && !strstr(r.out, "T1"));
    }
    run(&r, s.path, "T1\n", "cluster join");
    server_stop(&s);
    assert_int_equal(r.code, 0);
    assert_string_equal(s.request[0], "{\"verb\":\"cluster join\",\"args\":{\"token\":\"T1\"}}\n");
}

static void falls_back_to_the_name_of_the_previous_release(void **state)
{
    static const char ok[] = "{\"ok\":true,\"data\":{\"members\":[]}}\n";
    struct server s = {.answers = {"{\"ok\":false,\"code\":\"notfound\",\"error\":\"no such verb: node list\"}\n", ok},
                       .connections = 2,
                       .talks = true};
    struct run r;

    (void)state;
    server_start(&s);
    run(&r, s.path, NULL, "node list");
    server_stop(&s);
    assert_int_equal(r.code, 0);
    assert_string_equal(s.request[0], "{\"verb\":\"node list\",\"args\":{}}\n");
    assert_string_equal(s.request[1], "{\"verb\":\"member list\",\"args\":{}}\n");
}

static void password_from_stdin(void **state)
{
    struct server s = {.answers = {"{\"ok\":true,\"data\":{\"address\":\"a@b\",\"id\":1}}\n"}, .connections = 1};
    struct run *r = malloc(sizeof(*r));

    (void)state;
    server_start(&s);
    run(r, s.path, "s3 cret\nrest\n", "user add a@b --password-stdin --quota 1M");
    server_stop(&s);
    assert_int_equal(r->code, 0);
    assert_string_equal(r->out, "Added user a@b.\n");
    assert_string_equal(
        s.request[0],
        "{\"verb\":\"user add\",\"args\":{\"quota\":1048576,\"address\":\"a@b\",\"password\":\"s3 cret\"}}\n");
    free(r);
}

#define OK(data) "{\"ok\":true,\"data\":" data "}\n"

/* Passwords are on the disk before anybody is told to make users. */
static void applies(void **state)
{
    struct server s = {
        .answers = {OK("null"), OK("{\"changes\":2,\"wrong\":0,\"passwords\":true,\"question\":null}"),
                    OK("{\"text\":\"+ user a@b\\n\",\"more\":true}"), OK("{\"text\":\"+ user c@b\\n\",\"more\":false}"),
                    OK("{\"text\":\"a@b secret\\n\",\"more\":false}"),
                    "{\"progress\":{\"done\":1,\"of\":2}}\n" OK("{\"made\":2,\"changes\":2,\"wrong\":0}")},
        .connections = 6,
        .talks = true};
    struct run *r = malloc(sizeof(*r));
    char line[300], text[100] = "";

    (void)state;
    server_start(&s);
    const char *passwords = path_in(folder_make(), "passwords");
    snprintf(line, sizeof(line), "apply - --passwords %s", passwords);
    run(r, s.path, "{\"user\": \"a@b\"}\n", line);
    server_stop(&s);
    assert_string_equal(r->err, "");
    assert_string_equal(r->out, "+ user a@b\n+ user c@b\n2 changes made.\n");
    assert_int_equal(r->code, 0);
    assert_string_equal(s.request[0], "{\"verb\":\"apply\",\"args\":{\"file\":\"-\",\"step\":\"text\",\"text\":"
                                      "\"{\\\"user\\\": \\\"a@b\\\"}\\n\"}}\n");
    assert_string_equal(s.request[4], "{\"verb\":\"apply\",\"args\":{\"file\":\"-\",\"step\":\"passwords\"}}\n");
    assert_string_equal(s.request[5], "{\"verb\":\"apply\",\"args\":{\"file\":\"-\",\"step\":\"run\"}}\n");
    FILE *f = fopen(passwords, "r");
    assert_non_null(f);
    assert_non_null(fgets(text, sizeof(text), f));
    fclose(f);
    assert_string_equal(text, "a@b secret\n");
    free(r);
}

/* Where there is something wrong, or nobody says yes, no step follows that changes anything. */
static void applies_not(void **state)
{
    static const struct {
        const char *line, *plan, *lines;
        int code;
        const char *out, *err;
    } cases[] = {
        {"apply -", "{\"changes\":0,\"wrong\":1,\"passwords\":false,\"question\":null}", "-:1: no\\n", 2, "",
         "-:1: no\nmailctl: apply: 1 line is invalid: nothing was changed\n"},
        {"apply - --json", "{\"changes\":0,\"wrong\":2,\"passwords\":false,\"question\":null}", "-:1: no\\n-:3: nor\\n",
         2, "",
         "{\"ok\":false,\"code\":\"invalid\",\"error\":\"2 lines are invalid: nothing was changed\","
         "\"lines\":[\"-:1: no\",\"-:3: nor\"]}\n"},
        {"apply - --dry-run", "{\"changes\":1,\"wrong\":0,\"passwords\":true,\"question\":\"Remove 1 user?\"}",
         "- user a@b\\n", 0, "- user a@b\n1 change to make.\n", ""},
        {"apply - --prune-users 1", "{\"changes\":1,\"wrong\":0,\"passwords\":false,\"question\":\"Remove 1 user?\"}",
         "- user a@b\\n", 2, "- user a@b\n",
         "mailctl: apply: Remove 1 user? No terminal for confirmation: use --yes\n"},
        {"apply - --json", "{\"changes\":1,\"wrong\":0,\"passwords\":true,\"question\":null}", "+ user a@b\\n", 2, "",
         "{\"ok\":false,\"code\":\"invalid\",\"error\":\"with --json, generated passwords require --passwords "
         "FILE\"}\n"},
        {"apply - --passwords /nonexistent/x", "{\"changes\":1,\"wrong\":0,\"passwords\":true,\"question\":null}",
         "+ user a@b\\n", 1, "+ user a@b\n",
         "mailctl: apply: /nonexistent/x: No such file or directory\nNothing was changed.\n"},
        {"apply -", "{\"changes\":0,\"wrong\":0,\"passwords\":false,\"question\":null}", "", 0,
         "Nothing to change: the cluster already matches the file.\n", ""},
        {"apply -", "{\"changes\":0,\"wrong\":0,\"passwords_kept\":2}", "", 0,
         "Nothing to change: the cluster already matches the file.\n",
         "Note: The file's password or hash was not used for 2 existing users. To change a password, use mailctl user "
         "passwd.\n"},
    };
    struct run *r = malloc(sizeof(*r));
    char plan[300], lines[300];

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        snprintf(plan, sizeof(plan), OK("%s"), cases[i].plan);
        snprintf(lines, sizeof(lines), OK("{\"text\":\"%s\",\"more\":false}"), cases[i].lines);
        struct server s = {.answers = {OK("null"), plan, lines, OK("{}")}, .connections = 4, .talks = true};
        server_start(&s);
        run(r, s.path, "{}\n", cases[i].line);
        server_stop(&s);
        assert_string_equal(r->out, cases[i].out);
        assert_string_equal(r->err, cases[i].err);
        assert_int_equal(r->code, cases[i].code);
        assert_string_equal(s.request[3], "");
    }
    free(r);
}

static void exports(void **state)
{
    struct server s = {.answers = {OK("{\"text\":\"{}\\n\",\"more\":true}"), OK("{\"text\":\"[]\\n\",\"more\":false}")},
                       .connections = 2,
                       .talks = true};
    struct run *r = malloc(sizeof(*r));

    (void)state;
    server_start(&s);
    run(r, s.path, NULL, "export --hashes");
    server_stop(&s);
    assert_int_equal(r->code, 0);
    assert_string_equal(r->out, "{}\n[]\n");
    assert_string_equal(s.request[0], "{\"verb\":\"export\",\"args\":{\"hashes\":true}}\n");
    assert_string_equal(s.request[1], "{\"verb\":\"export\",\"args\":{\"more\":true}}\n");
    free(r);
}

/* On a terminal of its own. Types each answer after its prompt; returns the exit code. */
static int on_terminal(const char *path, const char *const *argv, const char *const (*dialogue)[2], char *said,
                       size_t max)
{
    int tty, status;
    size_t n = 0, step = 0, seen = 0;
    ssize_t got;
    pid_t child = forkpty(&tty, NULL, NULL, NULL);

    if (child == 0) {
        setenv("MERLION_SOCKET", path, 1);
        execv(mailctl, (char *const *)(uintptr_t)argv);
        _exit(99);
    }
    while (n + 1 < max && (got = read(tty, said + n, max - 1 - n)) > 0) {
        n += (size_t)got;
        said[n] = '\0';
        const char *prompt = dialogue[step][0] ? strstr(said + seen, dialogue[step][0]) : NULL;
        if (!prompt)
            continue;
        seen = (size_t)(prompt - said) + strlen(dialogue[step][0]);
        assert_true(write(tty, dialogue[step][1], strlen(dialogue[step][1])) > 0);
        step++;
    }
    waitpid(child, &status, 0);
    close(tty);
    assert_null(dialogue[step][0]);
    return WIFEXITED(status) ? WEXITSTATUS(status) : 1000;
}

static void prompts(void **state)
{
    static const char *add[] = {"mailctl", "user", "add", "a@b", NULL};
    static const char *removal[] = {"mailctl", "user", "remove", "a@b", NULL};
    static const char *const same[][2] = {
        {"Password: ", "pass word\n"}, {"Retype password: ", "pass word\n"}, {NULL, NULL}};
    static const char *const differ[][2] = {
        {"Password: ", "pass word\n"}, {"Retype password: ", "pass wort\n"}, {NULL, NULL}};
    static const char *const yes[][2] = {{"Remove a@b and all their mail? [y/N] ", "y\n"}, {NULL, NULL}};
    static const char *const no[][2] = {{"Remove a@b and all their mail? [y/N] ", "\n"}, {NULL, NULL}};
    static const char ok[] = "{\"ok\":true,\"data\":{}}\n";
    struct server s = {.answers = {ok, ok, ok, ok}, .connections = 4};
    char said[5000];

    (void)state;
    server_start(&s);
    assert_int_equal(on_terminal(s.path, add, differ, said, sizeof(said)), 2);
    assert_int_equal(on_terminal(s.path, removal, no, said, sizeof(said)), 5);
    assert_int_equal(on_terminal(s.path, add, same, said, sizeof(said)), 0);
    assert_null(strstr(said, "pass word")); /* no echo */
    assert_int_equal(on_terminal(s.path, removal, yes, said, sizeof(said)), 0);
    server_stop(&s);
    assert_string_equal(s.request[0], "{\"verb\":\"preview user remove\",\"args\":{\"address\":\"a@b\"}}\n");
    assert_string_equal(s.request[1],
                        "{\"verb\":\"user add\",\"args\":{\"address\":\"a@b\",\"password\":\"pass word\"}}\n");
    assert_string_equal(s.request[2], s.request[0]);
    assert_string_equal(s.request[3], "{\"verb\":\"user remove\",\"args\":{\"address\":\"a@b\"}}\n");
}

static void waits(void **state)
{
    static const char before[] = "{\"ok\":true,\"data\":{\"leader\":\"n1\",\"members\":[]}}\n";
    static const char after[] = "{\"ok\":true,\"data\":{\"leader\":\"n2\",\"members\":[]}}\n";
    struct server s = {.answers = {before, "{\"ok\":true,\"data\":{\"leader\":\"\"}}\n", before, NULL, after, after},
                       .connections = 6};
    struct run *r = malloc(sizeof(*r));

    (void)state;
    server_start(&s);
    run(r, s.path, NULL, "leader transfer --wait");
    server_stop(&s);
    assert_int_equal(r->code, 0);
    assert_string_equal(r->out, "LEADER  n2\n");
    assert_string_equal(s.request[1], "{\"verb\":\"leader transfer\",\"args\":{}}\n");
    assert_string_equal(s.request[4], "{\"verb\":\"status\",\"args\":{}}\n");
    struct server never = {.answers = {before, "{\"ok\":true,\"data\":{}}\n", before, before, before},
                           .connections = 5};
    server_start(&never);
    run(r, never.path, NULL, "leader transfer --wait --timeout 1");
    server_stop(&never);
    assert_int_equal(r->code, 4);
    free(r);
}

static void watches(void **state)
{
    struct server s = {.answers = {status_answer, NULL, status_answer}, .connections = 3};
    int out[2], status;
    char text[4000];
    size_t n = 0, heads = 0;
    ssize_t got;

    (void)state;
    server_start(&s);
    assert_int_equal(pipe(out), 0);
    pid_t child = fork();
    if (child == 0) {
        setenv("MERLION_SOCKET", s.path, 1);
        dup2(out[1], 1);
        close(2);
        execl(mailctl, mailctl, "status", "--watch", (char *)NULL);
        _exit(99);
    }
    close(out[1]);
    while (heads < 2 && n + 1 < sizeof(text) && (got = read(out[0], text + n, sizeof(text) - 1 - n)) > 0) {
        n += (size_t)got;
        text[n] = '\0';
        heads = 0; /* the second one comes after a second without an answer */
        for (const char *at = text; (at = strstr(at, "Cluster c1")) != NULL; at++)
            heads++;
    }
    assert_int_equal(heads, 2);
    kill(child, SIGTERM);
    waitpid(child, &status, 0);
    close(out[0]);
    server_stop(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(shows_status),
        cmocka_unit_test(refuses_an_old_node),
        cmocka_unit_test(exit_codes),
        cmocka_unit_test(usage_errors),
        cmocka_unit_test(password_from_stdin),
        cmocka_unit_test(prompts),
        cmocka_unit_test(waits),
        cmocka_unit_test(watches),
        cmocka_unit_test(applies),
        cmocka_unit_test(applies_not),
        cmocka_unit_test(exports),
        cmocka_unit_test(tokens_come_only_from_stdin),
        cmocka_unit_test(preview_and_dry_run_agree),
        cmocka_unit_test(falls_back_to_the_name_of_the_previous_release),
    };
    signal(SIGPIPE, SIG_IGN);
    mailctl = path_in(build_folder, "mailctl");
    return cmocka_run_group_tests(tests, NULL, NULL);
}
