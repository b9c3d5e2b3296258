"""A cluster whose nodes have networks of their own, so that some can be cut off from the others. Needs root."""

import subprocess

from node import NodeCluster, is_reserved_here, new_secret


def ip(*words: str) -> None:
    subprocess.run(["ip", *words], check=True, capture_output=True)


class Networks:
    """Each node has a network namespace with two links: one to its clients, which stays, and one to the other nodes."""

    def __init__(self, count: int):
        # Another process may test with networks at the same time. Ports of these numbers are never given.
        self.tag = next(number for number in range(250) if is_reserved_here(number))
        self.count = count
        Networks.close(self)
        for plane in ("clients", "peers"):
            ip("link", "add", self.bridge(plane), "type", "bridge")
            ip("link", "set", self.bridge(plane), "up")
        ip("address", "add", f"{self.address('clients', 254)}/24", "dev", self.bridge("clients"))
        for number in range(1, count + 1):
            self.connect(number)

    def bridge(self, plane: str) -> str:
        return f"dlog{self.tag}-{plane}"

    def namespace(self, number: int) -> str:
        return f"dlog{self.tag}-{number}"

    def link(self, plane: str, number: int) -> str:
        """The end outside of the node's namespace."""
        return f"dlog{self.tag}-{plane[0]}{number}"

    def address(self, plane: str, number: int) -> str:
        return f"10.{77 if plane == 'clients' else 78}.{self.tag}.{number}"

    def connect(self, number: int) -> None:
        space = self.namespace(number)
        ip("netns", "add", space)
        ip("-n", space, "link", "set", "lo", "up")
        for plane in ("clients", "peers"):
            outside = self.link(plane, number)
            ip("link", "add", outside, "type", "veth", "peer", "name", plane, "netns", space)
            ip("link", "set", outside, "master", self.bridge(plane), "up")
            ip("-n", space, "address", "add", f"{self.address(plane, number)}/24", "dev", plane)
            ip("-n", space, "link", "set", plane, "up")

    def place(self, number: int) -> dict:
        return {"host": self.address("clients", number), "within": self.within(number)}

    def within(self, number: int) -> list[str]:
        # `ip netns exec` would also copy the mounts, and so keep other nodes' disks mounted.
        return ["nsenter", f"--net=/run/netns/{self.namespace(number)}"]

    def cut(self, number: int, plane: str = "peers") -> None:
        ip("link", "set", self.link(plane, number), "down")

    def join(self, number: int, plane: str = "peers") -> None:
        ip("link", "set", self.link(plane, number), "up")

    def blackhole(self, verb: str, sender: int, receiver: int) -> None:
        """`add` or `delete` a wrong hardware address, which drops what one node sends to another without an error."""
        entry = (self.address("peers", receiver), "dev", "peers", "lladdr", "02:00:00:00:ff:ff")
        ip("-n", self.namespace(sender), "neighbour", "replace" if verb == "add" else verb, *entry)

    def filter(self, number: int, match: str | None) -> None:
        """Drops the packets from other nodes that match an nftables expression. It replaces the previous one."""
        chain = f"chain input {{ type filter hook input priority 0; iifname peers {match} drop; }}"
        rules = "flush ruleset\n" + (f"table ip faults {{ {chain}; }}\n" if match else "")
        subprocess.run([*self.within(number), "nft", "-f", "-"], input=rules, text=True, check=True)

    def close(self) -> None:
        numbers = range(1, self.count + 1)
        # The kernel deletes a namespace's links in the background, which is too late for the next test.
        names = [["link", "delete", self.link(plane, number)] for plane in ("clients", "peers") for number in numbers]
        names += [["netns", "delete", self.namespace(number)] for number in numbers]
        names += [["link", "delete", self.bridge(plane)] for plane in ("clients", "peers")]
        for name in names:
            subprocess.run(["ip", *name], capture_output=True)


class SeparateCluster(Networks, NodeCluster):
    def __init__(self, folder, count: int = 3, settings: dict[str, str] | None = None):
        Networks.__init__(self, count)
        own = {"cluster-secret-file": str(new_secret(folder)), "anonymous-access": "true"}
        NodeCluster.__init__(self, folder, count, own | (settings or {}), steady_leaders=False)

    def peer_address(self, number: int) -> str:
        return f"{self.address('peers', number)}:9190"

    def close(self) -> None:
        try:
            NodeCluster.close(self)
        finally:
            Networks.close(self)
