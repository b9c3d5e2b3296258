"""The benchmark's data: log lines with Zipf-distributed words, and embeddings of real text."""

import pathlib
import re
from collections.abc import Iterator
from pydoc_data.topics import topics

import numpy as np

ROOT = pathlib.Path(__file__).resolve().parents[2]
MODEL = "Xenova/all-MiniLM-L6-v2"
VOCABULARY = np.array([f"w{i}x" for i in range(20_000)], dtype=object)


def log_lines(count: int) -> Iterator[list[str]]:
    """Yields the lines in batches. A line has 12 words and a unique id."""
    rng = np.random.default_rng(0)
    weights = 1 / np.arange(1, len(VOCABULARY) + 1)
    for first in range(0, count, 100_000):
        words = rng.choice(VOCABULARY, (min(100_000, count - first), 12), p=weights / weights.sum())
        yield [f"{' '.join(line)} id{first + i}x" for i, line in enumerate(words)]


def real_embeddings(count: int) -> np.ndarray:
    """Embeds up to `count` sentences of the Python language reference and of DLog's manual. The result is cached."""
    cache = ROOT / f".cache/models/sentences-{count}.npy"
    if cache.exists():
        return np.load(cache)
    import onnxruntime
    from huggingface_hub import hf_hub_download
    from tokenizers import Tokenizer

    def file(name: str) -> str:
        return hf_hub_download(MODEL, name, cache_dir=ROOT / ".cache/models", local_files_only=True)

    tokenizer = Tokenizer.from_file(file("tokenizer.json"))
    tokenizer.padding = None
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    encode, model = tokenizer.compile().encode, onnxruntime.InferenceSession(file("onnx/model.onnx"), options)
    text = " ".join([*topics.values(), *(page.read_text() for page in sorted((ROOT / "docs").rglob("*.md")))])
    sentences = sorted({each for each in re.split(r"(?<=\.) ", " ".join(text.split())) if 40 <= len(each) <= 300})
    vectors = []
    for index in np.random.default_rng(1).permutation(len(sentences))[:count]:
        ids = np.array([encode(sentences[index]).ids], dtype=np.int64)
        inputs = {"input_ids": ids, "attention_mask": np.ones_like(ids), "token_type_ids": np.zeros_like(ids)}
        vectors.append(model.run(None, inputs)[0][0].mean(axis=0))
    np.save(cache, vectors)
    return np.array(vectors)


def embeddings(real: np.ndarray, count: int) -> np.ndarray:
    """Returns `count` unit vectors in random order: the real ones, and random blends of three real ones."""
    rng = np.random.default_rng(2)
    real = real[:count] / np.linalg.norm(real[:count], axis=1, keepdims=True)
    weights = rng.dirichlet([4, 1, 1], count - len(real)).astype(np.float32)
    blends = sum(weights[:, [i]] * real[rng.integers(len(real), size=len(weights))] for i in range(3))
    vectors = rng.permutation(np.concatenate([real, blends]))
    return vectors / np.linalg.norm(vectors, axis=1, keepdims=True)
