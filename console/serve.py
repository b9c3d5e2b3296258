"""./dev console: serves the console from its sources and proxies to a node. Saving a file reloads the page."""

import argparse
import contextlib
import http.client
import http.server
import subprocess
import sys
import time
import urllib.parse

import bundle

sys.path += [str(bundle.HERE.parent / "tests" / folder) for folder in ("support", "system/console")]

RELOADER = b"""<script>
const sum = () => fetch('sum').then((answer) => answer.text());
sum().then((first) => setInterval(async () => (await sum()) === first || location.reload(), 500));
</script>"""
# Hop-by-hop headers are not forwarded (RFC 9110 section 7.6.1).
OWN_HEADERS = {"connection", "transfer-encoding", "keep-alive"}


class Sources:
    """The bundle, rebuilt when a source has changed."""

    def __init__(self):
        self.stamp, self.files = None, {}

    def current(self) -> dict[str, bytes]:
        stamp = sorted((str(file), file.stat().st_mtime_ns) for file in (bundle.HERE / "src").rglob("*"))
        if stamp != self.stamp:
            try:
                files = bundle.bundle(is_readable=True)
            except bundle.BundleError as error:
                print(error, file=sys.stderr)
                files = {"/": b"<pre>The sources have errors. The terminal shows them.</pre>"}
            self.stamp = stamp
            self.files = {**files, "/": files["/"] + RELOADER, "/sum": str(time.time()).encode()}
        return self.files


def handler_for(node: str, sources: Sources):
    class Handler(http.server.BaseHTTPRequestHandler):
        def answer(self) -> None:
            if self.path.startswith(("/v1/", "/api/")):
                # The browser ends a stream by going away.
                with contextlib.suppress(ConnectionError):
                    self.pass_on()
                return
            file = sources.current().get(self.path)
            self.send_response(404 if file is None else 200)
            self.send_header("Content-Type", "text/plain" if file is None else bundle.content_type(self.path))
            self.end_headers()
            self.wfile.write(file or b"")

        def pass_on(self) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            with contextlib.closing(http.client.HTTPConnection(node)) as connection:
                connection.request(self.command, self.path, body, dict(self.headers))
                answer = connection.getresponse()
                self.send_response(answer.status)
                for name, value in answer.headers.items():
                    if name.lower() not in OWN_HEADERS:
                        self.send_header(name, value)
                self.end_headers()
                while piece := answer.read1():
                    self.wfile.write(piece)

        do_GET = do_HEAD = do_POST = do_PATCH = do_DELETE = answer

        def log_message(self, *_) -> None:
            pass

    return Handler


@contextlib.contextmanager
def demo_node():
    """A node on which `dlog demo` runs. The demo creates no users, so the tests' are added for the access pages."""
    import demo_shop
    import web
    from node import BINARY, Node

    with Node(settings=demo_shop.SETTINGS) as node:
        demo_shop.add_people(node)
        print(f"A demo shop is running on {node.bootstrap}. Its super user is ann, with '{web.password_of('ann')}'.")
        with subprocess.Popen([BINARY, "demo", "--bootstrap", node.bootstrap]) as demo:
            try:
                yield f"{node.host}:{node.http_port}"
            finally:
                demo.terminate()


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev console", description=__doc__.partition(": ")[2])
    parser.add_argument("--node", metavar="URL", help="a running node, as http://127.0.0.1:9644 (default: a demo)")
    parser.add_argument("--port", type=int, default=8080, help="the port to serve on (default: 8080)")
    options = parser.parse_args()
    given = options.node and contextlib.nullcontext(urllib.parse.urlsplit(options.node).netloc or options.node)
    with given or demo_node() as node, contextlib.suppress(KeyboardInterrupt):
        server = http.server.ThreadingHTTPServer(("127.0.0.1", options.port), handler_for(node, Sources()))
        print(f"The console is at http://127.0.0.1:{options.port}/ until Ctrl-C.", flush=True)
        server.serve_forever()


if __name__ == "__main__":
    main()
