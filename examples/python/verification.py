"""Writes a record with a Merkle proof, verifies it, and notarizes a document."""

import dlog

# In production, pass log_keys= from a source that you trust. Otherwise the node supplies its own key.
with dlog.connect() as client:
    client.admin.create_topic("audit_log", settings={"verification": True}, exist_ok=True)
    receipt = client.write_with_proof("audit_log", {"action": "transfer", "amount": 1000})

    # This raises dlog.VerificationError if the receipt is forged, or the log has been rewritten since.
    print(client.verify_record(receipt).value)  # → b'{"action":"transfer","amount":1000}'

    # Only the document's hash leaves this process.
    document = b"my_document_content"
    notarization = client.notarize(document)
    print(notarization.value == dlog.blake3(document))  # → True
    keys = client.log_keys("notary")

# Anyone who has the receipt's text and the keys can verify it, without a node.
print(dlog.verify(notarization.text, keys=keys, content=document).trusted)  # → True
