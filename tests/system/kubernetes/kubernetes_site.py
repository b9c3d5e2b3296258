"""The commands, load and faults that the Kubernetes tests share."""

import base64
import contextlib
import json
import os
import pathlib
import shlex
import threading

import confluent_kafka
import console
from control_plane import ApiError, ControlPlane
from kubelet import Kubelet
from node import ROOT
from waiting import PATIENCE_S, eventually

OLD, NEW, BROKEN = (f"registry.example.org/dlog:{tag}" for tag in ("1", "2", "broken"))
OPERATOR = "registry.example.org/dlog-operator:1"
GROUP = "dlog.internal/v1alpha1"


class Site:
    def __init__(self, api: ControlPlane, kubelet: Kubelet, directory: pathlib.Path):
        self.api, self.kubelet, self.directory = api, kubelet, directory
        self.environment = os.environ | {"KUBECONFIG": str(api.config), "HOME": str(directory), "LC_ALL": "C.UTF-8"}
        (directory / "deploy").symlink_to(ROOT / "deploy")

    def shell(self, command: str) -> str:
        return console.run(command, self.directory, self.environment).strip()

    def add_namespace(self, name: str) -> None:
        labels = {"pod-security.kubernetes.io/enforce": "restricted"}
        self.api.request("POST", "/api/v1/namespaces", {"metadata": {"name": name, "labels": labels}})

    def path(self, namespace: str, kind: str, name: str = "") -> str:
        return f"/apis/{GROUP}/namespaces/{namespace}/{kind.lower()}s/{name}".rstrip("/")

    def create(self, namespace: str, kind: str, name: str, /, **spec) -> None:
        resource = {"apiVersion": GROUP, "kind": kind, "metadata": {"name": name}, "spec": spec}
        self.api.request("POST", self.path(namespace, kind) + "?fieldValidation=Strict", resource)

    def change(self, namespace: str, kind: str, name: str, /, **spec) -> None:
        self.api.request("PATCH", self.path(namespace, kind, name), {"spec": spec})

    def status(self, namespace: str, kind: str, name: str) -> dict:
        return self.api.request("GET", self.path(namespace, kind, name)).get("status", {})

    def await_reason(self, namespace: str, kind: str, name: str, reason: str) -> dict[str, dict]:
        """Waits until the Ready condition of the current specification has this reason, and returns all conditions."""
        def probe() -> dict[str, dict]:
            resource = self.api.request("GET", self.path(namespace, kind, name))
            return {one["type"]: one for one in resource.get("status", {}).get("conditions", [])
                    if one["observedGeneration"] == resource["metadata"]["generation"]}

        # The API server shares the CPU with the nodes, so it is polled slowly.
        return eventually(probe, f"{kind} {name} is {reason}", ignoring=ApiError, interval_s=0.5,
                          until=lambda conditions: conditions.get("Ready", {}).get("reason") == reason)

    def secret(self, namespace: str, name: str, key: str) -> str:
        data = self.api.request("GET", f"/api/v1/namespaces/{namespace}/secrets/{name}")["data"]
        return base64.b64decode(data[key]).decode()

    def settings(self, namespace: str, cluster: str, user: str = "admin") -> dict[str, str]:
        authority = self.directory / f"{namespace}.{cluster}.crt"
        authority.write_text(self.secret(namespace, f"{cluster}-tls", "ca.crt"))
        secret = f"{cluster}-admin" if user == "admin" else f"{user}-user"
        return {
            "bootstrap.servers": f"{cluster}.{namespace}.svc:9092", "security.protocol": "sasl_ssl",
            "ssl.ca.location": str(authority), "sasl.mechanism": "SCRAM-SHA-256", "sasl.username": user,
            "sasl.password": self.secret(namespace, secret, "password"),
        }

    def dlog(self, settings: dict[str, str], words: str) -> str:
        own = dict(settings)
        address, password = own.pop("bootstrap.servers"), own.pop("sasl.password")
        flags = shlex.join(["-b", address, *(f"--setting={key}={value}" for key, value in own.items())])
        return self.shell(f"DLOG_PASSWORD={shlex.quote(password)} dlog {words} {flags}")


class Load:
    """Produces consecutive numbers until `verify`."""

    def __init__(self, settings: dict[str, str], topic: str):
        self.settings, self.topic = settings | {"log_level": 0}, topic
        self.count, self.acknowledged, self.errors, self.is_done = 0, {}, [], threading.Event()
        self.thread = threading.Thread(target=self.produce, daemon=True)
        self.thread.start()

    def produce(self) -> None:
        producer = confluent_kafka.Producer(self.settings | {"enable.idempotence": True, "linger.ms": 200})
        while not self.is_done.wait(0.05):
            producer.produce(self.topic, str(self.count), on_delivery=self.delivered)
            self.count += 1
            producer.poll(0)
        producer.flush(PATIENCE_S)

    def delivered(self, error, message) -> None:
        if error:
            self.errors.append(error)
        else:
            self.acknowledged[message.partition(), message.offset()] = message.value()

    def stop(self) -> None:
        self.is_done.set()
        self.thread.join()

    def verify(self, settings: dict[str, str] | None = None) -> None:
        """Every record was acknowledged, and is stored exactly once, at its acknowledged offset."""
        self.stop()
        assert not self.errors and 0 < self.count == len(self.acknowledged)
        own = {"group.id": "verifier", "enable.auto.commit": False}
        with contextlib.closing(confluent_kafka.Consumer((settings or self.settings) | own)) as consumer:
            partitions = {partition for partition, _ in self.acknowledged}
            consumer.assign([confluent_kafka.TopicPartition(self.topic, number, 0) for number in partitions])
            stored = {}

            def read() -> bool:
                stored.update({(one.partition(), one.offset()): one.value()
                               for one in consumer.consume(10000, 0.5) if not one.error()})
                return self.acknowledged.keys() <= stored.keys()

            eventually(read, "all records are read")
        assert stored == self.acknowledged


class Killer(threading.Thread):
    """Kills the operator when it first starts each action on each node, and again when it first finishes it."""

    def __init__(self, kubelet: Kubelet, namespace: str):
        super().__init__(daemon=True)
        self.pod, self.seen, self.is_done = kubelet.find(namespace, "dlog-operator")[-1], set(), threading.Event()
        self.log = self.pod.log.open()
        self.log.seek(0, os.SEEK_END)
        self.start()

    def run(self) -> None:
        while not self.is_done.wait(0.02):
            for line in self.log.readlines():
                if '"msg":"step ' not in line or not line.endswith("\n"):
                    continue
                entry = json.loads(line)
                if (step := (entry["action"], entry["msg"], entry["node"])) not in self.seen:
                    self.seen.add(step)
                    self.pod.kill()

    def close(self) -> None:
        self.is_done.set()
        self.join()
        self.log.close()

    def actions(self) -> set[str]:
        return {action for action, _, _ in self.seen}
