"""Nodes that require TLS and SCRAM."""

from node import BINARY, NodeCluster, free_port

PASSWORD = "it's a=secret\\ "


def secure_settings(authority):
    return {"ssl-keystore-location": str(authority.issue("node")), "super-users": "User:ann"}


def add_ann(run, data, directory):
    file = directory / "password"
    file.touch(0o600)
    file.write_text(PASSWORD + "\n")
    run(BINARY, "user", "add", "ann", "--password-file", file, "--bootstrap", f"unix:{data}/dlog.sock")


class SecureCluster(NodeCluster):
    """Each node has a second Kafka listener, and a PostgreSQL listener, that require TLS and SCRAM."""

    def start(self, number, known):
        self.plain_port = free_port()
        self.settings["listen"] = f"127.0.0.1:{self.plain_port},sasl+tls://127.0.0.1:{free_port()}"
        self.settings["postgres"] = f"sasl+tls://127.0.0.1:{free_port()}"
        super().start(number, known)

    def place(self, number):
        return {"port": self.plain_port}

    def options(self, first):
        nodes = sorted(self.nodes.values(), key=lambda node: node is not self.nodes[first])
        return {
            "address": ",".join(node.settings["listen"].rpartition("/")[2] for node in nodes),
            "postgres": ",".join(node.settings["postgres"].rpartition("/")[2] for node in nodes),
            "http": ",".join(f"http://127.0.0.1:{node.http_port}" for node in nodes),
        }
