"""Embeds WordNet's definitions with two small sentence models, for the vector search benchmark.

    pip install onnxruntime 'tokenizers<1' safetensors huggingface_hub numpy
    python bench/vectors/embed.py WORDNET_FOLDER OUTPUT_FOLDER

WORDNET_FOLDER holds data.noun and its siblings of WordNet 3.0 (Princeton University), as Debian's wordnet-base installs
them. Each output file has one row of 384 little-endian floats per definition, in the same order. Rows are not normalized.
"""

import random
import sys
from pathlib import Path

import numpy
import onnxruntime
from huggingface_hub import hf_hub_download
from safetensors.numpy import load_file
from tokenizers import Tokenizer

COUNT = 101_000
MAX_TOKENS = 12
BATCH = 32
WIDTH = 384
HEADS = 12


def onnx_model(repository):
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    session = onnxruntime.InferenceSession(hf_hub_download(repository, "onnx/model_quantized.onnx"), options)
    return lambda ids: session.run(None, {"input_ids": ids, "attention_mask": ids * 0 + 1, "token_type_ids": ids * 0})[0]


def bert_model(repository, layers):
    """Runs a BERT encoder from its weights, which spares the installation of PyTorch."""
    weights = load_file(hf_hub_download(repository, "model.safetensors"))

    def dense(x, name):
        return x @ weights[f"{name}.weight"].T + weights[f"{name}.bias"]

    def normalized(x, name):
        x = x - x.mean(-1, keepdims=True)
        x /= numpy.sqrt((x * x).mean(-1, keepdims=True) + 1e-12)
        return x * weights[f"{name}.LayerNorm.weight"] + weights[f"{name}.LayerNorm.bias"]

    def attended(x, name, length):
        query, key, value = (
            dense(x, f"{name}.{part}").reshape(-1, length, HEADS, WIDTH // HEADS).swapaxes(1, 2)
            for part in ("query", "key", "value")
        )
        scores = query @ key.swapaxes(2, 3) / (WIDTH // HEADS) ** 0.5
        shares = numpy.exp(scores - scores.max(-1, keepdims=True))
        return (shares / shares.sum(-1, keepdims=True) @ value).swapaxes(1, 2).reshape(-1, WIDTH)

    def run(ids):
        length = ids.shape[1]
        word, position, kind = (weights[f"embeddings.{n}_embeddings.weight"] for n in ("word", "position", "token_type"))
        x = normalized(word[ids] + position[:length] + kind[0], "embeddings").reshape(-1, WIDTH)
        for layer in (f"encoder.layer.{number}" for number in range(layers)):
            context = attended(x, f"{layer}.attention.self", length)
            x = normalized(x + dense(context, f"{layer}.attention.output.dense"), f"{layer}.attention.output")
            wide = dense(x, f"{layer}.intermediate.dense")
            wide *= 0.5 + 0.5 * numpy.tanh(wide * (0.7978846 + 0.0356774 * wide * wide))
            x = normalized(x + dense(wide, f"{layer}.output.dense"), f"{layer}.output")
        return x.reshape(-1, length, WIDTH)

    return run


MODELS = {
    "sentence-transformers/paraphrase-MiniLM-L3-v2": lambda repository: bert_model(repository, 3),
    "Xenova/all-MiniLM-L6-v2": onnx_model,
}


def definitions(folder, tokenizer):
    """Returns the tokens of COUNT definitions that still differ after truncation, in a fixed random order."""
    texts = [
        line.split("|", 1)[1].split(";")[0].strip()
        for part in ("noun", "verb", "adj", "adv")
        for line in (folder / f"data.{part}").read_text().splitlines()
        if "|" in line and not line.startswith(" ")
    ]
    tokenizer.no_padding()
    tokenizer.enable_truncation(MAX_TOKENS)
    distinct = sorted({tuple(encoding.ids) for encoding in tokenizer.encode_batch(texts)})
    random.Random(1).shuffle(distinct)
    return distinct[:COUNT]


def embed(model, texts):
    """Averages the token vectors. A batch has texts of one length, so it needs no padding."""
    vectors = numpy.zeros((len(texts), WIDTH), "<f4")
    for length in range(1, MAX_TOKENS + 1):
        rows = [row for row, text in enumerate(texts) if len(text) == length]
        for start in range(0, len(rows), BATCH):
            batch = rows[start : start + BATCH]
            vectors[batch] = model(numpy.array([texts[row] for row in batch], numpy.int64)).mean(axis=1)
    return vectors


def main(wordnet, output):
    output.mkdir(parents=True, exist_ok=True)
    # Both models have BERT's uncased vocabulary.
    texts = definitions(wordnet, Tokenizer.from_file(hf_hub_download("Xenova/all-MiniLM-L6-v2", "tokenizer.json")))
    for repository, load in MODELS.items():
        print(f"embedding {len(texts)} definitions with {repository}", flush=True)
        embed(load(repository), texts).tofile(output / f"{repository.split('/')[1]}.f32")


main(Path(sys.argv[1]), Path(sys.argv[2]))
