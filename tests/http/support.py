"""What the tests of this directory share: nodes that serve a page, and what they answer there."""

import base64
import http.client
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "cluster"))

import nodes  # noqa: E402  (the directory beside this one)

FLAGS = ("--http-listen", "127.0.0.1:0")


def port_of(node, host=r"127\.0\.0\.1"):
    """Where its page is: it says so in its log."""
    return int(node.wait_logged(rf"probes at http://{host}:(\d+)")[1])


def get(port, path, method="GET", host=None, login=None, address="127.0.0.1"):
    """The status, the headers and the body of an answer."""
    headers = {} if host is None else {"Host": host}
    if login is not None:
        headers["Authorization"] = "Basic " + base64.b64encode(login.encode()).decode()
    connection = http.client.HTTPConnection(address, port, timeout=nodes.PATIENCE)
    try:
        connection.request(method, path, headers=headers)
        answer = connection.getresponse()
        return answer.status, dict(answer.getheaders()), answer.read().decode()
    finally:
        connection.close()
