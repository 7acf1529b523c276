/* Text files and tables, from the bytes to what import and apply get. */
#include "ctl/accounts.h"
#include "protocol/csv/apply_input.h"
#include "protocol/csv/csv_header.h"
#include "ctl/text_file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

struct table_case {
    const char *text;
    const char *want; /* after "!": part of the error */
    const char *note; /* part of the notes; NULL: there are none */
};

static const char *terminated(struct buf *b)
{
    buf_append_byte(b, '\0');
    return (const char *)buf_slice(b).p;
}

static void result_check(const struct table_case *c, int rc, const char *error, struct buf *result, struct buf *notes)
{
    const char *got = terminated(result), *noted = terminated(notes);

    if (c->want[0] == '!' ? rc != ERR_INVALID || !strstr(error, c->want + 1) : rc != 0 || strcmp(got, c->want) != 0)
        fail_msg("%s\n=> %d %s%s", c->text, rc, error, got);
    if (rc == 0 && (c->note ? !strstr(noted, c->note) : noted[0] != '\0'))
        fail_msg("%s\n=> notes: %s", c->text, noted);
    assert_null(strstr(error, "secret"));
    buf_close(result);
    buf_close(notes);
}

/* The result lists each account as "ADDRESS key=value ...;". */
static void import_check(const struct table_case *cases, size_t n)
{
    const struct moving otherwise = {.from = "-"};

    for (const struct table_case *c = cases; c < cases + n; c++) {
        struct accounts a = {0};
        struct err_detail e = {{0}};
        struct buf result = {0}, notes = {0};
        int rc = accounts_parse(&a, slice_str(c->text), &otherwise, &e);
        for (const struct moving *m = a.at; m && m < a.at + a.n; m++) {
            const char *const fields[][2] = {{"from", strcmp(m->from, "-") != 0 ? m->from : NULL},
                                             {"login", m->login},
                                             {"password", m->password},
                                             {"hash", m->hash},
                                             {"quota", m->quota},
                                             {"networks", m->networks},
                                             {"blocked", m->is_blocked ? "yes" : NULL}};
            buf_append_str(&result, m->account);
            for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++)
                if (fields[i][1])
                    buf_printf(&result, " %s=%s", fields[i][0], fields[i][1]);
            buf_append_byte(&result, ';');
        }
        for (size_t i = 0; i < a.n_notes; i++)
            buf_append_str(&notes, a.notes[i]);
        result_check(c, rc, e.text, &result, &notes);
        accounts_close(&a);
    }
}

