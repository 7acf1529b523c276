"""The interface entries that need no running node: from --help, from --check-config and from the source code.

This also reads the checkouts of earlier releases, so it does not rely on where a source file is."""
import concurrent.futures
import pathlib
import re
import subprocess
import tempfile

LAYERS = ("base", "io", "protocol", "store", "replication", "node")
STRING = r'"(?:\\.|[^"\\\n])*"'
OPTION = re.compile(r"(?<![\w-])--?[a-z][a-z-]*")
UNKNOWN_KEY = re.compile(r"unknown (key|section)|not known")
NAMED_SECTIONS = {"listener NAME": "LISTENER_KEY", "tls NAME": "TLS_KEY"}


def output(*command):
    return subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120)


def each(function, items):
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        return list(pool.map(function, items))


def mailctl_entries(mailctl):
    def terms(text):
        return re.findall(r"(?m)^  (\S.*?)(?:  |$)", text)
    overview = output(mailctl, "help", "--all")
    if overview.returncode:  # up to release 0.6.0
        overview = output(mailctl, "--help")
    commands, options = re.split(r"\nOptions[^\n]*:\n", overview.stdout)
    yield from (f"option mailctl {name}" for term in terms(options) for name in re.findall(r"(?:^|, )(-[a-z-]+)", term))
    verbs = terms(commands.split("\nRun mailctl ")[0])
    for verb, text in zip(verbs, each(lambda verb: output(mailctl, *verb.split(), "--help").stdout, verbs)):
        usage = re.search(rf"(?m)^Usage: mailctl {verb}(.*)", text)[1]
        yield f"verb mailctl {verb}"
        yield from (f"option mailctl {verb} {option}" for option in re.findall(r"--[a-z-]+(?: [A-Z][A-Z-]*)?", usage))
        # The name matters too: mailctl accepts --name VALUE for a positional argument.
        for place, name in enumerate(re.findall(r"[A-Z][A-Z-]*…?", re.sub(r"--[a-z-]+ [A-Z-]+", "", usage)), 1):
            yield f"argument mailctl {verb} {place} {name.replace('…', ' -> list')}"


def maild_entries(maild):
    text = output(maild, "--help").stdout
    yield from (f"verb maild {verb}" for verb in re.findall(r"(?m)^  maild ([a-z]+)", text))
    yield from (f"option maild {option}" for option in OPTION.findall(re.sub(r"mailctl [^\n]*", "", text)))


def config_entries(maild, source, page):
    """Candidates come from the parser's table and from the manual; maild says which of them it knows."""
    keys = set(re.findall(r'\bKEY\(\s*"(\w+)",\s*"(\w+)"', source))
    for section, macro in NAMED_SECTIONS.items():
        keys |= {(section, key) for key in re.findall(rf'\b{macro}\("(\w+)"', source)}
    for section, text in re.findall(r"(?ms)^\.Ss \[([^]\n]+)\]$(.*?)(?=^\.S[sh]|\Z)", page):
        keys |= {(section, key) for key in re.findall(r"(?m)^\.It Cm (\w+)$", text)}
    with tempfile.TemporaryDirectory(prefix="merlion-") as directory:
        def known(key):
            path = pathlib.Path(directory, "-".join(key))
            path.write_text(f"[{key[0].replace('NAME', 'x')}]\n{key[1]} = 100\n")
            result = output(maild, "--config", path, "--check-config")
            return result.returncode == 0 or not UNKNOWN_KEY.search(result.stdout)
        if any(each(known, [(section, "no_such_key") for section in ("node", *NAMED_SECTIONS)])):
            raise SystemExit("interface: UNKNOWN_KEY does not match what maild says about an unknown key")
        return [f"config [{section}] {key}" for (section, key), accepted in zip(keys, each(known, keys)) if accepted]


def log_entries(source):
    """Debug events are not public."""
    constants = dict(re.findall(rf"(?m)#define (\w+)[ \\\n]+((?:{STRING}[ \\\n]*)+)$", source))
    for call in re.findall(rf"log_(?:event|write)\((?!LOG_DEBUG,)((?:{STRING}|[^;\"])*);", source):
        head = re.sub(rf"{STRING}|\w+", lambda word: constants.get(word[0], word[0]), re.split(r"LOG_[SBIUE]\(", call)[0])
        for literals in re.findall(rf"(?:{STRING}[\s\\]*)+", head):  # several if the name is conditional
            event = '"' + "".join(literal[1:-1] for literal in re.findall(STRING, literals)) + '"'
            yield f"log {event}"
            yield from (f"log {event} -> {field}" for field in re.findall(r'LOG_[SBIUE]\("(\w+)"', call))
    yield from (f'log "{event}" -> {field}' for event, field in re.findall(r'log_without_memory\("(.*?)", "(\w+)"', source))


class Checkout:
    def __init__(self, top):
        self.top, self.build = top, top / "build/release"
        self.files = {path.relative_to(top): path.read_text() for layer in LAYERS for path in sorted((top / layer).rglob("*.[ch]"))}

    def read(self, path):
        return (self.top / path).read_text() if (self.top / path).exists() else ""

    def source(self, part=""):
        """The C files whose path contains `part`."""
        return "\n".join(text for path, text in self.files.items() if part in str(path))

    def commands_and_routes(self):
        return {*mailctl_entries(self.build / "mailctl"), *maild_entries(self.build / "maild"),
                *(f"route http GET {path}" for path in re.findall(r'http_route\)\{"(/[^"]*)"', self.source("node/"))),
                *(f"route http GET {path}" for path in re.findall(r'"(/[^"]*)", "[^"]*", HTTP_SURFACE_OPERATOR', self.source("node/"))),
                *(f"route http GET {path}" for path in re.findall(r'"(/[^"]*)", "[^"]*", HTTP_SURFACE_OPERATOR', self.source("node/")))}

    def names(self):
        return {*config_entries(self.build / "maild", self.source("/config"), self.read("docs/man/maild.conf.5")),
                *log_entries(self.source()),
                *(f"metric {name}" for name in re.findall(r'"((?:merlion|process)_[a-z0-9_]+)"', self.source())),
                *(f"problem {code}" for code in re.findall(r'CONDITION\(\w+, "(.*?)", (?!STATE)', self.read("replication/conditions.def"))),
                *(f"alert {name}" for name in re.findall(r"- alert: (\S+)", self.read("deploy/alerts.yml")))}
