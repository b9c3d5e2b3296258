"""Stands in for the kubelet, the container runtime, the volume provisioner and DNS.

Each pod gets a new address. Its processes get the specified user, arguments, variables and volumes on a read-only
root, and its probes run. Resource limits and seccomp are not applied, and a service is only a DNS name.
"""

import base64
import contextlib
import http.client
import itertools
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import threading
import time

from control_plane import ADDRESS, PORT, ApiError, ControlPlane
from networks import ip

TICK_S = 0.3
ZONES = "abcabc"
HOSTS_BYTES = 16384
SYSTEM = ["/lib", "/lib64", "/usr/lib", "/etc/hosts", "/etc/host.conf", "/etc/nsswitch.conf"]


def now() -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())


class Deleted(Exception):
    pass


class Pod(threading.Thread):
    def __init__(self, kubelet: "Kubelet", pod: dict, number: int):
        super().__init__(daemon=True)
        self.kubelet, self.api, self.spec, self.metadata = kubelet, kubelet.api, pod["spec"], pod["metadata"]
        self.name, self.namespace = self.metadata["name"], self.metadata["namespace"]
        self.address, self.network = f"10.79.{1 + number // 250}.{1 + number % 250}", f"pod{number}"
        self.directory = kubelet.directory / f"{self.namespace}.{self.name}.{number}"
        (self.directory / "root").mkdir(parents=True)
        self.log, self.deleted = self.directory / "log", threading.Event()
        self.log.touch()
        self.process: subprocess.Popen | None = None
        self.restarts, self.last_state, self.is_ready, self.ready_since = 0, {}, False, now()
        self.security = self.spec["securityContext"]

    def call(self, method: str, path: str, body: dict | None = None) -> dict:
        return self.api.request(method, f"/api/v1/namespaces/{self.namespace}/{path}", body)

    def run(self) -> None:
        ip("netns", "add", self.network)
        ip("link", "add", self.network, "up", "master", "pods", "type", "veth", "peer", "eth0", "netns", self.network)
        ip("-n", self.network, "address", "add", f"{self.address}/16", "dev", "eth0")
        for link in ("lo", "eth0"):
            ip("-n", self.network, "link", "set", link, "up")
        try:
            codes = (self.run_container(one) for one in self.spec.get("initContainers", []) + self.spec["containers"])
            phase = "Failed" if any(codes) else "Succeeded"
            self.report(self.last_state, phase)
            self.deleted.wait()
        except Deleted:
            self.stop()
        ip("netns", "delete", self.network)
        with contextlib.suppress(ApiError):
            options = {"gracePeriodSeconds": 0, "preconditions": {"uid": self.metadata["uid"]}}
            self.call("DELETE", f"pods/{self.name}", options)

    def pause(self, seconds: float = TICK_S) -> None:
        if self.deleted.wait(seconds):
            raise Deleted

    def kill(self) -> None:
        """Kills the container's processes."""
        if self.process:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)

    def stop(self) -> None:
        if self.process:
            self.process.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                self.process.wait(self.spec["terminationGracePeriodSeconds"])
            self.kill()
            self.process.wait()

    def report(self, state: dict, phase: str = "Running", is_ready: bool = False) -> None:
        if is_ready != self.is_ready:
            self.is_ready, self.ready_since = is_ready, now()
        container = self.spec["containers"][0]
        status = {
            "phase": phase, "podIP": self.address, "podIPs": [{"ip": self.address}],
            "conditions": [{"type": "Ready", "status": str(is_ready), "lastTransitionTime": self.ready_since}],
            "containerStatuses": [{
                "name": container["name"], "image": container["image"], "imageID": "", "ready": is_ready,
                "restartCount": self.restarts, "state": state, "lastState": self.last_state,
            }],
        }
        with contextlib.suppress(ApiError):  # The pod may be gone.
            patch = {"metadata": {"uid": self.metadata["uid"]}, "status": status}
            self.call("PATCH", f"pods/{self.name}/status", patch)

    def run_container(self, container: dict) -> int:
        while True:
            try:
                if container["image"] not in self.kubelet.images:
                    raise ApiError(f"ErrImagePull: {container['image']} not found")
                self.process = self.spawn(container, self.prepare(container), self.log)
            except ApiError as error:
                self.report({"waiting": {"reason": "ContainerCreating", "message": str(error)}}, "Pending")
                self.pause(1)
                continue
            self.supervise(container)
            self.kill()
            code, self.process = self.process.returncode, None
            exited = {"exitCode": code if code >= 0 else 128 - code, "reason": "Error", "finishedAt": now(),
                      "message": self.log.read_text(errors="replace")[-2048:]}
            self.last_state = {"terminated": exited}
            if self.spec["restartPolicy"] == "Never":
                return code
            self.report({"waiting": {"reason": "CrashLoopBackOff"}})
            self.pause()
            self.restarts += 1

    def supervise(self, container: dict) -> None:
        running = {"running": {"startedAt": now()}}
        self.report(running)
        has_started, next_probe = False, 0.0
        while self.process.poll() is None:
            self.pause()
            if time.monotonic() < next_probe:
                continue
            has_started = has_started or self.probe(container, "startupProbe")
            # A pod that is not alive stays unready instead of being killed, so that a slow machine restarts nothing.
            is_ready = has_started and self.probe(container, "readinessProbe")
            is_ready = is_ready and (self.is_ready or self.probe(container, "livenessProbe"))
            if is_ready != self.is_ready:
                self.report(running, is_ready=is_ready)
            next_probe = time.monotonic() + (10 if is_ready else 0.5)

    def probe(self, container: dict, kind: str) -> bool:
        if not (probe := container.get(kind)):
            return True
        if "exec" in probe:
            return self.spawn(container, {"command": probe["exec"]["command"]}, self.directory / "probes").wait() == 0
        target = probe["httpGet"]
        port = next(port["containerPort"] for port in container["ports"] if port["name"] == target["port"])
        connection = (http.client.HTTPSConnection(self.address, port, timeout=30, context=self.api.tls)
                      if target["scheme"] == "HTTPS" else http.client.HTTPConnection(self.address, port, timeout=30))
        with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
            connection.request("GET", target["path"])
            return connection.getresponse().status == 200
        return False

    def spawn(self, container: dict, changes: dict, log: pathlib.Path) -> subprocess.Popen:
        """The first call for a container gives the whole description. A probe changes only the command."""
        base, file = self.directory / f"{container['name']}.json", self.directory / "process.json"
        if "mounts" in changes:
            base.write_text(json.dumps(changes))
            file = base
        else:
            file.write_text(json.dumps(json.loads(base.read_text()) | changes))
        with log.open("a") as output:
            command = [sys.executable, "-IS", pathlib.Path(__file__).with_name("container.py"), file]
            return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, process_group=0)

    def prepare(self, container: dict) -> dict:
        programs, entry_point = self.kubelet.images[container["image"]]
        variables = {"PATH": "/usr/bin", "KUBERNETES_SERVICE_HOST": ADDRESS, "KUBERNETES_SERVICE_PORT": str(PORT)}
        for source in container.get("envFrom", []):
            variables |= {key: value.decode() for key, value in self.secret(source["secretRef"]["name"]).items()}
        for variable in container.get("env", []):
            variables[variable["name"]] = variable.get("value") or self.field(variable["valueFrom"]["fieldRef"])
        arguments = [re.sub(r"\$\((\w+)\)", lambda name: variables[name[1]], word) for word in container["args"]]
        volumes = {volume["name"]: volume for volume in self.spec["volumes"]}
        mounts = [(path, path, True) for path in SYSTEM if os.path.exists(path)]
        mounts += [(path, path, False) for path in ("/dev", "/proc", "/sys")]
        mounts += [(str(file), f"/usr/bin/{file.name}", True) for file in programs]
        mounts += [(str(self.volume(volumes[mount["name"]])), mount["mountPath"], mount.get("readOnly", False))
                   for mount in container["volumeMounts"]]
        return {
            "command": [entry_point, *arguments], "environment": variables, "mounts": mounts,
            "root": str(self.directory / "root"), "network": f"/run/netns/{self.network}",
            "user": self.security["runAsUser"], "group": self.security["runAsGroup"],
        }

    def field(self, reference: dict) -> str:
        if label := re.fullmatch(r"metadata.labels\['(.*)'\]", reference["fieldPath"]):
            return self.metadata["labels"].get(label[1], "")
        return self.metadata[reference["fieldPath"].removeprefix("metadata.")]

    def secret(self, name: str) -> dict[str, bytes]:
        return {key: base64.b64decode(value) for key, value in self.call("GET", f"secrets/{name}")["data"].items()}

    def files(self, source: dict) -> dict[str, bytes]:
        if "projected" in source:
            return {name: text for part in source["projected"]["sources"] for name, text in self.files(part).items()}
        if "serviceAccountToken" in source:
            path = f"serviceaccounts/{self.spec['serviceAccountName']}/token"
            return {"token": self.call("POST", path, {"spec": {}})["status"]["token"].encode()}
        if "downwardAPI" in source:
            return {item["path"]: self.field(item["fieldRef"]).encode() for item in source["downwardAPI"]["items"]}
        if reference := source.get("secret"):
            data = self.secret(reference.get("secretName") or reference["name"])
        else:
            reference = source["configMap"]
            texts = self.call("GET", f"configmaps/{reference['name']}")["data"]
            data = {key: text.encode() for key, text in texts.items()}
        return {item["path"]: data[item["key"]] for item in reference.get("items", [])} or data

    def volume(self, volume: dict) -> pathlib.Path:
        group = self.security.get("fsGroup", 0)
        if claim := volume.get("persistentVolumeClaim"):
            name = self.call("GET", f"persistentvolumeclaims/{claim['claimName']}")["spec"]["volumeName"]
            directory = self.kubelet.directory / name
            (directory / "lost+found").mkdir(0o700, parents=True, exist_ok=True)
            os.chown(directory, 0, group)
            directory.chmod(0o2775)
            return directory
        directory = self.directory / f"volume-{volume['name']}"
        directory.mkdir(exist_ok=True)
        if "emptyDir" in volume:
            directory.chmod(0o777)
            return directory
        (source,) = (value for key, value in volume.items() if key != "name")
        for name, content in self.files(volume).items():
            (directory / name).write_bytes(content)
            os.chown(directory / name, 0, group)
            (directory / name).chmod(source["defaultMode"])
        return directory


