"""The user's cache folder, which all clones share."""

import os
import pathlib

FOLDER = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache")
