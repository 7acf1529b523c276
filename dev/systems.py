"""Clean Debian systems, in which packages are built and tested. They are kept in build/systems for the next run. Needs root."""
import dataclasses
import platform
import shutil
import subprocess
import sys
from pathlib import Path

TOP = Path(__file__).resolve().parent.parent
KEPT = TOP / "build" / "systems"
RELEASES, ARCHITECTURES = ("bookworm", "trixie"), ("amd64", "arm64")
NAMESPACES = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
IN_LAYER = """mkdir -p /run/systemd/nspawn "$2/upper" "$2/work" "$2/root" && mount -t tmpfs tmpfs /run/systemd/nspawn &&
mount -t overlay overlay -o "lowerdir=$1,upperdir=$2/upper,workdir=$2/work" "$2/root" &&
exec systemd-nspawn --quiet --register=no --keep-unit --pipe --machine=merlion --directory="$2/root" --bind="$3:/merlion" \\
    --chdir=/merlion sh -ec "$4" </dev/null"""
# Debian 12 and 13 have neither GCC 16 nor CMake 4.4. conda-forge's GCC is pointed at the system's headers and libraries.
TOOLCHAIN = "build/toolchain"
COMPILER = """#!/bin/sh
exec /merlion/{toolchain}/bin/{machine}-conda-linux-gnu-gcc --sysroot=/ -B/usr/lib/{machine}-linux-gnu \\
    -idirafter /usr/include/{machine}-linux-gnu "$@"
"""


def run(*words: str | Path, cwd: Path = TOP) -> str:
    """Returns the command's standard output, or exits if it fails."""
    p = subprocess.run(words, cwd=cwd, capture_output=True, text=True, errors="replace")
    if p.returncode:
        sys.exit(f"{p.stdout[-20000:]}{p.stderr[-2000:]}\n{words[0]} ... {words[-1]} exited with {p.returncode}")
    return p.stdout


def in_layer(below: str | Path, layer: Path, shared: Path, command: str) -> str:
    """Runs a shell command in a system whose changes to `below` go to layer/upper. Its working directory, /merlion, is `shared`."""
    return run(*NAMESPACES, "sh", "-c", IN_LAYER, "sh", below, layer, shared, command)


def own_release() -> str:
    return platform.freedesktop_os_release()["VERSION_CODENAME"]


def own_architecture() -> str:
    return run("dpkg", "--print-architecture").strip()


def mirror(suffix: str = "") -> str:
    for line in run("apt-get", "indextargets", "--format", "$(RELEASE) $(SITE)").splitlines():
        if line.split()[0] == own_release() + suffix:
            return line.split()[1]
    sys.exit(f"apt has no source for {own_release()}{suffix}: run apt-get update")


def base(release: str) -> Path:
    """The root of a minimal system that can boot."""
    root, unfinished = KEPT / release, KEPT / f"{release}.new"
    if not root.exists():
        shutil.rmtree(unfinished, ignore_errors=True)
        unfinished.mkdir(parents=True)
        run(*NAMESPACES, "debootstrap", "--variant=minbase", "--include=systemd-sysv", release, unfinished, mirror())
        unfinished.rename(root)
    return root


def toolchain_install(source: Path) -> None:
    """GCC and CMake for the builder with that source tree. Their commands are in TOOLCHAIN/commands."""
    prefix, machine = source / TOOLCHAIN, platform.machine()
    commands, record = prefix / "commands", prefix / "versions"
    versions = [f"gcc_impl_linux-{machine.removeprefix('x86_')}=16", "cmake=4.4"]
    if record.exists() and record.read_text().split() == versions:
        return
    if not shutil.which("micromamba"):
        sys.exit("micromamba is not on the PATH; it installs GCC and CMake for the clean systems")
    shutil.rmtree(prefix, ignore_errors=True)
    run("micromamba", "create", "--yes", "--quiet", "--prefix", prefix, "--override-channels", "--channel", "conda-forge", *versions)
    for specs in prefix.glob("lib/gcc/*/*/specs"):  # it would give every program a run path into this directory
        specs.unlink()
    commands.mkdir()
    for name in "cmake", "ctest":
        (commands / name).symlink_to(f"../bin/{name}")
    (commands / "cc").write_text(COMPILER.format(toolchain=TOOLCHAIN, machine=machine))
    (commands / "cc").chmod(0o755)
    record.write_text(" ".join(versions))


@dataclasses.dataclass(frozen=True)
class Builder:
    """A system that builds one commit for one target. A foreign architecture is cross-compiled."""
    release: str
    architecture: str

    @property
    def layer(self) -> Path:
        return KEPT / f"{self.release}-{self.architecture}"

    @property
    def source(self) -> Path:
        return self.layer / "source"

    def run(self, command: str) -> str:
        return in_layer(base(self.release), self.layer, self.source, f"PATH=/merlion/{TOOLCHAIN}/commands:$PATH; {command}")

    def packages(self, commit: str = "HEAD") -> list[Path]:
        """Merlion's package, and those that its release of Debian lacks. Only what has changed since the last call is compiled."""
        run("git", "init", "--quiet", self.source)
        run("git", "fetch", "--quiet", "--depth=1", TOP, run("git", "rev-parse", f"{commit}^{{commit}}").strip(), cwd=self.source)
        run("git", "checkout", "--quiet", "--force", "FETCH_HEAD", cwd=self.source)
        toolchain_install(self.source)
        if self.architecture != own_architecture():  # Debian 12 has clang 22 only in this suite
            self.run(f"echo deb {mirror('-security')} {self.release}-security main >/etc/apt/sources.list.d/security.list")
        # This machine fetches the npm archives, so that the builder needs no Node.js. The build checks their hashes.
        run("cmake", "--preset", "release", "-B", KEPT / "host")
        shutil.copytree(KEPT / "host" / "npm", self.source / "build" / "npm", dirs_exist_ok=True)
        self.run(f"MERLION_NPM_ARCHIVES=/merlion/build/npm dev/package --architecture {self.architecture}")
        return sorted((self.source / "build" / "package").glob("*.deb"))
