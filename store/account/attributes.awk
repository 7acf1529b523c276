# A step of the build: fails if a source file names an attribute that has no owner. The arguments are store/account_parts.def,
# store/account/cluster.def and the sources. A name counts if it is the value of a macro with ATTRIBUTE in its name, or if a literal or
# a macro with that value is passed to one of the functions below.
BEGIN {
    functions = "(store_attribute_(get|each)|batch_attribute_[gs]et|admin_attribute_set|attribute_value|attributes_command_add)\\("
}

function quoted(text) {
    return match(text, /"[^"]*"/) ? substr(text, RSTART + 1, RLENGTH - 2) : ""
}

# The nth argument in the text that follows an opening parenthesis.
function argument(text, n,    i, c, depth, found) {
    for (i = 1; i <= length(text) && depth >= 0; i++) {
        c = substr(text, i, 1)
        depth += (c == "(" || c == "{") - (c == ")" || c == "}")
        if (c == "," && depth == 0)
            n--
        else if (n == 1)
            found = found c
    }
    return found
}

function owners(name,    i, prefix, n) {
    for (i = 1; i <= pattern_n; i++) {
        prefix = patterns[i]
        n += sub(/\*$/, "", prefix) ? index(name, prefix) == 1 : name == prefix
    }
    return n + 0
}

FILENAME ~ /\.def$/ {
    n = split($0, pieces, /ATTRIBUTE\(/)
    for (i = 2; i <= n; i++) {
        patterns[++pattern_n] = quoted(pieces[i])
        uses[FILENAME ":" FNR, "\"" patterns[pattern_n] "\""] = 1
    }
    next
}

/^#define [A-Z0-9_]+ +(SLICE_LITERAL\()?"[a-zA-Z]/ {
    macros[FILENAME, $2] = quoted($0)
    if (FILENAME ~ /\.h$/)
        macros[$2] = quoted($0)
    if ($2 ~ /ATTRIBUTE/)
        uses[FILENAME ":" FNR, $2] = 1
}

statement != "" || (/attribute/ && $0 ~ functions) {
    statement = statement $0
    if (!/;/)
        next
    while (match(statement, functions)) {
        position = substr(statement, RSTART, RLENGTH) == "attributes_command_add(" ? 4 : 3
        statement = substr(statement, RSTART + RLENGTH)
        name = argument(statement, position)
        gsub(/SLICE_LITERAL|strlen\([^)]*\)/, "", name)
        if (match(name, /"[^"]*"|[A-Z][A-Z0-9_]+/))
            uses[FILENAME ":" FNR, substr(name, RSTART, RLENGTH)] = 1
    }
    statement = ""
}

END {
    for (use in uses) {
        split(use, at, SUBSEP)
        file = at[1]
        sub(/:[0-9]+$/, "", file)
        name = at[2] ~ /^"/ ? quoted(at[2]) : ((file, at[2]) in macros) ? macros[file, at[2]] : macros[at[2]]
        if (name != "" && owners(name) != 1) {
            printf "%s: error: attribute \"%s\" has %d owners: declare it once, in store/account_parts.def or store/account/cluster.def\n",
                at[1], name, owners(name)
            failed = 1
        }
    }
    exit failed
}
