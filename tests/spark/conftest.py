"""Its tests use the library of the others, and that of the tests of docs/."""

import pathlib
import sys

for folder in ["support", "docs"]:
    sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / folder))