class Kubelet(threading.Thread):
    def __init__(self, api: ControlPlane, directory: pathlib.Path, images: dict[str, tuple[list[pathlib.Path], str]]):
        """`images` has the files of /usr/bin and the entry point for each name."""
        super().__init__(daemon=True)
        self.api, self.directory, self.images = api, directory, images
        self.pods: dict[str, Pod] = {}
        self.numbers, self.is_closing, self.volumes = itertools.count(), threading.Event(), set()
        self.watched_pods, self.services = api.watch("/api/v1/pods"), api.watch("/api/v1/services")
        self.slices = api.watch("/apis/discovery.k8s.io/v1/endpointslices")
        resources = {"cpu": "64", "memory": "256Gi", "pods": "100"}
        for number, zone in enumerate(ZONES):
            labels = {"kubernetes.io/hostname": f"machine-{number}", "topology.kubernetes.io/zone": f"zone-{zone}"}
            api.request("POST", "/api/v1/nodes", {
                "metadata": {"name": f"machine-{number}", "labels": labels},
                "status": {"capacity": resources, "conditions": [{"type": "Ready", "status": "True"}]},
            })

    def run(self) -> None:
        while not self.is_closing.wait(TICK_S):
            with contextlib.suppress(ApiError):  # The next round repeats the request.
                self.synchronize()

    def synchronize(self) -> None:
        pods = list(self.watched_pods.values())
        scheduled = {pod["metadata"]["uid"]: pod for pod in pods if pod["spec"].get("nodeName")}
        for uid in scheduled.keys() - self.pods.keys():
            self.pods[uid] = Pod(self, scheduled[uid], next(self.numbers))
            self.pods[uid].start()
        for uid, pod in self.pods.items():
            if uid not in scheduled or "deletionTimestamp" in scheduled[uid]["metadata"]:
                pod.deleted.set()
        if len(scheduled) < len(pods):
            self.provision()
        self.publish_names()

    def provision(self) -> None:
        for claim in self.api.request("GET", "/api/v1/persistentvolumeclaims")["items"]:
            if (uid := claim["metadata"]["uid"]) not in self.volumes:
                self.api.request("POST", "/api/v1/persistentvolumes", {"metadata": {"name": f"pv-{uid}"}, "spec": {
                    "capacity": claim["spec"]["resources"]["requests"], "accessModes": claim["spec"]["accessModes"],
                    "claimRef": {key: claim["metadata"][key] for key in ("name", "namespace", "uid")},
                    "hostPath": {"path": "/unused"},
                }})
                self.volumes.add(uid)

    def publish_names(self) -> None:
        """Also does the work of external-dns."""
        lines = ["127.0.0.1 localhost"]
        external = {
            (one["metadata"]["namespace"], one["metadata"]["name"]):
                one["metadata"].get("annotations", {}).get("external-dns.alpha.kubernetes.io/hostname", "")
            for one in list(self.services.values())
        }
        for one in list(self.slices.values()):
            namespace, service = one["metadata"]["namespace"], one["metadata"]["labels"]["kubernetes.io/service-name"]
            for endpoint in (each for each in one["endpoints"] or [] if each["conditions"]["ready"]):
                names = [f"{service}.{namespace}.svc", external.get((namespace, service), "")]
                names += [f"{endpoint['hostname']}.{names[0]}"] if "hostname" in endpoint else []
                lines += [f"{endpoint['addresses'][0]} {name}" for name in names if name]
        with open("/etc/hosts", "r+") as hosts:  # Truncating it would hide all names for a moment.
            hosts.write("\n".join(lines).ljust(HOSTS_BYTES, "\n"))

    def find(self, namespace: str, prefix: str) -> list[Pod]:
        """Returns the pods that have existed, oldest first."""
        return [pod for pod in list(self.pods.values()) if pod.namespace == namespace and pod.name.startswith(prefix)]

    def close(self) -> None:
        self.is_closing.set()
        self.join()
        for pod in self.pods.values():
            pod.deleted.set()
            pod.kill()
        for pod in self.pods.values():
            pod.join()
