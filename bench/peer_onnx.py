"""A publisher's BERT or RoBERTa in ONNX Runtime, in floats and in 8 bits.

The graph is written from the publisher's weights with the fused operators that ONNX Runtime's own
optimizer for transformers would give it, so that no exporter is needed and the peer is at its best.
"""

from __future__ import annotations

import json
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import numpy as np
import onnx
import onnxruntime
from huggingface_hub import hf_hub_download
from onnx import TensorProto, helper, numpy_helper
from onnxruntime.quantization import QuantType, quantize_dynamic
from safetensors.numpy import load_file
from tokenizers import ByteLevelBPETokenizer, Tokenizer, processors

MICROSOFT = "com.microsoft"
Weights = dict[str, np.ndarray]
Config = dict[str, Any]


class Graph:
    def __init__(self, weights: Weights, config: Config) -> None:
        self.weights, self.config = weights, config
        self.nodes: list[onnx.NodeProto] = []
        self.constants: list[onnx.TensorProto] = []

    def node(self, op: str, *inputs: str | np.ndarray, **attributes: object) -> str:
        names = []
        for given in inputs:
            if isinstance(given, np.ndarray):
                self.constants.append(numpy_helper.from_array(given, f"c{len(self.constants)}"))
                given = self.constants[-1].name
            names.append(given)
        output = f"n{len(self.nodes)}"
        self.nodes.append(helper.make_node(op, names, [output], output, **attributes))
        return output

    def add_norm(self, x: str, residual: str, name: str, *bias: np.ndarray) -> str:
        w = self.weights
        return self.node("SkipLayerNormalization", x, residual, w[f"{name}.LayerNorm.weight"],
                         w[f"{name}.LayerNorm.bias"], *bias, domain=MICROSOFT,
                         epsilon=self.config["layer_norm_eps"])

    def output(self, x: str, residual: str, name: str) -> str:
        x = self.node("MatMul", x, self.weights[f"{name}.dense.weight"].T)
        return self.add_norm(x, residual, name, self.weights[f"{name}.dense.bias"])

    def layer(self, x: str, name: str) -> str:
        w = self.weights
        parts = [f"{name}.attention.self.{part}" for part in ("query", "key", "value")]
        attended = self.node("Attention", x, np.hstack([w[f"{p}.weight"].T for p in parts]),
                             np.hstack([w[f"{p}.bias"] for p in parts]), "lengths",
                             domain=MICROSOFT, num_heads=self.config["num_attention_heads"])
        x = self.output(attended, x, f"{name}.attention.output")
        wide = self.node("MatMul", x, w[f"{name}.intermediate.dense.weight"].T)
        wide = self.node("BiasGelu", wide, w[f"{name}.intermediate.dense.bias"], domain=MICROSOFT)
        return self.output(wide, x, f"{name}.output")

    def model(self) -> onnx.ModelProto:
        """It gives the final state of each token."""
        words, types, positions = (
            self.node("Gather", self.weights[f"embeddings.{name}_embeddings.weight"], name)
            for name in ("word", "token_type", "position"))
        x = self.add_norm(self.node("Add", words, types), positions, "embeddings")
        for i in range(self.config["num_hidden_layers"]):
            x = self.layer(x, f"encoder.layer.{i}")
        inputs = [helper.make_tensor_value_info(name, TensorProto.INT32, ["texts", "tokens"])
                  for name in ("word", "token_type", "position")]
        inputs.append(helper.make_tensor_value_info("lengths", TensorProto.INT32, ["texts"]))
        output = helper.make_tensor_value_info(x, TensorProto.FLOAT, None)
        return helper.make_model(
            helper.make_graph(self.nodes, "encoder", inputs, [output], self.constants),
            opset_imports=[helper.make_opsetid("", 17), helper.make_opsetid(MICROSOFT, 1)],
            ir_version=9)


def tokenizer_of(name: str, config: Config) -> Tokenizer:
    if config["model_type"] == "bert":
        return Tokenizer.from_file(hf_hub_download(name, "tokenizer.json"))
    made = ByteLevelBPETokenizer(*(hf_hub_download(name, f) for f in ("vocab.json", "merges.txt")))
    made.post_processor = processors.RobertaProcessing(("</s>", 2), ("<s>", 0))
    return made


class OnnxEncoder:
    def __init__(self, name: str, cache: Path) -> None:
        self.config = json.loads(Path(hf_hub_download(name, "config.json")).read_text())
        prefix = self.config["model_type"] + "."
        self.weights = {key.removeprefix(prefix): value for key, value in
                        load_file(hf_hub_download(name, "model.safetensors")).items()}
        self.tokenizer = tokenizer_of(name, self.config)
        self.tokenizer.no_truncation()
        self.tokenizer.no_padding()
        self.files = {bits: cache / "onnx" / f"{name}-{bits}.onnx" for bits in (32, 8)}
        if not self.files[8].exists():
            self.files[8].parent.mkdir(parents=True, exist_ok=True)
            onnx.save(Graph(self.weights, self.config).model(), self.files[32])
            quantize_dynamic(self.files[32], self.files[8], weight_type=QuantType.QInt8,
                             per_channel=True, reduce_range=True,
                             op_types_to_quantize=["MatMul", "Attention"],
                             extra_options={"DefaultTensorType": TensorProto.FLOAT})

    def session(self, bits: int) -> onnxruntime.InferenceSession:
        options = onnxruntime.SessionOptions()
        options.intra_op_num_threads = 1
        return onnxruntime.InferenceSession(self.files[bits], options)

    def states(self, session: onnxruntime.InferenceSession, texts: Sequence[tuple[str, ...]],
               batch: int) -> list[np.ndarray]:
        """The tokens' final states for each text, or pair of texts. Texts of like length share a
        batch, so that little of it is padding."""
        encoded = [self.tokenizer.encode(*text) for text in texts]
        order = sorted(range(len(texts)), key=lambda i: len(encoded[i]))
        first = 2 if self.config["model_type"] == "roberta" else 0
        found = {}
        for at in range(0, len(order), batch):
            group = [encoded[i] for i in order[at:at + batch]]
            lengths = np.array([len(e) for e in group], np.int32)
            words, types = np.zeros((2, len(group), lengths[-1]), np.int32)
            for row, e in enumerate(group):
                words[row, :len(e)], types[row, :len(e)] = e.ids, e.type_ids
            positions = np.tile(np.arange(lengths[-1], dtype=np.int32) + first, (len(group), 1))
            states = session.run(None, {"word": words, "token_type": types, "position": positions,
                                        "lengths": lengths})[0]
            for i, state, length in zip(order[at:], states, lengths):
                found[i] = state[:length]
        return [found[i] for i in range(len(texts))]
