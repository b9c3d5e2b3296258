"""One rank of a training job. Arguments: JSON with the client's options, the layout, and the step at which to die."""

import json
import os
import signal
import sys

import dlog
import torch
import torch.distributed as dist
import torch.distributed.checkpoint as dcp
from dlog import tensors
from dlog.tensors.torch import CheckpointReader, CheckpointWriter, RendezvousStore
from torch.distributed.checkpoint.state_dict import get_state_dict, set_state_dict
from torch.distributed.tensor import DTensor
from torch.distributed.tensor.parallel import ColwiseParallel, RowwiseParallel, parallelize_module

STEPS = 30


def new_model():
    torch.manual_seed(0)
    return torch.nn.Sequential(torch.nn.Linear(64, 32), torch.nn.ReLU(), torch.nn.Linear(32, 10)).double()


class DyingWriter(CheckpointWriter):
    """Dies when all ranks have written their shards, and before the commit."""

    def finish(self, metadata, results):
        os.killpg(0, signal.SIGKILL)


def train(data, runs, mesh=None, dies_at=None):
    """Returns the global loss of each step that it has run."""
    model = new_model()
    replicas = mesh["data"] if mesh else None
    if mesh and mesh["tensor"].size() > 1:
        parallelize_module(model, mesh["tensor"], {"0": ColwiseParallel(), "2": RowwiseParallel()})
    optimizer = torch.optim.Adam(model.parameters(), 0.01)
    place = {"rank": replicas.get_local_rank(), "world_size": replicas.size()} if mesh else {}
    loader = tensors.Loader(tensors.ArraySource(data, ["images", "labels"]), 128, **place)

    def state():
        return dict(zip(("model", "optimizer"), get_state_dict(model, optimizer), strict=True), loader=loader)

    def average(tensor):
        if replicas:
            local = tensor.to_local() if isinstance(tensor, DTensor) else tensor
            dist.all_reduce(local, group=replicas.get_group())
            local /= replicas.size()
        return tensor

    if "checkpoint" in (snapshot := runs.snapshot()):
        dcp.load(saved := state(), storage_reader=CheckpointReader(snapshot))
        set_state_dict(model, optimizer, model_state_dict=saved["model"], optim_state_dict=saved["optimizer"])
    losses = {}
    while True:
        for batch in loader:
            scores = model(torch.from_dlpack(batch["images"]))
            loss = torch.nn.functional.cross_entropy(scores, torch.from_dlpack(batch["labels"]))
            optimizer.zero_grad()
            loss.backward()
            with torch.no_grad():
                for parameter in model.parameters():
                    average(parameter.grad)
            optimizer.step()
            step = loader.epoch * len(loader) + loader.step
            losses[step] = average(loss.detach().clone()).item()
            if step == STEPS:
                return losses
            if step % 10 == 0:
                dcp.save(state(), storage_writer=(DyingWriter if step == dies_at else CheckpointWriter)(runs))


def reshard_stages(runs, rank):
    """Saves a layer on each of two pipeline stages, and loads both layers in tensor-parallel halves."""
    model = new_model()
    stage = {key: value + 1 for key, value in model.state_dict().items() if key.startswith("02"[rank // 2])}
    dcp.save(stage, storage_writer=CheckpointWriter(runs, "stages"))
    mesh = dist.init_device_mesh("cpu", (2, 2), mesh_dim_names=("data", "tensor"))
    parallelize_module(model, mesh["tensor"], {"0": ColwiseParallel(), "2": RowwiseParallel()})
    dcp.load(loaded := model.state_dict(), storage_reader=CheckpointReader(runs.snapshot(), "stages"))
    assert all(torch.equal(loaded[key].full_tensor(), value + 1) for key, value in new_model().state_dict().items())


def main(options, layout, dies_at, rank):
    client = dlog.connect(**options)
    dist.init_process_group("gloo", store=RendezvousStore(client, str(layout)), rank=rank, world_size=4)
    mesh = dist.init_device_mesh("cpu", tuple(layout), mesh_dim_names=("data", "tensor"))
    losses = train(client.dataset("digits"), client.dataset("interrupted"), mesh, dies_at)
    reshard_stages(client.dataset("interrupted"), rank)
    print(json.dumps(losses))
    dist.destroy_process_group()


if __name__ == "__main__":
    main(*json.loads(sys.argv[1]))
