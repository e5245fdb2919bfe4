"""Real vectors for benchmarks: the one-line descriptions of Debian's packages, embedded by all-MiniLM-L6-v2.

The descriptions are by Debian's maintainers and come from this system's apt lists. The model is
sentence-transformers/all-MiniLM-L6-v2 (Apache 2.0), in the ONNX build Xenova/all-MiniLM-L6-v2. Embedding takes minutes,
so the result is kept in CACHE.
"""
import os
import re
import subprocess
import sys
from pathlib import Path

import numpy
from harness import ROOT

CACHE = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache")) / "tholos-vectors"
PACKAGES = ["cassandra-driver", "hnswlib==0.8.0", "huggingface_hub", "numpy", "onnxruntime", "tokenizers<1"]
MODEL = "Xenova/all-MiniLM-L6-v2"
DIMENSIONS = 384
TEXTS_PER_BATCH = 64
# The length of the noise that is added to a unit vector. A copy then has a cosine of 0.89 with its original.
NOISE = 0.5


def restart_with_packages() -> None:
    """Runs this program again in a virtual environment with PACKAGES and the harness, unless it already runs there."""
    environment = CACHE / "python"
    if Path(sys.prefix) == environment:
        return
    python = environment / "bin/python"
    if not python.exists():
        subprocess.run([sys.executable, "-m", "venv", environment], check=True)
    subprocess.run([python, "-m", "pip", "install", "--quiet", *PACKAGES], check=True)
    os.execve(python, [python, *sys.argv], os.environ | {"PYTHONPATH": str(ROOT / "tests")})


def descriptions() -> list[str]:
    """The model ignores letter case, so texts that differ only in case count as one."""
    listed = subprocess.run(["apt-cache", "dumpavail"], check=True, capture_output=True, text=True).stdout
    texts = sorted({text.lower() for text in re.findall(r"^Description(?:-en)?: (.+)$", listed, re.MULTILINE)})
    if len(texts) < 10_000:
        raise SystemExit(f"apt knows only {len(texts)} package descriptions: run apt-get update")
    return texts


def unit(vectors: numpy.ndarray) -> numpy.ndarray:
    return vectors / numpy.linalg.norm(vectors, axis=1, keepdims=True)


def embed(texts: list[str]) -> numpy.ndarray:
    """The mean of each text's token vectors, scaled to length 1, as sentence-transformers computes it."""
    import onnxruntime
    from huggingface_hub import hf_hub_download
    from tokenizers import Tokenizer

    tokenizer = Tokenizer.from_file(hf_hub_download(MODEL, "tokenizer.json"))
    tokenizer.no_padding()
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    model = onnxruntime.InferenceSession(hf_hub_download(MODEL, "onnx/model.onnx"), options)
    tokens = [tokenizer.encode(text).ids for text in texts]
    lengths = numpy.array([len(ids) for ids in tokens])
    vectors = numpy.empty((len(texts), DIMENSIONS), dtype=numpy.float32)
    # A batch of texts of one length needs no padding.
    for length in numpy.unique(lengths):
        chosen = numpy.flatnonzero(lengths == length)
        for first in range(0, len(chosen), TEXTS_PER_BATCH):
            batch = chosen[first:first + TEXTS_PER_BATCH]
            ids = numpy.array([tokens[i] for i in batch], dtype=numpy.int64)
            inputs = {"input_ids": ids, "attention_mask": numpy.ones_like(ids), "token_type_ids": numpy.zeros_like(ids)}
            vectors[batch] = model.run(None, inputs)[0].mean(axis=1)
    return unit(vectors)


def embeddings() -> numpy.ndarray:
    """One unit vector for each description, in a fixed random order."""
    path = CACHE / "descriptions.npy"
    if not path.exists():
        CACHE.mkdir(parents=True, exist_ok=True)
        unfinished = CACHE / "unfinished.npy"
        numpy.save(unfinished, numpy.random.default_rng(1).permutation(embed(descriptions())))
        unfinished.rename(path)
    return numpy.load(path)


def noisy_copies(random: numpy.random.Generator, originals: numpy.ndarray, count: int) -> numpy.ndarray:
    """Unit vectors near randomly chosen originals."""
    noise = random.standard_normal((count, DIMENSIONS), dtype=numpy.float32)
    noise *= NOISE / DIMENSIONS ** 0.5
    noise += originals[random.integers(len(originals), size=count)]
    return unit(noise)


def scaled_up(random: numpy.random.Generator, originals: numpy.ndarray, count: int) -> numpy.ndarray:
    """`count` vectors in random order: the originals, and noisy copies if those are too few."""
    copies = noisy_copies(random, originals, max(0, count - len(originals)))
    return random.permutation(numpy.concatenate([originals[:count], copies]))
