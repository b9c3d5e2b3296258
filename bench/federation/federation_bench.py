"""Measures a federated topic beside CometBFT's kvstore, and prints Markdown tables.

Every member submits an equal share of incompressible 1 kB records. CometBFT gets 100 of them as one transaction. Both
fsync votes and blocks. CPU time is that of all servers, so for DLog it includes each firm's node. It excludes the
clients, whose one Python thread may limit DLog's MB/s. CometBFT's includes decoding its RPC's JSON, and the kvstore's
second copy of the data. DLog has its default settings, with one core for each node. CometBFT has its defaults, except
for the throttles in `COMETBFT_SETTINGS` and blocks as large as DLog's.
"""

import argparse
import base64
import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import re
import statistics
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests/support"))

import confluent_kafka  # noqa: E402
from federations import TOPIC, Federation, cometbft  # noqa: E402
from node import exact_cpu_s, free_port  # noqa: E402
from waiting import eventually  # noqa: E402

RECORD_BYTES, BATCH_RECORDS = 1000, 100
PATIENCE_S = 1200
# Its default pauses and rate limits would only slow it down. No client here searches transactions.
COMETBFT_SETTINGS = {"timeout_commit": '"0s"', "peer_gossip_sleep_duration": '"5ms"', "flush_throttle_timeout": '"1ms"',
                     "send_rate": 10**9, "recv_rate": 10**9, "indexer": '"null"', "log_level": '"error"',
                     "pex": "false", "create_empty_blocks": "false", "allow_duplicate_ip": "true",
                     "addr_book_strict": "false"}


def payload(size: int) -> bytes:
    """Random bytes without the two separators of the kvstore."""
    return os.urandom(size).replace(b"=", b"a").replace(b":", b"b")


def resident_mb(pid: int) -> float:
    return int(re.search(r"VmRSS:\s+(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[1]) / 1000


class Dlog(contextlib.ExitStack):
    def __init__(self, folder: pathlib.Path, members: int):
        super().__init__()
        self.firms = self.enter_context(Federation(folder, members)).firms
        self.pids = [pid for firm in self.firms for pid in (firm.node.pid, firm.process.pid)]
        self.producers = [confluent_kafka.Producer({"bootstrap.servers": firm.node.bootstrap, "linger.ms": 0,
                                                    "enable.idempotence": True, "log_level": 0}) for firm in self.firms]
        self.consumer = confluent_kafka.Consumer({"bootstrap.servers": self.firms[0].node.bootstrap, "group.id": "b"})
        self.callback(self.consumer.close)
        self.consumer.assign([confluent_kafka.TopicPartition(TOPIC, 0, 0)])
        self.records = 0

    def commit_one(self) -> None:
        self.producers[0].produce(f"{TOPIC}.out", payload(RECORD_BYTES))
        assert self.consumer.poll(PATIENCE_S).error() is None
        self.records += 1

    def load(self, batches: int) -> None:
        self.consumer.unassign()
        for _ in range(batches):
            for producer in self.producers:
                data = payload(RECORD_BYTES * BATCH_RECORDS)
                producer.poll(0)
                while len(producer) > 50_000:
                    producer.poll(0.01)
                for start in range(0, len(data), RECORD_BYTES):
                    producer.produce(f"{TOPIC}.out", data[start : start + RECORD_BYTES])
        for producer in self.producers:
            producer.flush(PATIENCE_S)
        self.records += batches * BATCH_RECORDS * len(self.firms)
        for firm in self.firms:
            eventually(lambda: firm.status()["end_offset"], equals=self.records, wait_s=PATIENCE_S, interval_s=0.1)


class CometBft(contextlib.ExitStack):
    def __init__(self, folder: pathlib.Path, members: int):
        super().__init__()
        program = cometbft()
        subprocess.run([*program, "testnet", "--v", str(members), "--o", folder, "--home", folder / "home"],
                       check=True, capture_output=True)
        homes = [folder / f"node{number}" for number in range(members)]
        self.ports, peer_ports = ([free_port() for _ in homes] for _ in range(2))
        ids = [subprocess.check_output([*program, "show-node-id", "--home", home], text=True).strip() for home in homes]
        peers = ",".join(f"{node}@127.0.0.1:{port}" for node, port in zip(ids, peer_ports))
        self.pids = []
        for home, port, peer_port in zip(homes, self.ports, peer_ports):
            config = home / "config/config.toml"
            text = config.read_text()
            for name, value in COMETBFT_SETTINGS.items():
                text, count = re.subn(rf"(?m)^{name} = .*", f"{name} = {value}", text)
                assert count == 1, name
            config.write_text(text)
            genesis = json.loads((home / "config/genesis.json").read_text())
            genesis["consensus_params"]["block"]["max_bytes"] = str(16 << 20)
            (home / "config/genesis.json").write_text(json.dumps(genesis))
            process = self.enter_context(subprocess.Popen(
                [*program, "start", "--home", home, "--proxy_app", "persistent_kvstore",
                 "--p2p.persistent_peers", peers, "--p2p.laddr", f"tcp://127.0.0.1:{peer_port}",
                 "--rpc.laddr", f"tcp://127.0.0.1:{port}"],
                stdout=subprocess.DEVNULL))
            self.callback(process.kill)
            self.pids.append(process.pid)
        for port in self.ports:
            eventually(lambda: int(self.call(port, "status")["result"]["sync_info"]["latest_block_height"]) > 0,
                       ignoring=OSError)
        self.transactions = 0

    @staticmethod
    def call(port: int, method: str, **parameters: str) -> dict:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE_S)) as connection:
            request = {"jsonrpc": "2.0", "id": 1, "method": method, "params": parameters}
            connection.request("POST", "/", json.dumps(request))
            return json.load(connection.getresponse())

    def send(self, port: int, method: str, size: int) -> None:
        transaction = base64.b64encode(payload(16) + b"=" + payload(size - 17)).decode()
        while "error" in (response := self.call(port, method, tx=transaction)):
            assert re.search("mempool is full|rechecking", response["error"]["data"]), response
            time.sleep(0.2)

    def commit_one(self) -> None:
        self.send(self.ports[0], "broadcast_tx_commit", RECORD_BYTES)
        self.transactions += 1

    def load(self, batches: int) -> None:
        def submit(port: int) -> None:
            for _ in range(batches):
                self.send(port, "broadcast_tx_sync", RECORD_BYTES * BATCH_RECORDS)

        with concurrent.futures.ThreadPoolExecutor(len(self.ports)) as pool:
            list(pool.map(submit, self.ports))
        self.transactions += batches * len(self.ports)
        for port in self.ports:
            eventually(lambda: json.loads(self.call(port, "abci_info")["result"]["response"]["data"])["size"],
                       until=self.transactions.__le__, wait_s=PATIENCE_S, interval_s=0.1)


