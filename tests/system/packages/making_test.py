"""./dev package itself."""

import os
import shutil
import tarfile

from commands import call, make_packages, run
from node import ROOT


def test_a_second_run_gives_the_same_bytes(packages, tmp_path):
    assert run("sha256sum", "--check", "SHA256SUMS", cwd=packages).count(": OK") == 3
    elsewhere = {**os.environ, "TZ": "Asia/Tokyo", "COLUMNS": "40", "TMPDIR": str(tmp_path)}
    again = make_packages(tmp_path / "again", env=elsewhere, umask=0o077)
    assert (again / "SHA256SUMS").read_text() == (packages / "SHA256SUMS").read_text()
    shutil.rmtree(again)


def test_all_files_have_the_time_of_source_date_epoch_and_the_licences_are_there(tmp_path):
    made = make_packages(tmp_path / "made", "tarball", env={**os.environ, "SOURCE_DATE_EPOCH": "1700000000"})
    with tarfile.open(next(made.glob("*.tar.gz"))) as archive:
        assert {(one.mtime, one.uid) for one in archive} == {(1700000000, 0)}
        licences = archive.extractfile(next(one for one in archive if one.name.endswith("/copyright"))).read().decode()
    for part in ("Stichting DuckDB Foundation", "\nWasmtime\n", "\npreact ", "\nre2=", "\nprotobuf=", "\nglibc=",
                 "\nApache Arrow, ", "\n---- tantivy ", "GNU LESSER GENERAL PUBLIC LICENSE"):
        assert part in licences
    shutil.rmtree(made)


def test_a_folder_without_the_programs_is_refused(tmp_path):
    ran = call(ROOT / "dev", "package", "--from", tmp_path, "--to", tmp_path / "made")
    assert ran.returncode == 1 and "has no dlog" in ran.stderr and not (tmp_path / "made").exists()
