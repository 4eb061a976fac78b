"""The commit of each released version, and what has changed since the last one."""

import subprocess

COMMITS = {"0.1.0": "aa66af5", "0.2.0": "bba5895", "0.3.0": "bc57f1d4", "0.4.0": "9bf50448",
           "0.5.0": "1430283e", "0.6.0": "f124d524", "0.7.0": "93cbd6c3", "0.8.0": "0452de89",
           "0.9.0": "e670a876"}


def unchanged_files(root: str) -> set[str]:
    """The files that are as in the last release. None are, if this clone lacks that commit."""
    def paths(command: str, *options: str) -> set[str]:
        listing = subprocess.run(["git", command, *options, "--name-only", "-z",
                                  list(COMMITS.values())[-1], "--"],
                                 cwd=root, capture_output=True, text=True, check=True).stdout
        return set(listing.split("\0"))

    try:
        return paths("ls-tree", "-r") - paths("diff", "--no-renames")
    except subprocess.CalledProcessError:
        return set()
