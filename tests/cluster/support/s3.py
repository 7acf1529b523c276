"""A real S3 server on loopback, and a cluster's connection to it.

    server = s3.start(t)                  # Garage, or $MERLION_TEST_S3=seaweedfs; raises Skipped if it is not installed
    bucket = server.bucket("mail")        # with a key of its own, behind a fault-injecting proxy (s3_proxy.py)
    locked = s3.start(t, "seaweedfs").bucket("backup", lock=True)      # with versioning and Object Lock
    s3.storage_set(node, bucket)
    with bucket.proxy.fault("hang"): ...
"""
import base64
import datetime
import hashlib
import hmac
import http.client
import json
import os
import secrets
import subprocess
import urllib.parse
from xml.etree import ElementTree

from support.cluster import Failure, Skipped, check, free_base, wait_for
from support.s3_proxy import Proxy

PROGRAMS = "/opt/merlion-test-s3/bin"
REGION = "test-region"
HOST = "127.0.0.1"
BUCKETS_MAX = 16


class Bucket:
    """Its methods go to the server directly, so they neither suffer the proxy's faults nor count as its requests."""

    def __init__(self, server, name, access_key, secret_key, proxy):
        self.server, self.name, self.access_key, self.secret_key, self.proxy = server, name, access_key, secret_key, proxy
        self.region, self.endpoint = REGION, f"http://{HOST}:{proxy.port}"

    def options(self, prefix=None):
        """For mailctl and maild, which read the secret key from standard input."""
        return ["--endpoint", self.endpoint, "--region", self.region, "--bucket", self.name, "--access-key", self.access_key,
                *(["--prefix", prefix] if prefix else [])]

    def request(self, method, name="", body=b"", query=None, headers=None, key=None):
        """Signed with Signature Version 4. Header names are in lower case; key is another (access key, secret). Returns (status, body)."""
        access_key, secret_key = key or (self.access_key, self.secret_key)
        now = datetime.datetime.now(datetime.timezone.utc).strftime("%Y%m%dT%H%M%SZ")
        path = urllib.parse.quote(f"/{self.name}/{name}" if name else f"/{self.name}")
        query = urllib.parse.urlencode(sorted((query or {}).items()), quote_via=urllib.parse.quote)
        digest = hashlib.sha256(body).hexdigest()
        md5 = {"content-md5": base64.b64encode(hashlib.md5(body).digest()).decode()} if body else {}
        headers = dict(sorted({"host": f"{HOST}:{self.server.port}", "x-amz-content-sha256": digest, "x-amz-date": now, **md5,
                               **(headers or {})}.items()))
        canonical = "\n".join([method, path, query, *(f"{k}:{v}" for k, v in headers.items()), "", ";".join(headers), digest])
        scope = f"{now[:8]}/{REGION}/s3/aws4_request"
        signature = f"AWS4{secret_key}".encode()
        for part in [*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}"]:
            signature = hmac.digest(signature, part.encode(), "sha256")
        headers["authorization"] = (f"AWS4-HMAC-SHA256 Credential={access_key}/{scope}, SignedHeaders={';'.join(headers)}, "
                                    f"Signature={signature.hex()}")
        connection = http.client.HTTPConnection(HOST, self.server.port, timeout=60)
        try:
            connection.request(method, path + (f"?{query}" if query else ""), body, headers)
            response = connection.getresponse()
            return response.status, response.read()
        finally:
            connection.close()

    def must(self, method, name="", body=b"", query=None):
        status, data = self.request(method, name, body, query)
        check(status in (200, 204), f"{method} {self.name}/{name}: {status} {data[:300]!r}")
        return data

    def get(self, name):
        return self.must("GET", name)

    def put(self, name, data):
        self.must("PUT", name, data)

    def delete(self, name):
        self.must("DELETE", name)

    def objects(self, prefix=""):
        """{name: size}"""
        found, query = {}, {"list-type": "2", "prefix": prefix}
        while True:
            page = ElementTree.fromstring(self.must("GET", query=query))
            found.update({row.findtext("{*}Key"): int(row.findtext("{*}Size")) for row in page.findall("{*}Contents")})
            if page.findtext("{*}IsTruncated") != "true":
                return found
            query["continuation-token"] = page.findtext("{*}NextContinuationToken")

    def versions(self, prefix=""):
        """[(name, version id, is a delete marker)], by name and newest first."""
        found, query = [], {"versions": "", "prefix": prefix}
        while True:
            page = ElementTree.fromstring(self.must("GET", query=query))
            found += [(row.findtext("{*}Key"), row.findtext("{*}VersionId"), kind == "DeleteMarker")
                      for row in page if (kind := row.tag.rpartition("}")[2]) in ("Version", "DeleteMarker")]
            if page.findtext("{*}IsTruncated") != "true":
                return found
            query.update({"key-marker": page.findtext("{*}NextKeyMarker"), "version-id-marker": page.findtext("{*}NextVersionIdMarker")})

    def retention(self, name, version=None):
        """("GOVERNANCE" or "COMPLIANCE", the end in seconds since the epoch), or None if it has no lock or does not exist."""
        status, data = self.request("GET", name, query={"retention": "", **({"versionId": version} if version else {})})
        if status == 404:
            return None
        check(status == 200, f"the retention of {self.name}/{name}: {status} {data[:300]!r}")
        lock = ElementTree.fromstring(data)
        return lock.findtext("{*}Mode"), int(datetime.datetime.fromisoformat(lock.findtext("{*}RetainUntilDate")).timestamp())

    def writable(self):
        try:
            return self.request("PUT", "probe", b"probe")[0] == 200 and self.request("DELETE", "probe")[0] == 204
        except (OSError, http.client.HTTPException):
            return False


