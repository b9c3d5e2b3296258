"""Hands decoded arrays to other frameworks through DLPack. Each framework is imported on first use."""

from typing import Any, Literal, get_args

import numpy as np

from ..errors import UsageError
from ._tensor import EXTENDED_DTYPES, Array, Selection, Tensor, as_array

type Framework = Literal["numpy", "torch", "jax", "tensorflow", "onnxruntime"]


def _bits(array: Array) -> Array:
    """NumPy cannot export the extended types through DLPack."""
    return array.view(f"u{array.itemsize}") if array.dtype.name in EXTENDED_DTYPES else array


def _to_torch(array: Array) -> Any:
    import torch

    return torch.from_dlpack(_bits(array)).view(getattr(torch, array.dtype.name))


def _to_jax(array: Array, device: Any) -> Any:
    import jax

    if jax.dtypes.canonicalize_dtype(array.dtype) != array.dtype:
        raise UsageError(f"JAX would truncate {array.dtype} to 32 bits; enable jax_enable_x64")
    shared = (
        jax.device_put(array, jax.devices("cpu")[0]) if _bits(array) is not array else jax.dlpack.from_dlpack(array)
    )
    return shared if device is None else jax.device_put(shared, device)


def _to_tensorflow(array: Array, device: Any) -> Any:
    import tensorflow

    shared = tensorflow.experimental.dlpack.from_dlpack(_bits(array).__dlpack__())
    if _bits(array) is not array:
        shared = tensorflow.bitcast(shared, tensorflow.as_dtype(array.dtype))
    if device is None:
        return shared
    with tensorflow.device(device):
        return tensorflow.identity(shared)


def _to_onnxruntime(array: Array, device: Any) -> Any:
    import onnxruntime

    if _bits(array) is not array:
        raise UsageError(f"{array.dtype} cannot be passed to ONNX Runtime; read it with NumPy and convert it")
    if device in (None, "cpu"):
        return onnxruntime.OrtValue.from_dlpack(array)
    kind, _, number = str(device).partition(":")
    return onnxruntime.OrtValue.ortvalue_from_numpy(array, kind, int(number or 0))


def read(
    tensor: Tensor, framework: Framework, selection: Selection = ..., *, device: Any = None, pin_memory: bool = False
) -> Any:
    """Reads a selection as the framework's tensor. In main memory, it is not copied after decoding.

    Args:
        device: A device in the framework's own notation. The framework allocates there and copies.
        pin_memory: Decodes into page-locked memory from PyTorch's allocator.
    """
    if framework not in get_args(Framework.__value__):
        raise UsageError(f"unknown framework {framework!r}: expected one of {get_args(Framework.__value__)}")
    if pin_memory and framework != "torch":
        raise UsageError('pin_memory needs the framework "torch"')
    if framework == "numpy" and device in (None, "cpu"):
        return tensor[selection]
    if tensor.dtype.kind not in "biufc" and tensor.dtype.name not in EXTENDED_DTYPES:
        raise UsageError(f"DLPack has no type for {tensor.name!r}, which is {tensor.dtype}")
    if framework == "torch":
        import torch

        if pin_memory:
            result = torch.empty(tensor._select(selection)[1], dtype=getattr(torch, tensor.dtype.name), pin_memory=True)
            read_into(tensor, result, selection)
        else:
            result = _to_torch(tensor[selection])
        return result if device is None else result.to(device, non_blocking=pin_memory)
    converters = {"jax": _to_jax, "tensorflow": _to_tensorflow, "onnxruntime": _to_onnxruntime}
    if framework not in converters:
        raise UsageError(f"cannot read for the framework {framework!r} on the device {device!r}")
    return converters[framework](tensor[selection], device)


def read_into(tensor: Tensor, out: Any, selection: Selection = ...) -> None:
    """Decodes a selection into `out`, which must have its shape and type. After an error, `out` may be half written.

    `out` is a NumPy array, a PyTorch tensor, or another writable DLPack tensor in main memory, with any strides. A
    PyTorch tensor on another device is filled through main memory.

    Raises:
        UsageError: The shape or type differs, or `out` is immutable, like the tensors of JAX and TensorFlow.
    """
    selectors, shape = tensor._select(selection)
    is_torch = hasattr(out, "detach")
    if is_torch and out.device.type != "cpu":
        staged = out.new_empty(out.shape, device="cpu")
        read_into(tensor, staged, selection)
        out.detach().copy_(staged)
        return
    if is_torch and (out.is_conj() or out.is_neg()):
        raise UsageError("cannot read into a lazily conjugated or negated view")
    try:
        target = as_array(out) if is_torch or isinstance(out, np.ndarray) else np.from_dlpack(out)
    except (AttributeError, BufferError, RuntimeError, TypeError) as error:
        raise UsageError(f"cannot read into {type(out).__name__}: {error}") from error
    if not target.flags.writeable:
        raise UsageError(f"cannot read into an immutable {type(out).__name__}; use read() instead")
    if (target.shape, target.dtype) != (shape, tensor.dtype):
        raise UsageError(
            f"the selection of {tensor.name!r} is {shape} {tensor.dtype}, but `out` is {target.shape} {target.dtype}"
        )
    if target.size and any(length > 1 and not stride for length, stride in zip(shape, target.strides, strict=True)):
        raise UsageError("cannot read into an expanded view, whose elements share memory; pass a copy of it")
    if is_torch:
        import torch

        # Autograd must notice the change, or a pending backward pass would compute gradients from the new values.
        torch.autograd.graph.increment_version(out)
    tensor._decode_into(target, selectors)