static void test_layout(void **state)
{
    static const char both[] = "a@x hash=H;b@x hash=I;";
    static const struct table_case cases[] = {
        {"user,hash\na@x,H\nb@x,I", both, NULL},
        {"\ufeffuser,hash\r\na@x,H\r\nb@x,I\r\n", both, NULL},
        {"user,hash\ra@x,H\rb@x,I\r", both, NULL},
        {"user;hash\na@x;H\nb@x;I\n", both, NULL},
        {"user\thash\na@x\tH\nb@x\tI\n", both, NULL},
        {"sep=|\nuser|hash\na@x|H\nb@x|I\n", both, NULL},
        {"\"sep=;\"\nuser;hash\na@x;H\nb@x;I\n", both, NULL},
        {"user, hash\na@x, H\n b@x\u00a0, \"I \" \n", both, NULL},
        {"\n\"USER\",\"Hash \",,\n\"a@x\",H,,\n,\n  \n\u200bb@x,I,,,,\n,,\n", both, NULL},
        {"E-Mail Address [Required];Password Hash\na@x;H\nb@x;I\n", both, NULL},
        {"# user, hash and more\nuser,hash\n# a,\"b\na@x,H\nb@x,I\n", both, NULL},
        {"# user,hash\na@x,H\nb@x,I\n", both, NULL},
        {"user,hash\na@x,H\n\ufeffuser,hash\nb@x,I\n", both, NULL},
        {"Users\nExported by,root@x\nuser,hash\na@x,H\nb@x,I\n", both, "starts on line 3"},
        {"The \"new\" staff,\n,\nAccount,\nuser,hash\na@x,H\nb@x,I\n", both, "starts on line 4"},
        {"user,name,hash\na@x,M\xfcller,H\nb@x,\"two\nlines\",I\n", both, "Ignored columns: \"name\"."},
        {"user;Name, first;hash\na@x;A, B;H\nb@x;;I\n", both, "\"Name, first\""},
        {"user,email,hash\na@x,p@y,H\nb@x,,I\n", both, "\"email\""},
        {"username,email,hash\na,a@x,H\nb@x,B@x,I\n", "a@x hash=H;B@x hash=I;", "Line 2: a name without a domain"},
        {"user,hash,\na@x,H,left\nb@x,I\n", both, "Line 2: a value in a column without a name"},
        {"team,user,hash\nSales,,\n,a@x,H\n,b@x,I\n", both, "Line 2: skipped"},
        {"user,hash\na@x,H\nb@x,I\nA@x,H\nb@x,I\n", both, "Line 4 and 1 more: skipped as a duplicate"},
        {"user,hash\na@x,H\n#c@x,J\nb@x,I\n", both, "Line 3: skipped as a comment"},
        {"user\n\"#c@x\"\n", "#c@x;", NULL},
        {"user\n'=a@x\n'b@x\n", "=a@x;'b@x;", "Line 2: the apostrophe"},
        {"b@x\na@x\n", "b@x;a@x;", "no header line"},
        {"a@x;10G\r\nb@x\r\n", "a@x quota=10G;b@x;", "no header line"},
        {"user,from\na@x,/one/%n\na@x,\"/two \"\n", "a@x from=/one/a;a@x from=/two ;", NULL},
        {"user,from\na@x,/m\xfcller\n", "a@x from=/m\xfcller;", NULL},
        {"Display name,User principal name\nA,a@x\n", "a@x;", "\"Display name\""},
        {"Username,Address\na@x,1 Main St\n", "a@x;", "Ignored columns: \"Address\"."},
        {"username,address\na,a@x\n", "a@x;", "a name without a domain"},
        {"user,hash,quota,from\na@x,,1G,/1\nb@x\nA@x,H,,/2\n",
         "a@x from=/1 hash=H quota=1G;b@x;A@x from=/2 hash=H quota=1G;", NULL},
        {"user,note\na@x,\"ask\nb@x\nor Bob, c@x\"\n", "a@x;", "\"note\""},
        {"user,quota,note\na@x,1G,\"big\nb@x,2G,x\nc@x,3G,27\"\n", "!line 2: the quote in field 3 is closed on a later",
         NULL},
        {"name;user\r\n\"Ann;a@x\r\nBob\";b@x\r\n", "!line 2: the quote in field 1", NULL},
        {"", "!lists no users", NULL},
        {"user\n", "!lists no users", NULL},
        {"\nfrom\n/x\n", "!line 2: expected a header line", NULL},
        {"a@x,secret\n", "!line 1: the second field is not a quota", NULL},
        {"a@x,1G,secret\n", "!line 1: more than two fields", NULL},
        {"user,hash\na@x,$argon2id$m=1,t=2\n", "!line 2: more fields", NULL},
        {"user,x\na@x,\"1\r\n2\"\r\n\"b@x\n", "!line 4: the closing quote is missing", NULL},
        {"user\n\"a\"b\n", "!line 2: text follows a closing quote", NULL},
        {"user,hash\n,H\n", "!line 2: the address is missing", NULL},
        {"user\na@x\nm\xfcller@x\n", "!line 3: the user is not valid UTF-8", NULL},
        {"email,address\na@x,p@y\n", "!line 2: column \"address\" and an earlier one", NULL},
        {"user,hash\na@x,I\nb@x,H\na@x,H\n", "!lines 2 and 4 give a different hash for \"a@x\"", NULL},
        {"name,user\n#1,a@x\n", "!line 2 starts with #", NULL},
        {"user,hash\na\u00adb@x,H\n", "!line 2: the address contains the invisible character U+00AD", NULL},
    };
    (void)state;
    import_check(cases, sizeof cases / sizeof cases[0]);
}