class Server:
    """One process that keeps its data in `directory`. It uses the 100 ports after `base`, proxies included."""
    program = None

    def __init__(self, directory, base):
        self.dir, self.base, self.port = directory, base, base + 1
        self.path, self.log = os.path.join(PROGRAMS, self.program), os.path.join(directory, "log")
        self.process, self.buckets = None, []
        if not os.access(self.path, os.X_OK):
            raise Skipped(f"{self.path} is not installed; dev/setup installs it if micromamba is on the PATH")
        os.makedirs(directory, exist_ok=True)
        self.keys = [("GK" + secrets.token_hex(12), secrets.token_hex(32)) for _ in range(BUCKETS_MAX)]
        self.configure()

    def start(self):
        """Also after kill(). Returns when it serves."""
        with open(self.log, "ab") as log:  # the environment is empty so that no proxy or exporter setting applies
            self.process = subprocess.Popen([self.path, *self.arguments()], stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.dir,
                                            env={"HOME": self.dir, "TMPDIR": self.dir, "RUST_LOG": "warn"})
        self.wait(self.listens)
        for bucket in self.buckets:
            self.wait(bucket.writable)

    def wait(self, condition):
        def reached():
            check(self.process.poll() is None, f"{self.program} exited: {self.log_tail()}")
            return condition()
        wait_for(reached, 120, lambda: f"{self.program} does not serve: {self.log_tail()}", every=0.1)

    def listens(self):
        connection = http.client.HTTPConnection(HOST, self.port, timeout=10)
        try:
            connection.request("GET", "/")
            return connection.getresponse().status < 500
        except (OSError, http.client.HTTPException):
            return False
        finally:
            connection.close()

    def log_tail(self):
        with open(self.log, errors="replace") as f:
            return "".join(f.readlines()[-10:])

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process = None

    def restart(self):
        self.kill()
        self.start()

    def close(self):
        for bucket in self.buckets:
            bucket.proxy.close()
        self.kill()

    def bucket(self, name, lock=False):
        """A new, empty bucket. With lock, it has versioning and Object Lock, and its key cannot bypass governance locks."""
        number = len(self.buckets)
        bucket = Bucket(self, name, *self.keys[number], Proxy(self.base + 20 + 2 * number, self.port))
        self.buckets.append(bucket)
        self.create(bucket, lock)
        self.wait(bucket.writable)
        return bucket