def measure(system: type, members: int, megabytes: int) -> dict[str, float]:
    with tempfile.TemporaryDirectory() as folder, system(pathlib.Path(folder), members) as running:
        latencies_ms = []
        for _ in range(11):
            time.sleep(members / 8)  # CometBFT follows each block with an empty one.
            start = time.perf_counter()
            running.commit_one()
            latencies_ms.append(1000 * (time.perf_counter() - start))
        batches = max(1, megabytes * 1_000_000 // (RECORD_BYTES * BATCH_RECORDS * members))
        sent_mb = batches * members * RECORD_BYTES * BATCH_RECORDS / 1e6
        start, cpu_s = time.perf_counter(), sum(map(exact_cpu_s, running.pids))
        running.load(batches)
        wall_s, cpu_s = time.perf_counter() - start, sum(map(exact_cpu_s, running.pids)) - cpu_s
        return {"MB per CPU-second": sent_mb / cpu_s, "MB/s": sent_mb / wall_s, "first commit, ms": latencies_ms[0],
                "median commit, ms": statistics.median(latencies_ms[1:]), "slowest commit, ms": max(latencies_ms[1:]),
                "memory per member, MB": sum(map(resident_mb, running.pids)) / members}


def compare(sizes: list[int], megabytes: int) -> None:
    print("| members | MB | measure | DLog | CometBFT | DLog ÷ CometBFT |\n| ---: | ---: | --- | ---: | ---: | ---: |")
    for members in sizes:
        # The work grows with the number of members.
        size = megabytes * 4 // members
        ours, theirs = measure(Dlog, members, size), measure(CometBft, members, size)
        for name in ours:
            print(f"| {members} | {size} | {name} | {ours[name]:.1f} | {theirs[name]:.1f} "
                  f"| {ours[name] / theirs[name]:.2f} |", flush=True)


def track_memory(blocks: int) -> None:
    """Four members decide blocks as fast as they can, while a producer writes to one."""
    print("\n| height | seconds | member, MB | node, MB |\n| ---: | ---: | ---: | ---: |")
    settings = {"block.idle.ms": 1}
    with tempfile.TemporaryDirectory() as folder, Federation(pathlib.Path(folder), 4, settings) as federation:
        firm, start = federation[0], time.monotonic()
        producer = confluent_kafka.Producer({"bootstrap.servers": firm.node.bootstrap})
        for height in (blocks // 100, blocks // 10, blocks // 2, blocks):
            while firm.status()["height"] < height:
                producer.produce(f"{TOPIC}.out", payload(RECORD_BYTES))
                producer.poll(0)
                time.sleep(0.1)
            print(f"| {height} | {time.monotonic() - start:.0f} | {resident_mb(firm.process.pid):.1f} "
                  f"| {resident_mb(firm.node.pid):.1f} |", flush=True)
        producer.flush(PATIENCE_S)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--members", default="4,7,16", help="the sizes to compare; empty for none")
    parser.add_argument("--mb", type=int, default=200, help="the data for four members")
    parser.add_argument("--blocks", type=int, default=100_000, help="the blocks over which to track memory; 0 for none")
    options = parser.parse_args()
    if options.members:
        compare([int(size) for size in options.members.split(",")], options.mb)
    if options.blocks:
        track_memory(options.blocks)


if __name__ == "__main__":
    main()
