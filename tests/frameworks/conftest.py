"""Its tests use the library of the others, and build programs as those of clients/ do."""

import pathlib
import sys

for folder in ["support", "clients"]:
    sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / folder))
