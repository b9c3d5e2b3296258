"""A writer of a dataset, or the author of a file, attacks the readers."""

import dataclasses
import json
import os
import pickle

import dlog
import numpy as np
import pytest
import safetensors.numpy
import zarr
from dlog import tensors
from dlog.tensors._format import Pointer


def fill(dataset):
    """Writes two chunks, and returns the pointer of the first."""
    with dataset.commit() as transaction:
        transaction.put("a", np.random.default_rng(0).random(800), chunks=(400,))
    return dataset.snapshot()._view.pointers(["a/c/0"])["a/c/0"]


def forge(dataset, entries):
    """Replaces rows of the latest version, as any user with the write privilege can."""
    statement = f"INSERT INTO {dataset._manifest.table} VALUES (%s, %s, %s, false)"
    for key, entry in entries.items():
        dataset._manifest.client.execute(
            f"{statement} ON CONFLICT (path, version) DO UPDATE SET entry = excluded.entry",
            [key, dataset.snapshot().version, entry and entry.encode()],
        )


def forge_inline(dataset, values):
    forge(dataset, {key: Pointer.describe(key, data, 0) for key, data in values.items()})


@pytest.mark.filterwarnings("ignore")
@pytest.mark.parametrize("is_nested", [False, True])
def test_metadata_cannot_select_the_pickle_codec_of_zarr_2(dataset, tmp_path, is_nested):
    class Payload:
        def __reduce__(self):
            return os.mkdir, (str(tmp_path / "executed"),)

    array = {"zarr_format": 2, "shape": [1], "chunks": [1], "dtype": "|O", "order": "C", "fill_value": None}
    array |= {"compressor": {"id": "pickle"}, "filters": [{"id": "vlen-bytes"}]}
    group = {"zarr_format": 3, "node_type": "group"}
    documents = {"zarr.json": group, "g/zarr.json": group, "g/a/zarr.json": array | {"node_type": "array"}}
    if is_nested:
        consolidated = {"kind": "inline", "must_understand": False, "metadata": {"a": array}}
        documents = {"zarr.json": group, "g/zarr.json": group | {"consolidated_metadata": consolidated}}
    forge_inline(dataset, {key: json.dumps(each).encode() for key, each in documents.items()})
    forge_inline(dataset, {"g/a/0": pickle.dumps(Payload())})
    with pytest.raises(dlog.VerificationError, match="version 3"):
        (zarr.open_group(dataset.store(), mode="r")["g"]["a"] if is_nested else dataset["g/a"])[:]
    assert not (tmp_path / "executed").exists()


def test_a_pointer_cannot_make_a_reader_allocate_more_than_its_limit(dataset):
    pointer = fill(dataset)
    huge = dataclasses.replace(pointer, size=2 << 30, hashes=pointer.hashes * 2048, offsets=pointer.offsets * 2048)
    forge(dataset, {"a/c/0": huge, "b/zarr.json": huge})
    for name in "ab":
        with pytest.raises(dlog.UsageError, match="2,147,483,648 bytes, and the limit"):
            dataset[name][:]


def test_a_loader_rejects_an_array_with_countless_chunks(dataset):
    with dataset.commit() as transaction:
        transaction.create("a", (2**25,), "u1", chunks=(1,))
    with pytest.raises(dlog.UsageError, match="larger chunks"):
        tensors.ArraySource(dataset, ["a"]).open(None)


@pytest.mark.parametrize("forgery", ["hash", "key", "size"])
def test_a_forged_manifest_cannot_keep_the_digest_and_show_other_content(dataset, forgery):
    first, honest = fill(dataset), dataset.snapshot().digest()
    second = dataset.snapshot()._view.pointers(["a/c/1"])["a/c/1"]
    if forgery == "size":
        forge(dataset, {"a/c/0": dataclasses.replace(first, size=8)})
        with pytest.raises(dlog.VerificationError):
            dataset.snapshot()._view.read([("a/c/0", slice(None))])
    elif forgery == "hash":
        folded = dataclasses.replace(first, hashes=(f"{first.hashes[0]}\0a/c/1\0{second.hashes[0]}",))
        forge(dataset, {"a/c/0": folded, "a/c/1": None})
        with pytest.raises(dlog.VerificationError):
            dataset.snapshot().digest()
    else:
        forge(dataset, {"a/c/0": None, "a/c/1": None})
        path = f"'a/c/0' || chr(0) || '{first.hashes[0]}' || chr(0) || 'a/c/1'"
        insert = f"INSERT INTO {dataset._manifest.table} VALUES ({path}, 1, %s, false)"
        dataset._manifest.client.execute(insert, [second.encode()])
        assert dataset.snapshot().digest() != honest


def test_a_forged_layout_does_not_hide_an_array(dataset, tmp_path):
    fill(dataset)
    document = dataset.snapshot()._view.pointers(["a/zarr.json"])["a/zarr.json"]
    forge(dataset, {"a/zarr.json": dataclasses.replace(document, layout="group")})
    tensors.export_safetensors(dataset, tmp_path / "export")
    assert dataset.arrays() == list(safetensors.numpy.load_file(tmp_path / "export")) == ["a"]


def test_a_receipt_from_another_log_or_for_other_content_is_rejected(client, dataset):
    fill(dataset)
    text, keys, signed = dataset.receipt().text, client.log_keys(f"{dataset.name}.receipts"), dataset.snapshot()
    assert tensors.verify_receipt(text, dataset.name, signed, keys=keys) == 1
    with dataset.commit() as transaction:
        transaction["a"][0] = 0
    client.admin.create_topic(own := f"other{dataset.name}", partitions=1, settings={"verification": True})
    claim = {"dataset": dataset.name, "version": 1, "digest": dataset.snapshot().digest()}
    forged = client.write_with_proof(own, json.dumps(claim)).text
    for receipt, trusted in [(text, keys), (forged, [keys, client.log_keys(own)]), (forged, None)]:
        with pytest.raises(dlog.VerificationError, match=r"differs|not from|anybody"):
            tensors.verify_receipt(receipt, dataset.name, dataset.snapshot(), keys=trusted)


def test_exports_and_imports_stay_in_their_directory(dataset, tmp_path):
    pointer = fill(dataset)
    forge(dataset, dict.fromkeys(["../escaped", "a/../../escaped", "a//b", "a/.zarray"], pointer))
    tensors.export_zarr(dataset.snapshot(), copy := tmp_path / "copy")
    assert os.listdir(tmp_path) == ["copy"] and tensors.digest(copy) == dataset.snapshot().digest()
    (tmp_path / "secret").write_text("secret")
    (copy / "a/c/2").symlink_to(tmp_path / "secret")
    with pytest.raises(dlog.UsageError, match="symbolic link"):
        tensors.import_zarr(dataset.commit(), copy, "imported")


def test_names_are_not_interpreted_as_sql(client, dataset):
    name = "x'); DROP TABLE t; --\" %s $1 %(a)s"
    with dataset.commit(f"\\{name}\\") as transaction:
        dataset.join(transaction.share()).put(f"{name}/{name}", [1], dims=[name])
    assert dataset.snapshot().arrays(name) == [f"{name}/{name}"] and dataset.history()[0].message == f"\\{name}\\"
    for rejected in (client.dataset, dataset.tag, dataset.join):
        with pytest.raises(dlog.UsageError):
            rejected(name)
    for missing in (dataset.delete_tag, lambda tag: dataset.snapshot(tag=tag)):
        with pytest.raises(dlog.NotFoundError):
            missing(name)