static void test_passwords(void **state)
{
    static const struct table_case cases[] = {
        {"User, login,password\na@x,\"a,\"\"b\",p\"w\n", "a@x login=a,\"b password=p\"w;", NULL},
        {"user,password\na@x,\" pw \"\n", "a@x password= pw ;", NULL},
        {"user,password\na@x,'=p\xe4\u00a0\n", "a@x password='=p\xe4\u00a0;", NULL},
        {"user,password,login\na@x, pw ,l\n", "a@x login=l password= pw ;", "which was kept"},
        {"user,password\na@x,pw  \n", "a@x password=pw;", "spaces at the end of the line"},
        {"user, password\na@x, pw\n", "a@x password=pw;", "the space after the separator"},
        {"password,user\n#pw,a@x\n", "a@x password=#pw;", "the start of the password"},
        {"user,hash\na@x,\" {PLAIN}pw \"\n", "a@x hash={PLAIN}pw ;", NULL},
        {"hash,user\n {PLAIN}pw ,a@x\n", "a@x hash={PLAIN}pw ;", "which was kept"},
        {"user,hash\na@x,{PLAIN}a\tb\nb@x,{clear}a\u00a0b\n",
         "a@x hash={PLAIN.HEX}610962;b@x hash={PLAIN.HEX}61c2a062;",
         "Line 2 and 1 more: the password contains an invisible character"},
        {"user,password\na@x,4.8E+15\n", "a@x password=4.8E+15;", "a spreadsheet has rounded"},
        {"Email Address [Required],Password [Required],Password Hash Function [UPLOAD ONLY]\n"
         "a@x,H,SHA-1\nb@x,I,md5\nc@x,$6$J,crypt\nd@x,pw,\ne@x,,MD5\n",
         "a@x hash={SHA1}H;b@x hash={PLAIN-MD5}I;c@x hash={CRYPT}$6$J;d@x password=pw;e@x;", NULL},
        {"user,password,hash function\na@x,secret,SHA-3\n", "!line 2: the password hash function must be", NULL},
        {"user,hash\na@x,{PLAIN}secret\u200b\n", "!line 2: the hash contains the invisible character U+200B", NULL},
    };
    (void)state;
    import_check(cases, sizeof cases / sizeof cases[0]);
}

static void test_quotas(void **state)
{
    static const struct table_case cases[] = {
        {"user;quota\na@x;10 GB\nb@x;1,5G\nc@x;\nd@x;Unlimited\ne@x;1073741824\nf@x;0\n",
         "a@x quota=10G;b@x quota=1536M;c@x;d@x quota=0;e@x quota=1G;f@x quota=0;", NULL},
        {"user,Quota (MB)\na@x,2048\nb@x,3G\n", "a@x quota=2G;b@x quota=3G;", NULL},
        {"user,quota_in_gb\na@x,0.5\n", "a@x quota=512M;", NULL},
        {"Courriel;Quota (Go)\na@x;5\n", "a@x quota=5G;", NULL},
        {"user,Storage limit [READ ONLY]\na@x,30GB\n", "a@x quota=30G;", NULL},
        {"a@x:$H::::::userdb_quota_rule=*:storage=1G\nb@x:$H::::::nologin\n",
         "a@x hash=$H quota=1G;b@x hash=$H blocked=yes;", NULL},
        {"user,from,active,allow_nets\na@x,one,0,\na@x,two,1,::1\n",
         "a@x from=one networks=::1 blocked=yes;a@x from=two networks=::1 blocked=yes;", NULL},
        {"user,quota bytes\na@x,500\n", "a@x quota=500;", NULL},
        {"user,quota used\na@x,5G\n", "a@x;", "\"quota used\""},
        {"user,quota\na@x,2048\n", "!line 2: the quota \"2048\" has no unit", NULL},
        {"user;quota\n\na@x;1,500 MB\n", "!line 3: the quota \"1,500 MB\" is ambiguous", NULL},
        {"user,quota\na@x,1.07E+09\n", "!line 2: the quota \"1.07E+09\" is not a size", NULL},
        {"user,quota\na@x,1,5G\n", "!line 2: more fields", NULL},
        {"user,quota\na@x,1G\na@x,2G\n", "!lines 2 and 3 give a different quota", NULL},
    };
    (void)state;
    import_check(cases, sizeof cases / sizeof cases[0]);
}

static void test_defaults(void **state)
{
    const struct moving otherwise = {.from = "/m/%d/%n", .login = "%u*master", .password = "pw"}, none = {0};
    struct accounts a = {0};
    struct err_detail e;

    (void)state;
    assert_int_equal(accounts_parse(&a, SLICE_LITERAL("user,password\nann@x.org,\n"), &otherwise, &e), 0);
    assert_string_equal(a.at[0].from, "/m/x.org/ann");
    assert_string_equal(a.at[0].login, "ann@x.org*master");
    assert_string_equal(a.at[0].password, "pw");
    assert_int_equal(accounts_parse(&a, SLICE_LITERAL("user\nann@x.org\n"), &none, &e), ERR_INVALID);
    assert_non_null(strstr(e.text, "line 2: the source is missing"));
    accounts_close(&a);
}

