"""Verifies that a receipt is about a given dataset and content."""

import json

from .._receipt import Keys, verify
from ..errors import VerificationError
from ._dataset import Snapshot
from ._files import ZarrSource, digest


def verify_receipt(text: str, dataset: str, content: Snapshot | ZarrSource, *, keys: Keys) -> int:
    """Returns the version for which a writer of `dataset` has recorded this snapshot or export. It needs no node.

    Args:
        keys: The log keys that you trust, as in `dlog.verify`.

    Raises:
        VerificationError: The receipt is forged, or is about another dataset or other content.
    """
    receipt = verify(text, keys=keys)
    if not receipt.trusted:
        raise VerificationError("anybody can sign a receipt; pass the keys of the dataset's log")
    # One key can sign many logs, and any tenant can write any statement to a log of its own.
    if receipt.log.split("/")[1:2] != [f"{dataset}.receipts"]:
        raise VerificationError(f"the receipt is from the log {receipt.log}, not from that of dataset {dataset!r}")
    try:
        statement = json.loads(receipt.value or b"")
        name, version, recorded = statement["dataset"], int(statement["version"]), statement["digest"]
    except (ValueError, KeyError, TypeError, OverflowError, RecursionError) as error:
        raise VerificationError("the receipt's record does not describe a version of a dataset") from error
    if name != dataset or recorded != (content.digest() if isinstance(content, Snapshot) else digest(content)):
        raise VerificationError(f"the content differs from version {version} of dataset {name!r} in the receipt")
    return version
