"""An authority, and certificates that it signs, made by the openssl program."""

import pathlib
import subprocess

# The optional component, which has ML-KEM and ML-DSA.
NEW_OPENSSL = pathlib.Path(__file__).resolve().parents[2] / ".cache/openssl/bin/openssl"


def openssl(*words: object) -> None:
    subprocess.run(["openssl", *map(str, words)], check=True, capture_output=True)


class Authority:
    def __init__(self, folder: pathlib.Path, name: str = "authority"):
        folder.mkdir(parents=True, exist_ok=True)
        self.folder, self.certificate, self.key = folder, folder / f"{name}.crt", folder / f"{name}.key"
        openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", 2,
                "-subj", f"/CN={name}", "-addext", "keyUsage=keyCertSign,cRLSign", "-keyout", self.key,
                "-out", self.certificate)

    def settings(self, name: str, host: str = "IP:127.0.0.1") -> dict[str, str]:
        """Those of a node that it signs a certificate for."""
        certificate, key, request = (self.folder / f"{name}.{end}" for end in ("crt", "key", "csr"))
        names = self.folder / f"{name}.names"
        names.write_text(f"subjectAltName={host}\n")
        openssl("req", "-newkey", "ed25519", "-nodes", "-subj", f"/CN={name}", "-keyout", key, "-out", request)
        openssl("x509", "-req", "-in", request, "-CA", self.certificate, "-CAkey", self.key, "-days", 2,
                "-set_serial", abs(hash(name)), "-extfile", names, "-out", certificate)
        files = {"certificate": certificate, "key": key, "authority": self.certificate}
        return {f"cluster-tls-{what}": str(file) for what, file in files.items()}

    def issue(self, name: str, host: str = "IP:127.0.0.1", days: int = 2, subject: str = "") -> pathlib.Path:
        """A certificate that every client can check, and its key, in one file. Less than a day: it has expired."""
        file, key, request = (self.folder / f"{name}.{end}" for end in ("pem", "pem.key", "pem.csr"))
        names = self.folder / f"{name}.pem.names"
        names.write_text(f"subjectAltName={host}\n")
        openssl("req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
                subject or f"/CN={name}", "-keyout", key, "-out", request)
        made = self.folder / f"{name}.pem.new"
        openssl("x509", "-req", "-in", request, "-CA", self.certificate, "-CAkey", self.key, "-days", days,
                "-extfile", names, "-out", made)
        file.touch(0o600)
        file.write_bytes(made.read_bytes() + key.read_bytes())
        return file
