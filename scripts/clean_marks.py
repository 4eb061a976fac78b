"""Remembers which inputs a linter found clean, by their checksum, as ccache does for a compiler."""

import hashlib
import os
import shutil

import user_cache

FOLDER = str(user_cache.FOLDER / "ram-lint")


class Mark:
    """Stands for one run of `program`. `inputs` is all that its findings depend on; the clone's
    path `root` does not count, so that clones share their marks."""

    def __init__(self, folder: str, root: str, program: str, inputs: bytes) -> None:
        # The program's real path names its version.
        key = os.path.realpath(shutil.which(program) or "").encode() + inputs
        name = hashlib.sha256(key.replace(root.encode(), b"")).hexdigest()
        self._path = os.path.join(folder, name)

    def is_set(self) -> bool:
        return os.path.exists(self._path)

    def set(self, checked: list[str]) -> None:
        os.makedirs(os.path.dirname(self._path), exist_ok=True)
        with open(self._path, "w", encoding="utf-8") as file:
            file.write("\n".join(checked) + "\n")