class Garage(Server):
    """It has no telemetry, and discovers no peers unless it is configured to."""
    program = "garage"

    def configure(self):
        self.token = secrets.token_hex(16)
        with open(os.path.join(self.dir, "garage.toml"), "w") as f:
            f.write(f'metadata_dir = "{self.dir}/meta"\ndata_dir = "{self.dir}/data"\ndb_engine = "sqlite"\nreplication_factor = 1\n'
                    f'compression_level = "none"\nrpc_secret = "{secrets.token_hex(32)}"\n'
                    f'rpc_bind_addr = "{HOST}:{self.base + 2}"\nrpc_public_addr = "{HOST}:{self.base + 2}"\n'
                    f'[s3_api]\ns3_region = "{REGION}"\napi_bind_addr = "{HOST}:{self.port}"\nroot_domain = ".localhost"\n'
                    f'[admin]\napi_bind_addr = "{HOST}:{self.base + 3}"\nadmin_token = "{self.token}"\n')

    def arguments(self):
        return ["--config", "garage.toml", "server"]

    def admin(self, call, body=None):
        connection = http.client.HTTPConnection(HOST, self.base + 3, timeout=60)
        try:
            connection.request("POST" if body else "GET", f"/v2/{call}", body and json.dumps(body),
                               {"Authorization": f"Bearer {self.token}"})
            response = connection.getresponse()
            data = response.read()
        finally:
            connection.close()
        check(response.status == 200, f"Garage, {call}: {data!r}")
        return json.loads(data)

    def listens(self):
        try:
            status = self.admin("GetClusterStatus")
        except OSError:
            return False
        if status["layoutVersion"] == 0:
            role = {"id": status["nodes"][0]["id"], "zone": "test", "capacity": 1 << 40, "tags": []}
            self.admin("UpdateClusterLayout", {"roles": [role]})
            self.admin("ApplyClusterLayout", {"version": 1})
        return super().listens()

    def create(self, bucket, lock):
        check(not lock, "Garage has no Object Lock")
        self.admin("ImportKey", {"accessKeyId": bucket.access_key, "secretAccessKey": bucket.secret_key, "name": bucket.name})
        made = self.admin("CreateBucket", {"globalAlias": bucket.name})
        self.admin("AllowBucketKey", {"bucketId": made["id"], "accessKeyId": bucket.access_key,
                                      "permissions": {"read": True, "write": True}})


class SeaweedFS(Server):
    """Every key may use every bucket. Only admin_key may create buckets and bypass governance locks."""
    program = "weed"

    def configure(self):
        self.admin_key = ("GK" + secrets.token_hex(12), secrets.token_hex(32))
        identities = [{"name": access, "credentials": [{"accessKey": access, "secretKey": secret}],
                       "actions": ["Admin"] if access == self.admin_key[0] else ["Read", "Write", "List"]}
                      for access, secret in [self.admin_key, *self.keys]]
        with open(os.path.join(self.dir, "s3.json"), "w") as f:
            json.dump({"identities": identities}, f)

    def arguments(self):
        services = [f"{service}.{port}" for service in ("s3", "master", "volume", "filer") for port in ("port", "port.grpc")]
        return ["server", f"-dir={self.dir}", f"-ip={HOST}", f"-ip.bind={HOST}", "-master.telemetry=false", "-master.peers=none",
                "-master.volumeSizeLimitMB=1024", "-volume.max=1000", "-s3", "-s3.config=s3.json", "-s3.port.iceberg=0",
                "-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock",
                *(f"-{name}={self.port + i}" for i, name in enumerate(services))]

    def create(self, bucket, lock):
        headers = {"x-amz-bucket-object-lock-enabled": "true"} if lock else {}
        self.wait(lambda: bucket.request("PUT", headers=headers, key=self.admin_key)[0] in (200, 409))


SERVERS = {"garage": Garage, "seaweedfs": SeaweedFS}


def server(directory, kind=None):
    """Not yet started. The caller closes it."""
    kind = kind or os.environ.get("MERLION_TEST_S3", "garage")
    if kind not in SERVERS:
        raise Failure(f"unknown S3 server {kind}; use {' or '.join(SERVERS)}")
    return SERVERS[kind](directory, free_base(100))


def start(t, kind=None):
    """A running server that ends with the scenario."""
    made = server(os.path.join(t.dir, f"s3-{secrets.token_hex(2)}"), kind)
    t.cleanups.append(made.close)
    made.start()
    return made


def storage_set(node, bucket, prefix=None, ok=True):
    """Turns tiering on."""
    return node.ctl("storage", "set", *bucket.options(prefix), text=bucket.secret_key + "\n", ok=ok)


def storage_status(node):
    r = node.ctl("storage", "status", "--json", ok=False)
    check(r.stdout.startswith("{"), f"mailctl storage status on {node.name}: {r.stdout}{r.stderr}")
    return json.loads(r.stdout)
