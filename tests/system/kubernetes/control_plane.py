"""A real Kubernetes control plane in a private network. Everything that the calling thread starts is inside it."""

import contextlib
import http.client
import json
import os
import pathlib
import secrets
import ssl
import subprocess
import threading
import time

from container import CLONE_NEWNET, call, unshare_mounts
from networks import ip
from waiting import eventually

ADDRESS, PORT = "10.79.0.1", 6443
CONTROLLERS = (
    "statefulset,deployment,replicaset,job,cronjob,disruption,endpointslice,garbagecollector,namespace,serviceaccount,"
    "persistentvolume-binder,pvc-protection,root-ca-cert-publisher"
)


@contextlib.contextmanager
def private_network(hosts: pathlib.Path):
    """The file `hosts` takes the place of the cluster's DNS."""
    with contextlib.ExitStack() as undo:
        outside = undo.enter_context(open("/proc/thread-self/ns/net"))
        unshare_mounts()
        call("unshare", CLONE_NEWNET)
        undo.callback(call, "setns", outside.fileno(), CLONE_NEWNET)
        hosts.write_text("127.0.0.1 localhost\n")
        pathlib.Path("/run/netns").mkdir(exist_ok=True)
        for options, target in ((["--bind", hosts], "/etc/hosts"), (["-t", "tmpfs", "none"], "/run/netns")):
            subprocess.run(["mount", *options, target], check=True)
            undo.callback(subprocess.run, ["umount", "--lazy", "--recursive", target])
        ip("link", "set", "lo", "up")
        # Without an address of its own, a bridge changes it when a pod leaves.
        ip("link", "add", "pods", "address", "02:00:00:00:00:01", "type", "bridge")
        ip("address", "add", f"{ADDRESS}/16", "dev", "pods")
        ip("link", "set", "pods", "up")
        yield


class ApiError(Exception):
    pass


class ControlPlane:
    def __init__(self, directory: pathlib.Path):
        self.directory, self.token = directory, secrets.token_hex(16)
        self.config, self.local, self.processes = directory / "config", threading.local(), []
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.tls.check_hostname, self.tls.verify_mode = False, ssl.CERT_NONE

    def start(self) -> None:
        (self.directory / "tokens").write_text(f"{self.token},admin,1,system:masters\n")
        subprocess.run(["openssl", "genrsa", "-out", self.directory / "key", "2048"], check=True, capture_output=True)
        server = {"server": f"https://{ADDRESS}:{PORT}", "insecure-skip-tls-verify": True}
        self.config.touch(0o600)
        self.config.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": server}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
        }))
        self.spawn("etcd")
        self.spawn(
            "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", f"--advertise-address={ADDRESS}", "--cert-dir=.",
            "--endpoint-reconciler-type=none", "--token-auth-file=tokens", "--authorization-mode=RBAC",
            "--service-account-issuer=test", "--service-account-key-file=key", "--service-account-signing-key-file=key",
            "--service-cluster-ip-range=10.80.0.0/16", "--disable-admission-plugins=TaintNodesByCondition",
            "--enable-admission-plugins=OwnerReferencesPermissionEnforcement",
            "--feature-gates=PodTopologyLabelsAdmission=true",
        )
        # The controller manager exits if the API server is not healthy within ten seconds.
        eventually(lambda: self.request("GET", "/readyz"), equals={}, ignoring=ApiError, interval_s=0.5)
        common = ["--kubeconfig=config", "--secure-port=0", "--leader-elect=false"]
        self.spawn("kube-scheduler", *common)
        self.spawn("kube-controller-manager", *common, f"--controllers={CONTROLLERS}", "--root-ca-file=apiserver.crt",
                   "--pvclaimbinder-sync-period=1s")

    def spawn(self, *command: str) -> None:
        with (self.directory / f"{command[0]}.log").open("w") as log:
            self.processes.append(subprocess.Popen(
                ["setpriv", "--pdeathsig=KILL", *command], cwd=self.directory, stdout=log, stderr=log,
                env={"PATH": os.environ["PATH"], "GOGC": "400"},
            ))

    def close(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()

    def watch(self, path: str) -> dict[str, dict]:
        """Returns the objects by their UIDs, and keeps them current until the API server stops."""
        objects = {}

        def follow() -> None:
            connection = http.client.HTTPSConnection(ADDRESS, PORT, context=self.tls)
            with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
                query = "?watch=1&resourceVersion=0&timeoutSeconds=7200"
                connection.request("GET", path + query, headers={"Authorization": f"Bearer {self.token}"})
                for event in map(json.loads, connection.getresponse()):
                    objects[uid := event["object"]["metadata"]["uid"]] = event["object"]
                    if event["type"] == "DELETED":
                        del objects[uid]

        threading.Thread(target=follow, daemon=True).start()
        return objects

    def request(self, method: str, path: str, body: dict | None = None) -> dict:
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        # The server closes a connection that has been idle for 90 seconds.
        if time.monotonic() > getattr(self.local, "expiry", 0):
            self.local.connection = http.client.HTTPSConnection(ADDRESS, PORT, context=self.tls)
        connection, self.local.expiry = self.local.connection, time.monotonic() + 20
        try:
            headers = {"Authorization": f"Bearer {self.token}", "Content-Type": kind}
            connection.request(method, path, body and json.dumps(body), headers)
            response = connection.getresponse()
            text = response.read()
        except (OSError, http.client.HTTPException) as error:
            connection.close()
            raise ApiError(f"{method} {path}: {error!r}") from error
        if response.status >= 300:
            raise ApiError(f"{method} {path}: {text.decode()}")
        return {} if text == b"ok" else json.loads(text)
