"""A webhook on loopback that receives a cluster's alerts."""
import http.server
import json
import threading
from typing import Any


class Pager:
    def __init__(self) -> None:
        alerts: list[dict[str, Any]] = []

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                alerts.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
                self.send_response(204)
                self.end_headers()

            def log_message(self, *args: Any) -> None:
                pass

        self.alerts, self.server = alerts, http.server.HTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server.server_port}/"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def pages(self) -> list[str]:
        """The titles of the critical alerts that have fired since the last call."""
        taken = [self.alerts.pop(0) for _ in range(len(self.alerts))]
        return [alert["title"] for alert in taken if (alert["status"], alert["severity"]) == ("firing", "page")]

    def close(self) -> None:
        self.server.shutdown()
        self.server.server_close()
