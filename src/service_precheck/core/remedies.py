"""The meaning of each cause, and what to do about it.

People read this when something is broken, perhaps at night. So each text first explains the cause,
and then lists what to check, the most likely reason first.
"""

from dataclasses import KW_ONLY, dataclass
from textwrap import fill

from .causes import Cause
from .runtime import Runtime


@dataclass(frozen=True)
class Advice:
    """The meaning of a cause, and what to do about it, each in a few sentences.

    `pod`, `container` and `machine` are for a gate that runs there. They follow `anywhere`.
    """

    meaning: str
    anywhere: str = ""
    _: KW_ONLY
    pod: str = ""
    container: str = ""
    machine: str = ""

    @property
    def by_runtime(self) -> dict[Runtime, str]:
        """The sentences for each runtime that has its own."""
        texts = {
            Runtime.POD: self.pod,
            Runtime.CONTAINER: self.container,
            Runtime.MACHINE: self.machine,
        }
        return {runtime: text for runtime, text in texts.items() if text}

    def remedy(self, runtime: Runtime) -> str:
        """Return what to do if the gate runs there, as plain text."""
        return _plain(f"{self.anywhere} {self.by_runtime.get(runtime, '')}".strip())


def text(name: str, runtime: Runtime) -> str:
    """Return the page about a cause as plain text, wrapped for a terminal."""
    advice = ADVICE[Cause(name)]
    texts = (name, _plain(advice.meaning), f"What to do: {advice.remedy(runtime)}")
    # People copy options such as `#password-file=`, so each must stay on one line.
    paragraphs = [fill(part, 78, break_on_hyphens=False) for part in texts]
    return "\n\n".join(paragraphs) + "\n"


def _plain(markdown: str) -> str:
    """Remove the backquotes, which mark code in the documentation."""
    return markdown.replace("`", "")