static void test_apply_input(void **state)
{
    static const struct table_case cases[] = {
        {"", "!the file is empty", NULL},
        {"# a,b\n {\"user\": \"a@x\"}\r\n", "# a,b\n {\"user\": \"a@x\"}\r\n", NULL},
        {"{}\r{}\r", "{}\n{}\n", NULL},
        {"{}\n{}\n# J\xfcrgen\n{}\n", "!line 3 is not valid UTF-8 (byte 0xFC)", NULL},
        {"zed@x,10G\r\n", "{\"user\":\"zed@x\",\"quota\":\"10G\"}\n", "no header line"},
        {"Email;Password;from\n\na@x;\"p\"\"\\ \";\"1\n2\"\nb@x\n",
         "\n\n{\"user\":\"a@x\",\"password\":\"p\\\"\\\\ \"}\n\n{\"user\":\"b@x\"}\n", "\"from\""},
        {"user,hash,alias,targets\n,,i@x,a@x; b@x\na@x,H\n,,I@x,\"c@x,a@x\"\n",
         "\n{\"alias\":\"i@x\",\"targets\":[\"a@x\",\"b@x\",\"c@x\"]}\n{\"user\":\"a@x\",\"hash\":\"H\"}\n\n", NULL},
        {"Surname,user,Given name,Display name\nTan,a@x,Ann\nNg,b@x,Bo,\"B\n \"\"N\"\"\"\n",
         "\n{\"user\":\"a@x\",\"name\":\"Ann Tan\"}\n{\"user\":\"b@x\",\"name\":\"B \\\"N\\\"\"}\n", NULL},
        {"user,name\na@x,M\xfcller\n", "\n{\"user\":\"a@x\"}\n", "Line 2: the name was ignored"},
        {"address,goto,name\ni@x,a@x,Info\n", "\n{\"alias\":\"i@x\",\"targets\":[\"a@x\"]}\n", NULL},
        {"address,goto\ni@x,a@x\n", "\n{\"alias\":\"i@x\",\"targets\":[\"a@x\"]}\n", NULL},
        {"user,alias\na@x,annie\n", "\n{\"user\":\"a@x\"}\n", "\"alias\""},
        {"Email,Aliases\na@x,\"b@x, c@x;b@x\"\nd@x,;\n",
         "\n{\"user\":\"a@x\",\"aliases\":[\"b@x\",\"c@x\"]}\n{\"user\":\"d@x\"}\n", NULL},
        {"user,targets,aliases\ni@x,a@x,j@x\n", "!line 2: a row with targets is an alias", NULL},
        {" \r\n\n", "!the file is empty", NULL},
        {"alias,targets\ni@x,\n", "!line 2: the alias has no targets", NULL},
        {"alias,targets\ni@x,;\n", "!line 2: the alias has no targets", NULL},
        {"user,quota,targets\na@x,1G,b@x\n", "!line 2: a row with targets is an alias", NULL},
        {"user,password\na@x,secret \n", "!line 2: the password starts or ends with white space", NULL},
        {"user,password\na@x,{SSHA}secret\n", "!line 2: the password looks like a password hash", NULL},
        {"user,password\na@x,{NTLM}secret\n", "!line 2: the password looks like a password hash", NULL},
        {"user,password\na@x,{LDAP-MD5}secret\n", "!line 2: the password looks like a password hash", NULL},
        {"user,password\na@x,{SMD5.HEX}secret\n", "!line 2: the password looks like a password hash", NULL},
        {"user,password\na@x,secret\xe4\n", "!line 2: the password is not valid UTF-8", NULL},
        {"user,password\na@x,!$6$secret\n", "!line 2: the password looks like a password hash", NULL},
        {"user,password\na@x,*LK*$1$secret\n", "!line 2: the password looks like a password hash", NULL},
        {"user,password,password hash function\na@x,H,SHA-1\n", "\n{\"user\":\"a@x\",\"hash\":\"{SHA1}H\"}\n", NULL},
        {"user,password\na@x,8b32185212f8625d1752b360f224fba2\n",
         "\n{\"user\":\"a@x\",\"password\":\"8b32185212f8625d1752b360f224fba2\"}\n", "hexadecimal digest"},
        {"user,password\na@x,****\n", "\n{\"user\":\"a@x\"}\n", "was not exported"},
        {"user;password\na@x;4,83920175648E+15\n", "!line 2: the password looks like a number", NULL},
        {"address,goto\ni@x,\n", "!line 2: the alias has no targets", NULL},
        {"alias\ni@x\n", "!line 1: a table of aliases needs", NULL},
        {"Export\nAliases;Comment\ni@x;\n", "!line 2: a table of aliases needs", NULL},
        {"name,alias\nInfo,i@x\n", "!line 1: a table of aliases needs", NULL},
        {"address,Forward to\ni@x,\n", "!line 2: column \"Forward to\" suggests aliases", NULL},
        {"email,name,Members\ni@x,Info,\n", "!line 2: column \"Members\" suggests aliases", NULL},
        {"address,recipients,note\ni@x,ann,\n", "!line 2: column \"recipients\" suggests aliases", NULL},
        {"address,targts\ni@x,a@x\n", "!line 2: column \"targts\" suggests aliases", NULL},
        {"email,member since\na@x,2020\n", "\n{\"user\":\"a@x\"}\n", "\"member since\""},
        {"email,forward to,surname\na@x,b@y,Lee\n", "\n{\"user\":\"a@x\",\"name\":\"Lee\"}\n", "\"forward to\""},
        {"address,Forward to,note\nj@x,\ni@x,a@x\n", "!line 3: column \"Forward to\" suggests aliases", NULL},
        {"alias,mailbox\ni@x,a@x\n", "!line 2: column \"alias\" suggests aliases", NULL},
        {"user,forward\na@x,b@y\n", "\n{\"user\":\"a@x\"}\n", "\"forward\""},
        {"email,quota,forward\na@x,,b@y\n", "\n{\"user\":\"a@x\"}\n", "\"forward\""},
        {"address,goto,quota\na@x,,1G\n", "\n{\"user\":\"a@x\",\"quota\":\"1G\"}\n", NULL},
        {"version:v1.0\nUser name [userPrincipalName] Required,Initial password [passwordProfile] Required\na@x,pw\n",
         "\n\n{\"user\":\"a@x\",\"password\":\"pw\"}\n", "starts on line 2"},
        {"Email,Storage limit [READ ONLY]\na@x, --\nb@x,#NAME?\n",
         "\n{\"user\":\"a@x\",\"quota\":\"0\"}\n{\"user\":\"b@x\"}\n", "Line 3: the storage limit is not a size"},
        {"User principal name,Soft deletion time stamp\n1fa@x,2026-03-02 10:00:00Z\nb@x,\n", "\n\n{\"user\":\"b@x\"}\n",
         "Line 2: skipped as a deleted user"},
        {"Benutzerprinzipalname;Zeitstempel f\xfcr vorl\xe4ufiges L\xf6schen;Anmeldeinformationen "
         "blockieren;Proxyadressen\n"
         "a@x;02.03.2026;;\nb@x;;Wahr;SMTP:c@x\n",
         "\n\n{\"user\":\"b@x\",\"proxy_addresses\":[\"c@x\"],\"blocked\":true}\n",
         "Line 2: skipped as a deleted user"},
        {"Benutzerprinzipalname,E-Mail\na@x,b@x\n", "\n{\"user\":\"b@x\"}\n", "\"Benutzerprinzipalname\""},
        {"user,Proxy addresses\na@x,X500:/o=A B/cn=Recipients/cn=a@x+smtp:b@x+X400:C=US;S=c@x;\n",
         "\n{\"user\":\"a@x\",\"proxy_addresses\":[\"b@x\"]}\n", NULL},
        {"user,Proxy addresses\na@x,smtp:b\n", "\n{\"user\":\"a@x\"}\n", "Line 2: a proxy address that is not"},
        {"# Dovecot\na@x:{PLAIN}p, \"q\" \nb@x:$6$H:5000:5000:B, C:/m/b::userdb_quota_rule=*:storage=1G nologin\n",
         "\n{\"user\":\"a@x\",\"hash\":\"{PLAIN}p, \\\"q\\\" "
         "\"}\n{\"user\":\"b@x\",\"hash\":\"$6$H\",\"quota\":\"1G\",\"blocked\":true}\n",
         NULL},
        {"a@x:H::::::userdb_quota_rule=*:storage=2048\nb@x:H::::::userdb_quota_rule=*:bytes=2048\n"
         "c@x:H::::::userdb_quota_storage_size=unlimited\n",
         "{\"user\":\"a@x\",\"hash\":\"{CRYPT}H\",\"quota\":\"2M\"}\n{\"user\":\"b@x\",\"hash\":\"{CRYPT}H\",\"quota\":"
         "\"2K\"}\n"
         "{\"user\":\"c@x\",\"hash\":\"{CRYPT}H\",\"quota\":\"0\"}\n",
         NULL},
        {"a@x:$H::::::userdb_quota_rule2=Trash:storage=+1G\nb@x:$H::::::userdb_quota_rule=*:messages=9:storage=1M "
         "allow_nets=::1\n",
         "{\"user\":\"a@x\",\"hash\":\"$H\"}\n{\"user\":\"b@x\",\"hash\":\"$H\",\"quota\":\"1M\",\"networks\":{\"all\":"
         "\"::1\"}}\n",
         "Line 1 and 1 more: extra fields"},
        {"a@x:$H::::::allow_nets=\n", "{\"user\":\"a@x\",\"hash\":\"$H\",\"networks\":{\"all\":\"none\"}}\n", NULL},
        {"a@x:$H::::::allow_nets=10.0.0.1, 10.0.0.2\nb@x:$H::::::allow_nets=::2, ::1\n",
         "{\"user\":\"a@x\",\"hash\":\"$H\",\"networks\":{\"all\":\"10.0.0.1,\"}}\n"
         "{\"user\":\"b@x\",\"hash\":\"$H\",\"networks\":{\"all\":\"::2,\"}}\n",
         "Line 1 and 1 more: extra fields"},
        {"a@x:$H::::::allow_nets=\xff\n", "!line 1: allow_nets is not a list", NULL},
        {"a@x:$H::::::userdb_quota_rule=*:storage=lots\n", "!line 1: the storage quota is not a size", NULL},
        {"a@x:$H::::::userdb_quota_rule=*:bytes=99999999999T\n", "!line 1: the storage quota is not a size", NULL},
        {"a@x:$H::::::userdb_quota_storage_size=\n", "!line 1: the storage quota is not a size", NULL},
        {"user,Block credential\na@x,False\nb@x,\n", "\n{\"user\":\"a@x\"}\n{\"user\":\"b@x\"}\n", NULL},
        {"user,Block credential\na@x,maybe\n", "!line 2: the value \"maybe\" in column \"Block credential\"", NULL},
        {"user,Block credential\na@x,active\n", "!write TRUE or FALSE", NULL},
        {"user,Status [READ ONLY]\na@x,0\n", "!write Active or Suspended", NULL},
        {"user,Block sign in (Yes/No) [accountEnabled] Required\na@x,Yes\n", "\n{\"user\":\"a@x\",\"blocked\":true}\n",
         NULL},
        {"user,enabled\na@x,1\na@x,0\n", "\n{\"user\":\"a@x\",\"blocked\":true}\n", "duplicate"},
        {"a@x:$H:::::::nologin\n", "{\"user\":\"a@x\",\"hash\":\"$H\",\"blocked\":true}\n", NULL},
        {"a@x:$H::::::fail\n", "{\"user\":\"a@x\",\"hash\":\"$H\",\"blocked\":true}\n", NULL},
        {"a@x:$H:19000:0:99999:7::1:\n", "{\"user\":\"a@x\",\"hash\":\"$H\",\"blocked\":true}\n", "expiry date"},
        {"a@x:$H::::::allow_nets=::1 allow_real_nets=::2\n", "!line 1: the user has two lists", NULL},
        {"a:{PLAIN}secret\n", "!line 1: the file does not name its domain", NULL},
        {"a@x:$H\nsecret\n", "!line 2: expected a line of a shadow or passwd file", NULL},
        {"a@x: staff\nuser\nb@x\n", "\n\n{\"user\":\"b@x\"}\n", "starts on line 2"},
        {"hello\n", "!line 1: expected a JSON object, or a header line", NULL},
    };
    (void)state;
    for (const struct table_case *c = cases; c < cases + sizeof cases / sizeof cases[0]; c++) {
        struct err_detail e = {{0}};
        struct buf text = {0}, notes = {0};
        json_t *list = json_array();
        buf_append_str(&text, c->text);
        int rc = apply_input_convert(&text, &(struct apply_input){.is_table = true, .notes = list}, &e);
        for (size_t i = 0; i < json_array_size(list); i++)
            buf_append_str(&notes, json_string_value(json_array_get(list, i)));
        result_check(c, rc, e.text, &text, &notes);
        json_decref(list);
    }
}

