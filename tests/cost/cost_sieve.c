/* Sieve: large scripts for the compiler, and large messages for fixed scripts. */
#include "tests/cost/cost.h"

#include "tests/unit/protocol/sieve_rig.h"

#define REQUIRE "require [\"body\", \"regex\", \"variables\", \"encoded-character\", \"index\"];"

static void script_run(struct slice source, struct slice message)
{
    struct sieve_stage stage = {0};
    struct sieve_error error;
    struct rig rig;
    ENSURE(sieve_compile(source, &stage.script, &error) == 0);
    rig_run(&rig, &stage, 1, &(struct sieve_env){0}, message, SIEVE_STEPS_PER_MS, SIZE_MAX);
    ENSURE(!rig.result->failed);
    rig_close(&rig);
    sieve_script_unref(&stage.script);
}

static void as_script(struct slice in, unsigned n)
{
    (void)n;
    script_run(in, SLICE_LITERAL("Subject: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa\r\n\r\ntext\r\n"));
}

static void as_message(struct slice in, unsigned n)
{
    (void)n;
    script_run(SLICE_LITERAL(REQUIRE
                             "if anyof (header :matches \"to\" \"*a*a*a?a*a*b\", address :index 1 :last \"to\" \"b\","
                             "body :contains \"aaab\", body :matches \"*a*a?b*\", body :regex \".*aa[bc]\","
                             "body :regex \"a.*a.*a!\") {}"),
               in);
}

SHAPE_REPEAT(rules, "", "if header :contains \"subject\" \"b\" { keep; }\n", "")
SHAPE_REPEAT(branches, "if false {}", " elsif size :over 1M {}", "")
SHAPE_REPEAT(keys, "if header :is \"subject\" [", "\"b\",", "\"c\"] {}")
SHAPE_REPEAT(stars, "if header :matches \"subject\" \"", "*a", "*b\" {}")
SHAPE_REPEAT(open_references, REQUIRE "set \"a\" \"", "${a.${hex:1 ", "\";")
SHAPE_REPEAT(expressions, REQUIRE, "if header :regex \"subject\" \"(a|b)c\" {}\n", "")
SHAPE_REPEAT(long_field, "To: ", "a", "\r\n\r\n")
SHAPE_REPEAT(many_fields, "", "To: a@example.org\r\n", "\r\n")
SHAPE_REPEAT(long_body, "Subject: s\r\n\r\n", "aaaaaaaaaaaaaa\r\n", "")

const struct shape shapes_sieve[] = {
    {"sieve: rules", 1000, 16000, rules, as_script},
    {"sieve: elsif", 1000, 32000, branches, as_script},
    {"sieve: keys", 1000, 128000, keys, as_script},
    {"sieve: stars", 1000, 128000, stars, as_script},
    {"sieve: unclosed references", 1000, 64000, open_references, as_script},
    {"sieve: regular expressions", 500, 4000, expressions, as_script},
    {"sieve: long field", 8000, 512000, long_field, as_message},
    {"sieve: many fields", 500, 8000, many_fields, as_message},
    {"sieve: long body", 32000, 128000, long_body, as_message},
    {0},
};
