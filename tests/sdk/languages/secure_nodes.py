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
    """Each node has a second Kafka listener, and PostgreSQL and HTTP listeners, that require TLS and SCRAM."""

    def start(self, number, known):
        self.plain_port = free_port()
        self.settings["listen"] = f"127.0.0.1:{self.plain_port},sasl+tls://127.0.0.1:{free_port()}"
        self.settings["postgres"] = f"sasl+tls://127.0.0.1:{free_port()}"
        self.settings["http"] = f"sasl+tls://127.0.0.1:{free_port()}"
        super().start(number, known)

    def place(self, number):
        return {"port": self.plain_port}

    def options(self, number):
        return {"address": self.nodes[number].settings["listen"].rpartition("/")[2]}