static void test_field_limit(void **state)
{
    struct buf text = {0};
    struct csv_record record = {0};

    (void)state;
    memset(buf_reserve(&text, CSV_FIELDS_MAX), ',', CSV_FIELDS_MAX);
    buf_commit(&text, CSV_FIELDS_MAX);
    struct csv_cursor at = {buf_slice(&text), 1};
    assert_int_equal(csv_record_read(&at, ',', &record, NULL), ERR_INVALID);
    at.rest.n--;
    assert_int_equal(csv_record_read(&at, ',', &record, NULL), 0);
    assert_int_equal(record.n, CSV_FIELDS_MAX);
    csv_record_close(&record);
    buf_close(&text);
}

static void test_decode(void **state)
{
    const struct {
        struct slice bytes;
        const char *want;
    } cases[] = {
        {SLICE_LITERAL("\ufeff\ufeffu\xe4\x1a"), "u\xe4"},
        {SLICE_LITERAL("\xff\xfeu\0\xe4\0\x3d\xd8\0\xde"), "u\u00e4\U0001f600"},
        {SLICE_LITERAL("\xfe\xff\0u\0\xe4"), "u\u00e4"},
        {SLICE_LITERAL("u\0s\0\r\0\n\0"), "us\r\n"},
        {SLICE_LITERAL("\0u\0s\0\n"), "us\n"},
        {SLICE_LITERAL("\xff\xfe\0\0u\0\0\0"), "u"},
        {SLICE_LITERAL("\xff\xfeu\0\n\0\x3d\xd8u\0"), "!line 2 is not valid UTF-16LE"},
        {SLICE_LITERAL("\xff\xfeu\0s"), "!line 1 is not valid UTF-16LE"},
        {SLICE_LITERAL("user\r\nann@example.org\0\r\n"), "!line 2 contains a NUL byte"},
        {SLICE_LITERAL("PK\3\4\24\0"), "!.xlsx"},
        {SLICE_LITERAL("\xd0\xcf\x11\xe0"), "!.xls"},
        {SLICE_LITERAL("\x1f\x8b\x08"), "!gzip"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct err_detail e = {{0}};
        struct buf text = {0}, notes = {0};
        buf_append_slice(&text, cases[i].bytes);
        int rc = text_decode(&text, &e);
        result_check(&(struct table_case){cases[i].want, cases[i].want, NULL}, rc, e.text, &text, &notes);
    }
}

static void read_check(const char *path, size_t max, int want_rc, const char *want)
{
    struct buf text = {0};
    struct err_detail e = {{0}};

    assert_int_equal(text_file_read(path, max, &text, &e), want_rc);
    assert_string_equal(want_rc ? e.text : terminated(&text), want);
    buf_wipe(&text);
}

static void test_read(void **state)
{
    static const char content[] = "\ufeffuser\n";
    const char *const names[] = {"-", "/dev/stdin", "/dev/fd/0"};

    (void)state;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        int ends[2];
        assert_int_equal(pipe(ends), 0);
        assert_int_equal(write(ends[1], content, sizeof content - 1), sizeof content - 1);
        close(ends[1]);
        assert_int_equal(dup2(ends[0], STDIN_FILENO), STDIN_FILENO);
        close(ends[0]);
        read_check(names[i], 100, 0, "user\n");
    }
    read_check("/dev/zero", 100, ERR_TOOBIG, "the file is larger than 100 bytes");
    read_check("/", 100, ERR_IO, "Is a directory");
    read_check("/no/such/file", 100, ERR_NOTFOUND, "No such file or directory");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_layout),   cmocka_unit_test(test_passwords),   cmocka_unit_test(test_quotas),
        cmocka_unit_test(test_defaults), cmocka_unit_test(test_apply_input), cmocka_unit_test(test_field_limit),
        cmocka_unit_test(test_decode),   cmocka_unit_test(test_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
