"""Each framework gets the decoded memory itself, and a real model survives storage."""

import dlog
import ml_dtypes
import numpy as np
import pytest
from dlog import tensors

VALUES = np.arange(24, dtype="f4").reshape(4, 6)
# For each framework: the address of a tensor's memory, and its values.
PROBES = {
    "numpy": (lambda each: each.ctypes.data, np.asarray),
    "torch": (lambda each: each.data_ptr(), lambda each: each.float().numpy()),
    "jax": (lambda each: each.unsafe_buffer_pointer(), np.asarray),
    "tensorflow": (lambda each: np.from_dlpack(each).ctypes.data, lambda each: each.numpy()),
    "onnxruntime": (lambda each: each.data_ptr(), lambda each: each.numpy()),
}


@pytest.fixture(scope="module")
def stored(client):
    with client.dataset("dlpack").commit() as transaction:
        transaction.put("single", VALUES, chunks=(3, 4))
        transaction["half"], transaction["double"] = VALUES.astype(ml_dtypes.bfloat16), VALUES.astype("f8")
    return client.dataset("dlpack").snapshot()


@pytest.mark.parametrize("framework", PROBES)
def test_a_framework_shares_the_memory_that_chunks_were_decoded_into(stored, framework, monkeypatch):
    module = pytest.importorskip(framework)
    address, values = PROBES[framework]
    targets, decode = [], tensors.Tensor._decode_into
    monkeypatch.setattr(tensors.Tensor, "_decode_into", lambda *each: (targets.append(each[1]), decode(*each)))
    result = tensors.read(stored["single"], framework, np.s_[1:, ::2])
    assert address(result) == targets[0].ctypes.data and (values(result) == VALUES[1:, ::2]).all()
    device = module.devices("cpu")[0] if framework == "jax" else "cpu"
    assert (values(tensors.read(stored["single"], framework, device=device)) == VALUES).all()
    if framework != "onnxruntime":
        half = tensors.read(stored["half"], framework)
        assert "bfloat16" in str(half.dtype) and (values(half) == VALUES).all()


def test_onnx_runtime_runs_a_model_on_a_stored_array(stored):
    onnxruntime, parser = pytest.importorskip("onnxruntime"), pytest.importorskip("onnx.parser")
    model = parser.parse_model(
        '<ir_version: 8, opset_import: ["": 17]> g (float[4,6] x) => (float[4,6] y) {y = Neg(x)}'
    )
    session = onnxruntime.InferenceSession(model.SerializeToString())
    (result,) = session.run_with_ort_values(["y"], {"x": tensors.read(stored["single"], "onnxruntime")})
    assert (result.numpy() == -VALUES).all()


def test_read_into_fills_the_callers_tensor_or_says_why_not(stored):
    torch, jax = pytest.importorskip("torch"), pytest.importorskip("jax")
    transposed, parameter = torch.zeros(6, 4).T, torch.nn.Parameter(torch.zeros(6, dtype=torch.bfloat16))
    tensors.read_into(stored["single"], transposed)
    tensors.read_into(stored["half"], parameter, 2)
    assert transposed.tolist() == VALUES.tolist() and parameter.tolist() == VALUES[2].tolist()
    # The meta device has no memory, but takes the path of a GPU.
    tensors.read_into(stored["single"], torch.empty(4, 6, device="meta"))
    assert tensors.read(stored["single"], "torch", device="meta").is_meta
    for out, message in [(torch.zeros(4, 5), r"\(4, 5\)"), (jax.numpy.zeros((4, 6)), "immutable"), ([0], "list")]:
        with pytest.raises(dlog.UsageError, match=message):
            tensors.read_into(stored["single"], out)
    with pytest.raises(dlog.UsageError, match="truncate"):
        tensors.read(stored["double"], "jax")


def test_read_into_respects_autograd_and_rejects_overlapping_memory(stored):
    torch = pytest.importorskip("torch")
    weights = torch.ones(6, requires_grad=True)
    loss = (weights * weights).sum()
    tensors.read_into(stored["single"], weights, 0)
    with pytest.raises(RuntimeError, match="modified by an inplace operation"):
        loss.backward()
    with torch.inference_mode():
        tensors.read_into(stored["single"], torch.empty(6), 0)
    with pytest.raises(dlog.UsageError, match="share memory"):
        tensors.read_into(stored["single"], torch.zeros(6).expand(4, 6))


def test_pinned_memory_comes_from_the_allocator_of_pytorch(stored, monkeypatch):
    torch = pytest.importorskip("torch")
    memory, requests = torch.zeros(4, 6), []
    monkeypatch.setattr(torch, "empty", lambda *_, **options: requests.append(options) or memory)
    assert tensors.read(stored["single"], "torch", pin_memory=True) is memory
    assert requests[0]["pin_memory"] and memory.tolist() == VALUES.tolist()


def test_a_hugging_face_model_is_stored_and_loaded_with_equal_outputs(dataset):
    torch, transformers = pytest.importorskip("torch"), pytest.importorskip("transformers")
    name = "sentence-transformers/all-MiniLM-L6-v2"
    try:
        file = transformers.utils.cached_file(name, "model.safetensors")
    except OSError:
        pytest.skip(f"{name} is missing: run ./dev setup ml")
    with dataset.commit() as transaction:
        tensors.import_safetensors(transaction, file, "model")
    original = transformers.AutoModel.from_pretrained(name).eval()
    copy, snapshot = transformers.AutoModel.from_config(original.config).eval(), dataset.snapshot()
    inputs = transformers.AutoTokenizer.from_pretrained(name)(["The log is the database."], return_tensors="pt")
    assert not torch.equal(copy(**inputs).last_hidden_state, original(**inputs).last_hidden_state)
    for key, parameter in copy.state_dict().items():
        tensors.read_into(snapshot[f"model/{key}"], parameter)
    assert torch.equal(copy(**inputs).last_hidden_state, original(**inputs).last_hidden_state)
