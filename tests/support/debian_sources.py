"""Where debootstrap finds Debian."""

import subprocess


def sources() -> dict[str, str]:
    """This machine's own sources of Debian 12, by their names: bookworm, bookworm-security and so on."""
    line = "deb $(REPO_URI) $(RELEASE) $(COMPONENT)"
    command = ["apt-get", "indextargets", "--format", line, "Created-By: Packages"]
    lines = subprocess.run(command, capture_output=True, text=True, check=True).stdout.splitlines()
    return {line.split()[2]: line for line in lines if line.split()[2].startswith("bookworm")}