# `precheck help causes` lists the first sentence of each meaning.
ADVICE = {
    Cause.NAME_NOT_FOUND: Advice(
        "The DNS server reports that this name does not exist (NXDOMAIN). A `not(...)` group "
        "counts this as gone, even if the server is still running but not ready.",
        "Check the name. `precheck explain NAME` lists all names that the gate tries.",
        pod="Check that the Service exists: `kubectl get service -n NAMESPACE`. For another "
        "namespace, write `mysql.shop.svc`. A pod's name (`mysql-0.mysql.shop.svc`) needs a "
        "StatefulSet whose `serviceName` names the Service, and a ready pod or "
        "`publishNotReadyAddresses`.",
        container="A container's name resolves only while the container runs: see `docker ps "
        "--all`. The container must share a network with the gate. Names do not resolve in "
        "Docker's default network, `bridge`.",
        machine="A private name may need a VPN. The names of containers do not resolve here: write "
        "`localhost` and the published port.",
    ),
    Cause.NO_ADDRESSES: Advice(
        "The name exists, but it has no address, or no record of the requested type.",
        "For an alias (CNAME), check the name that it points to. Otherwise, check the records of "
        "the name.",
        pod="A headless Service has no address if none of its pods is ready, or if its selector "
        "matches no pods. Run `kubectl get endpointslices -n NAMESPACE`, then look at the pods' "
        "events and logs.",
    ),
    Cause.RESOLVER_FAILURE: Advice(
        "The DNS server could not look up the name (SERVFAIL, REFUSED or a similar error).",
        pod="Read the log of CoreDNS: `kubectl logs -n kube-system -l k8s-app=kube-dns`. Then "
        "check the servers to which it forwards queries. If only one name fails, its zone may be "
        "broken.",
        container="Check that the other container runs, and shares a network with the gate: "
        "`docker network inspect NETWORK`. If the name is not that of a container, check the "
        "host's DNS servers, to which Docker forwards it.",
        machine="Check the name, and the DNS servers that `precheck explain NAME` shows. Some DNS "
        "servers fail for every unknown name without a dot. The names of containers do not resolve "
        "here: write `localhost` and the published port.",
    ),
    Cause.RESOLVER_TIMEOUT: Advice(
        "No DNS server replied in time.",
        "`precheck explain NAME` shows the DNS servers.",
        pod="Check that CoreDNS runs, that no NetworkPolicy blocks port 53 (UDP and TCP), and that "
        "the node's network is up.",
        container="Docker forwards a name to the host's DNS servers unless it belongs to a running "
        "container in the same network. Check the container first: `docker ps --all`.",
        machine="Check the network and the VPN, and that no firewall blocks port 53 (UDP and TCP).",
    ),
    Cause.WILDCARD: Advice(
        "The name resolves only through a wildcard DNS record. Any other name would get an "
        "address, too, so this does not prove that the dependency exists.",
        "If the server exists, write its full name with a final dot, which turns off the "
        "search domains.",
        pod="Otherwise, check that the Service exists.",
    ),
    Cause.AMBIGUOUS_NAME: Advice(
        "The name does not exist in the cluster, but resolves outside it, perhaps to somebody "
        "else's server.",
        "If you mean a Service, check that it exists, and write its name with `.svc`: "
        "`mysql.dev.svc`. If you mean the server outside, end its name with a dot, as in "
        "`mysql.dev.:3306`. The gate sends no credentials to an ambiguous name. A name like "
        "`api.example.com` is not ambiguous, and needs no dot.",
    ),
    Cause.REFUSED: Advice(
        "The host is up, but nothing listens on the port. A `not(...)` group counts this as gone, "
        "even if the server is still running but not ready.",
        "Usually the service is still starting: look at its log. Otherwise, check the port, and "
        "that the server does not listen only on 127.0.0.1.",
        pod="A Service refuses connections if it has no ready pods, or a wrong `targetPort`.",
        container="`localhost` is the gate's own container. For another container, write its name "
        "and its container port, not the published port.",
        machine="A server in a container needs a published port: see `docker ps`.",
    ),
    Cause.MESH: Advice(
        "A service mesh redirects the connection to a proxy in this pod that is not running.",
        "A classic sidecar starts only after all init containers, so the gate and the proxy wait "
        "for each other. Make the proxy a native sidecar, which starts first: "
        '`sidecar.istio.io/nativeSidecar: "true"` for Istio, or '
        '`config.beta.linkerd.io/proxy-enable-native-sidecar: "true"` for Linkerd. Or exclude the '
        'port from the mesh: `traffic.sidecar.istio.io/excludeOutboundPorts: "3306"` or '
        '`config.linkerd.io/skip-outbound-ports: "3306"`. The mesh then no longer encrypts the '
        "traffic to that port. All of these are annotations of the pod.",
    ),
    Cause.UNREACHABLE: Advice(
        "The network reports that it has no route to the address.",
        "Check that the address is correct and still in use. Other reasons are a firewall, a "
        "machine that is down, or an IPv6 address in a network without IPv6.",
        pod="Also check the NetworkPolicies.",
        container="An `internal` network has no route to the outside.",
    ),
    Cause.CONNECT_TIMEOUT: Advice(
        "Nothing replied to the attempt to connect.",
        "Usually a firewall or a security group drops the packets, or the machine is gone. For a "
        "slow network, allow more time: `#attempt-timeout=10s`.",
        pod="A NetworkPolicy can drop packets, too. To find out, try to connect from another pod.",
        container="Docker drops packets between its networks, so both containers must share one.",
    ),
    Cause.CLOSED_EARLY: Advice(
        "The server accepted the connection, but closed it without a useful reply.",
        "If a proxy, a load balancer or a sidecar is in between, check the service behind it. A "
        "server also closes connections if it restarts, has too many of them, expects TLS on this "
        "port, or refuses the client certificate.",
    ),
    Cause.NO_REPLY: Advice(
        "The server accepted the connection, but did not send a complete reply in time.",
        "The service may be starting, overloaded or stuck: look at its log and its CPU limit. It "
        "may also expect TLS. If it is only slow, allow more time: `#attempt-timeout=15s`.",
    ),
    Cause.PROTOCOL: Advice(
        "The server does not speak the expected protocol.",
        "Check the port and the scheme. Another service or a proxy may use this port, or it may "
        "expect `https://` instead of `http://`, or the reverse.",
    ),
    Cause.TLS_EXPIRED: Advice(
        "The server's certificate has expired, is not valid yet, or fails `#min-days=`.",
        "Renew the certificate, and restart or reload the server. If the certificate is valid, "
        "check the clock of the gate's machine.",
    ),
    Cause.TLS_NAME: Advice(
        "The server's certificate is for another name, or the server does not know the requested "
        "name. A certificate without a subject alternative name (SAN) usually has this cause, too.",
        "List the names in the certificate: `openssl s_client -connect HOST:PORT </dev/null | "
        "openssl x509 -noout -ext subjectAltName`. Use one of them in the target, or add the "
        "missing name to the certificate. If you connect to an address on purpose, "
        "add the expected name: `#server-name=db.example.org`.",
    ),
    Cause.TLS_UNTRUSTED: Advice(
        "The server's certificate was not issued by a trusted authority.",
        "For your own certificate authority, mount its certificate and name the file: "
        "`#ca=/etc/ssl/ours.pem`. Amazon RDS needs `global-bundle.pem`. For a public authority, "
        "check that the server sends the intermediate certificate. With `#insecure`, the gate no "
        "longer notices a certificate that the application will reject.",
    ),
    Cause.TLS_CLIENT_CERT: Advice(
        "The server requires a client certificate, and the target has none that it accepts.",
        "Add a certificate: `#cert=/tls/tls.crt#key=/tls/tls.key`. For Redis and etcd, write "
        "`#cert-key=` instead of `#key=`. If the target already has a certificate, it may have "
        "expired, or the server trusts another authority. The server's log shows the reason.",
    ),
    Cause.TLS_PLAINTEXT: Advice(
        "The port does not use TLS.",
        "Use the service's port for TLS. If the application does not use TLS either, use a scheme "
        "without it, such as `http://`. Some "
        "servers switch to TLS later (STARTTLS), or only after they have loaded their certificate.",
    ),
    Cause.UNEXPECTED_STATUS: Advice(
        "The endpoint returned an unexpected HTTP status. By default, the gate expects 200 to 299.",
        "For 500, look at the service's log. "
        "If the service returns this status only when it works, tell the gate to expect it, as in "
        "`#status=302`.",
    ),
    Cause.UNEXPECTED_BODY: Advice(
        "The reply does not contain the expected text or value.",
        "Compare the reply with the target's options, such as `#contains=`, `#json=` or "
        "`#expect=`, including upper and lower case and spaces. The gate "
        "searches only the first 64 KiB of an HTTP response, 1 MiB of a file, and "
        "4 KiB of a TCP reply. With `#json=`, a file must not be longer than 64 KiB.",
    ),
    Cause.REDIRECT: Advice(
        "The server sends a redirect that the gate does not follow. It leads to another host, port "
        "or scheme, or the redirects form a loop, or there are more than ten.",
        "If the redirect leads to the service that you need, use its address in the target. If it "
        "leads to a login page, use a health endpoint that needs no authentication.",
    ),
    Cause.STARTING: Advice(
        "The service reports that it is still starting.",
        "Wait. If it takes much longer than usual, its log shows the progress. After a crash, "
        "a database can need hours to recover.",
    ),
    Cause.READ_ONLY: Advice(
        "The service replies, but accepts no writes.",
        "The target may be a replica: use the address of the primary. Otherwise, the service may "
        "have no primary at the moment, or its disk may be full.",
    ),
    Cause.REPLICA_LAG: Advice(
        "The replica is further behind its primary than the target allows.",
        "Wait until it has caught up. If the lag grows, check the replica for replication errors, "
        "a slow disk, or a slow network to the primary.",
    ),
    Cause.NO_LEADER: Advice(
        "The members of the cluster run, but have no leader.",
        "An election takes a few seconds. If it lasts longer, more than half of the members may be "
        "missing, or they cannot reach each other: check their names and ports.",
        pod="Also check the NetworkPolicies.",
    ),
    Cause.NO_QUORUM: Advice(
        "Too few members are up for the cluster to make decisions.",
        "Start the missing members, until more than half of them run. Check that all members can "
        "reach each other by the names in their configuration.",
    ),
    Cause.OVERLOADED: Advice(
        "The service has too many connections or requests. In HTTP, this is status 429.",
        "Wait. If the service requires a pause, the gate respects it for up to five minutes, and "
        "the monitor for one interval. If the problem lasts, check the service's limits and "
        "clients.",
    ),
    Cause.ALARM: Advice(
        "The service works, but has raised an alarm, usually about disk space or memory.",
        "Free the resource that the message names. Until then, many services block all writes.",
    ),
    Cause.AUTH_REQUIRED: Advice(
        "The service requires authentication.",
        "Add credentials: `#user=app#password-file=/run/secrets/db`, or `#token-file=` for a "
        "token. `tcp://HOST:PORT` needs no credentials, but checks only that the port is open, not "
        "that the service works.",
    ),
    Cause.AUTH_REFUSED: Advice(
        "The service runs, but refuses the credentials.",
        "Compare the user and the password with those of the service. The user may not exist yet, "
        "or the password may end with a line break. Repeated failed logins can lock an account, so "
        "the gate retries after 10, 30, 70 and 150 s, and then every 30 s. At a server that locks "
        "no account, the delay stays below 3 s for the first three minutes. If the "
        "password file changes, the gate retries early. After a login has worked, the monitor "
        "pauses for ten minutes. With `#aws-iam`, check the role's trust policy and its "
        "permission `rds-db:connect`, and that the database and its user allow IAM logins.",
        pod="After a Secret has changed, restart the pods that read it as a variable.",
        container="Most database images set the password only at their first start, so an old "
        "volume keeps the old password. If the application creates its user with "
        "`MYSQL_ROOT_PASSWORD`, write `auto#login=false`.",
    ),
    Cause.NO_SUCH_DATABASE: Advice(
        "The service accepts the login, but the database does not exist.",
        "Wait for the job that creates it, or check its name, including upper and lower case. "
        "If it existed before, find out who has dropped it.",
    ),
    Cause.MISSING_OBJECT: Advice(
        "An object in the target does not exist, such as a file, a URL, a record, "
        "a topic or a table. In HTTP, these are the statuses 404 and 410.",
        "Check its name or path, and whether the job that creates it has run.",
        pod="For a file, also mount its volume into the gate's container.",
        container="For a file, also mount its volume into the gate's container.",
    ),
    Cause.MIGRATION_PENDING: Advice(
        "A migration that the application needs has not succeeded yet. It may be running. It may "
        "also have failed, because many tools do not record a failure.",
        "Read the log of the migration job. The gate runs no migrations, so a separate process "
        "must run them, and that process must not wait for this application. If the application "
        "migrates when it starts, remove the options for migrations.",
        pod="With `helm --wait`, a `post-install` or `post-upgrade` hook starts only after the pod "
        "is ready, so the hook and the gate wait for each other. Run the migrations in an ordinary "
        "Job.",
    ),
    Cause.MIGRATION_FAILED: Advice(
        "The migration tool has recorded a failure, and a needed migration is missing.",
        "Read the log of the migration job, repair the migration, and run it again. The gate keeps "
        "waiting until the migration has succeeded. You can also roll back the application: the "
        "gate of the old version does not need this migration.",
    ),
    Cause.NOT_READY: Advice(
        "The service reports that it is not ready. Examples are the HTTP statuses 502, 503 and "
        "504, and a command that exits with a status other than 0.",
        "Often it is still starting, or waits for its own dependencies: look at the message and "
        "its log. For `not(...)`, this cause usually means that the dependency still exists.",
    ),
    Cause.FAILED: Advice(
        "The dependency or the check has failed. Examples are a failed job, a stalled rollout with "
        "`#failed=fail`, an invalid `#query=`, and an application's own check.",
        "Look at the log of the job or rollout, and run it again. For `#query=`, check that the "
        "query is valid and does not write. The gate stops, because waiting rarely helps. It keeps "
        "waiting with `--keep-waiting`, or for a custom resource that may recover. The monitor "
        "always keeps checking.",
    ),
    Cause.FORBIDDEN: Advice(
        "The service does not allow this request. In HTTP, this is status 403.",
        "Grant the permission that the message names. Otherwise, check the access rules of the "
        "service and its proxy, such as an IP allow-list. If the endpoint needs credentials, add "
        "them.",
    ),
    Cause.TOO_FEW: Advice(
        "There are fewer addresses, objects or ready members than the target requires.",
        "Find out which of them are missing or not ready, and read their logs. For a group, the "
        "message shows why each member is not ready.",
        pod="For a headless Service, each ready pod counts as one address.",
    ),
    Cause.LOST: Advice(
        "The dependency was ready, but not when the gate checked it again before opening.",
        "The service probably restarts or fails now and then: look at its restarts and its log. "
        "`#successes=3` requires three successful attempts in a row.",
    ),
    Cause.UNSUPPORTED: Advice(
        "The gate does not support the service's authentication method or protocol version.",
        "The message shows what the service requires, and what you can use instead. "
        "You can also run the service's own client with `exec://`.",
    ),
    Cause.LOCAL: Advice(
        "The problem is in the gate's own container or on its machine.",
        "Check that the files in the target exist, and that the gate's user has access to them. "
        "Check the target's environment variables. Also check the limits on memory, processes and "
        "open files. If the gate cannot start enough threads, it checks the targets in turn, and "
        "reports this cause for those that are waiting for a thread.",
    ),
}
