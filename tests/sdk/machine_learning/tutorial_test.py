"""The examples of docs/guides/applications/training.md.

They fork, so they run in a process that has no threads of other frameworks.
"""

import doctest
import functools
import importlib.util
import json
import pathlib
import re
import subprocess
import sys

import dlog
import pytest


def test_the_tutorial_prints_what_it_shows(own_node, tmp_path):
    from node import ROOT
    from waiting import PATIENCE_S

    for framework in ("torch", "mlflow", "feast", "sklearn"):
        if not importlib.util.find_spec(framework):
            pytest.skip(f"{framework} is missing: run ./dev setup ml")
    options = json.dumps(own_node.options | {"timeout": PATIENCE_S})
    command = [sys.executable, __file__, ROOT / "docs/guides/applications/training.md", options]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=5 * PATIENCE_S)
    assert done.returncode == 0, done.stdout + done.stderr


if __name__ == "__main__":
    guide, options = pathlib.Path(sys.argv[1]).read_text(), json.loads(sys.argv[2])
    dlog.connect = functools.partial(dlog.connect, **options)
    text = guide.replace("127.0.0.1:9092", options["address"])
    examples = doctest.DocTestParser().get_doctest(re.sub(r"(?m)^```.*", "", text), {}, "guide", "training.md", 0)
    result = doctest.DocTestRunner(verbose=False, optionflags=doctest.ELLIPSIS | doctest.FAIL_FAST).run(examples)
    sys.exit((result.failed, result.attempted) != (0, guide.count("\n>>> ")))
