"""Packages and repositories for the tests on clean systems."""
import ctypes
import os
from pathlib import Path

import apt_repository
from systems import KEPT, TOP, Builder, base, in_layer, own_architecture, own_release, run

PREVIOUS_COMMIT, PREVIOUS_VERSION = "e510ab85", "0.8.0"
CLONE_NEWNET = 0x40000000


def bare(release, folder):
    """A clean system, with what apt will ask for in its cache, and packages that another one has built: (layers, packages)."""
    packages, fetched = Builder(release, own_architecture()).packages(), Path(folder, "fetched")
    in_layer(base(release), fetched, packages[0].parent,
             "apt-get update; apt-get install -y --download-only restic rspamd redis-server ./*.deb")
    return f"{fetched}/upper:{base(release)}", packages


def previous_packages():
    source = KEPT / PREVIOUS_COMMIT
    if not list(source.glob("build/package/merlion_*.deb")):
        source.mkdir(parents=True, exist_ok=True)
        run("sh", "-c", f'git archive {PREVIOUS_COMMIT} | tar -x -C "$0"', source)
        run("dev/package", cwd=source)
    return list(source.glob("build/package/*.deb"))


def repository_make(folder, releases, older=()):
    """Runs dev/release with a new key."""
    out, key = Path(folder, "merlion"), "releases@example.org"
    os.environ["GNUPGHOME"] = os.path.join(folder, "gnupg")
    os.mkdir(os.environ["GNUPGHOME"], 0o700)
    run("gpg", "--batch", "--passphrase", "", "--quick-generate-key", key, "ed25519", "sign")
    if older:
        apt_repository.add(out, own_release(), older)
    run(TOP / "dev" / "release", "--key", key, "--out", out, *(f"{release}/{own_architecture()}" for release in releases))
    run("gpg", "--verify", "SHA256SUMS.asc", "SHA256SUMS", cwd=out)
    run("sha256sum", "--check", "SHA256SUMS", cwd=out)
    return out


def network_leave():
    """Everything is downloaded: from here on, this process and its children have their own network."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET):
        raise OSError(ctypes.get_errno(), "unshare")
    run("ip", "link", "set", "lo", "up")
