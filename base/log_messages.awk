# A step of the build: fails unless base/log_messages.def has one row for each event that can be a warning or an error, and no
# row without an event. The arguments are that table and the sources. If all is well, the file `output` gets the levels of each row.
BEGIN {
    STRING = "\"([^\"\\\\]|\\\\.)*\""
}

function fail(place, text) {
    printf "%s: error: %s\n", place, text > "/dev/stderr"
    failed = 1
}

# Splits `a`, or `x ? a : y ? b : c`, into its possible values. Returns their number, and sets `conditions`.
function branches(expression, values,    n, i) {
    conditions = ""
    n = split(expression, values, ":")
    for (i = 1; i <= n; i++)
        if (match(values[i], /.*\?/)) {
            conditions = conditions substr(values[i], 1, RLENGTH)
            values[i] = substr(values[i], RLENGTH + 1)
        }
    return n
}

# Sets argument[1] and argument[2] from the text after a call's opening parenthesis. A string becomes @N, with its text in strings[N].
function arguments_split(text,    n, depth, i, c) {
    gsub(/" +"/, "", text)
    while (match(text, STRING)) {
        strings[++string_n] = substr(text, RSTART + 1, RLENGTH - 2)
        text = substr(text, 1, RSTART - 1) "@" string_n substr(text, RSTART + RLENGTH)
    }
    argument[n = 1] = argument[2] = ""
    for (i = 1; n <= 2 && i <= length(text); i++) {
        c = substr(text, i, 1)
        depth += (c == "(") - (c == ")")
        if (depth < 0 || (c == "," && depth == 0))
            n += depth < 0 ? 2 : 1
        else if (c != " " && c != "\\")
            argument[n] = argument[n] c
    }
}

# A level may come from a function whose arguments name the levels. If level and name depend on the same condition, they are pairs.
function call_note(place, level, name,    levels, names, level_conditions, n, i) {
    if (level !~ /LOG_(DEBUG|INFO|WARN|ERROR)/)
        fail(place, "the level of a log event must be written in the call")
    branches(level, levels)
    level_conditions = conditions
    n = branches(name, names)
    for (i = 1; i <= n; i++) {
        call_place[++call_n] = place
        call_name[call_n] = names[i]
        call_level[call_n] = n > 1 && conditions == level_conditions ? levels[i] : level
    }
}

FILENAME ~ /\.def$/ {
    if (!/^(EVENT|INFO)/)
        next
    split($0, part, "\"")
    if ($0 !~ /^(EVENT|INFO)\("[^"\\]+", "[^"\\=]+", "[^"\\]+"\)$/ || length(part[4]) > 130)
        fail(FILENAME ":" FNR, "expected a name, a message of up to 130 characters without '=', and advice; no quotes or backslashes")
    if (part[2] in row)
        fail(FILENAME ":" FNR, "a second row for \"" part[2] "\"")
    row[part[2]] = FILENAME ":" FNR
    is_info[part[2]] = /^INFO/
    next
}

FNR == 1 || /^static .* log_write\(/ {
    calls = "(^|[^a-z_])log_(event|without_memory" (/^static/ ? "" : "|write") ")\\(" # a file may have its own log_write
}

macro != "" || /^#define [A-Z_]+ +["\\]/ {
    macro = macro != "" ? macro : $2
    if (match($0, /".*"/))
        macros[macro] = macros[macro] substr($0, RSTART + 1, RLENGTH - 2)
    macro = /\\$/ ? macro : ""
}

statement != "" || (/log_/ && $0 ~ calls) {
    statement = statement " " $0
    if (!/;( *\\| *\/\*.*)?$/)
        next
    if (statement ~ /LOG_(WARN|ERROR).*LOG_[SBIUE]\("message"/)
        fail(FILENAME ":" FNR, "the field \"message\" is reserved in warnings and errors")
    while (match(statement, calls)) {
        has_level = substr(statement, RSTART, RLENGTH) !~ /without_memory/
        statement = substr(statement, RSTART + RLENGTH)
        arguments_split((has_level ? "" : "LOG_ERROR,") statement)
        call_note(FILENAME ":" FNR, argument[1], argument[2])
    }
    statement = ""
}

END {
    for (i = 1; i <= call_n; i++) {
        name = call_name[i] ~ /^@[0-9]+$/ ? strings[substr(call_name[i], 2)] : macros[call_name[i]]
        levels_of[name] = levels_of[name] call_level[i]
        if (call_level[i] !~ /LOG_(WARN|ERROR)/)
            continue
        if (name == "")
            fail(call_place[i], "the name of a warning or an error must be a string in the call, or a macro")
        else if (!(name in row) || is_info[name])
            fail(call_place[i], "the event \"" name "\" needs an EVENT row in base/log_messages.def")
    }
    for (name in row)
        if (levels_of[name] !~ (is_info[name] ? "LOG_INFO" : "LOG_(WARN|ERROR)"))
            fail(row[name], "no call logs \"" name "\" " (is_info[name] ? "at level info" : "as a warning or an error"))
    if (failed)
        exit 1
    for (name in row)
        print levels_of[name] "\t" name > output
}
