"""The meaning of each cause, and what to do about it.

People read this when something is broken, perhaps at night. So each text first explains the cause,
and then lists what to check, the most likely reason first.
"""

from dataclasses import dataclass
from textwrap import fill

from .causes import Cause


@dataclass(frozen=True)
class Advice:
    """The meaning of a cause, and what to do about it, each in a few sentences."""

    meaning: str
    remedy: str


def text(name: str) -> str:
    """Return the page about a cause as plain text, wrapped for a terminal."""
    advice = ADVICE[Cause(name)]
    texts = (name, advice.meaning, f"What to do: {advice.remedy}")
    # People copy options such as `#password-file=`, so each must stay on one line.
    paragraphs = [fill(part, 78, break_on_hyphens=False) for part in texts]
    # Backquotes mark code in the documentation. A terminal would show them.
    return "\n\n".join(paragraphs).replace("`", "") + "\n"


# `precheck causes` lists the first sentence of each meaning.
ADVICE = {
    Cause.NAME_NOT_FOUND: Advice(
        "The DNS server reports that this name does not exist (NXDOMAIN). This makes `not(...)` "
        "ready, but it proves only that clients cannot find the server: a pod's name disappears "
        "while the pod is not ready.",
        "Check that the Service exists: `kubectl get service -n NAMESPACE`. For a Service in "
        "another namespace, add the namespace to the name: `mysql.shop.svc`. The name of a single "
        "pod (`mysql-0.mysql.shop.svc`) exists only while that pod is ready, unless its Service "
        "has `publishNotReadyAddresses`. The StatefulSet's `serviceName` must be the name of that "
        "Service. In Docker Compose, check that the service runs, and shares a network with the "
        "gate. `precheck explain NAME` lists all names that the gate tries.",
    ),
    Cause.NO_ADDRESSES: Advice(
        "The name exists, but it has no address, or no record of the requested type.",
        "For a headless Service, this means that none of its pods is ready. Run `kubectl get "
        "endpointslices -n NAMESPACE`, then look at the pods' events and logs. It also happens if "
        "the Service's selector matches no pod, or if an alias (CNAME) points to a name without "
        "addresses.",
    ),
    Cause.RESOLVER_FAILURE: Advice(
        "The DNS server could not look up the name (SERVFAIL, REFUSED or a similar error).",
        "Check the DNS server, not the dependency. Start with the log of CoreDNS: `kubectl logs "
        "-n kube-system -l k8s-app=kube-dns`. Then check the servers to which it forwards "
        "queries. If only one name fails, its zone may be broken.",
    ),
    Cause.RESOLVER_TIMEOUT: Advice(
        "No DNS server replied in time.",
        "Check that the DNS servers in the pod's `/etc/resolv.conf` run and can be reached. "
        "Typical reasons are a NetworkPolicy that blocks port 53 (UDP and TCP), no running "
        "CoreDNS pod, or a node whose network is still starting. `precheck explain NAME` shows "
        "the servers.",
    ),
    Cause.WILDCARD: Advice(
        "Only a wildcard matches the name. Any other name would get an address, too, "
        "so this does not prove that the dependency exists.",
        "If the server exists, write its full name with a dot at its end, which turns off the "
        "search domains. Otherwise, check that the Service exists.",
    ),
    Cause.AMBIGUOUS_NAME: Advice(
        "The cluster does not know this name, but somebody outside the cluster has it, "
        "perhaps a stranger.",
        "If you mean a Service, check that it exists, and write its name with `.svc`: "
        "`mysql.shop.svc`. If you mean the server outside the cluster, write its name with a "
        "final dot: `example.com.`. For example, `mysql.dev` can mean a Service in the namespace "
        "`dev`, or a server on the Internet. So without the dot, the gate sends no login to its "
        "public address. The gate does trust the node's search domains: if they complete `db` to "
        "`db.corp.example`, this server gets the login.",
    ),
    Cause.REFUSED: Advice(
        "The host is up, but nothing listens on the port. This makes `not(...)` ready, but it "
        "proves only that clients cannot reach the server: a Service also refuses connections "
        "while its pods are not ready.",
        "Usually the service is still starting: look at its log. Otherwise compare the port with "
        "the one on which the service listens (`targetPort` of the Service). A server that "
        "listens only on 127.0.0.1 refuses connections from other hosts. A Service without ready "
        "pods also refuses them.",
    ),
    Cause.MESH: Advice(
        "A service mesh redirects the connection to a proxy in this pod, but the proxy is not "
        "running.",
        "A classic sidecar starts only after all init containers, so the gate and the proxy wait "
        "for each other. Make the proxy a native sidecar, which starts first: "
        '`sidecar.istio.io/nativeSidecar: "true"` for Istio, or '
        '`config.beta.linkerd.io/proxy-enable-native-sidecar: "true"` for Linkerd. Or exclude the '
        'port from the mesh: `traffic.sidecar.istio.io/excludeOutboundPorts: "3306"` or '
        '`config.linkerd.io/skip-outbound-ports: "3306"`. All of these are annotations of the pod.',
    ),
    Cause.UNREACHABLE: Advice(
        "The network reports that it has no route to the address.",
        "Check that the address is correct and still in use. Other reasons are a firewall or "
        "NetworkPolicy that rejects connections, a missing route, a node that is down, "
        "or an IPv6 address in a network without IPv6.",
    ),
    Cause.CONNECT_TIMEOUT: Advice(
        "Nothing replied to the attempt to connect.",
        "Usually a firewall, a cloud's security group or a NetworkPolicy drops the packets. The "
        "address may also belong to a machine that is gone. Try to connect from another pod. "
        "If the network is only slow, allow more time: `#attempt-timeout=10s`.",
    ),
    Cause.CLOSED_EARLY: Advice(
        "The server accepted the connection, but closed it without a useful reply.",
        "Often a proxy, a load balancer or a sidecar accepts the connection while the service "
        "behind it is down: check that service. A server does the same if it restarts, has too "
        "many connections, or expects TLS on this port. Some servers do it if they do not accept "
        "the client certificate.",
    ),
    Cause.NO_REPLY: Advice(
        "The server accepted the connection, but did not send a complete reply in time.",
        "The service may still be starting, overloaded or stuck: look at its log and its CPU "
        "limit. It may also expect another protocol on this port, such as TLS. "
        "If it is only slow, allow more time: `#attempt-timeout=15s`.",
    ),
    Cause.PROTOCOL: Advice(
        "The server does not speak the expected protocol.",
        "Check the port and the scheme. Another service may use this port, the port may expect "
        "`https://` instead of `http://` or the reverse, or a proxy may expect its own protocol "
        "first.",
    ),
    Cause.TLS_EXPIRED: Advice(
        "The server's certificate has expired, is not valid yet, or expires sooner than "
        "`#min-days=` allows.",
        "Renew the certificate. Then restart or reload the server, because many servers read the "
        "certificate only once. If the certificate is valid, check the clock of the machine on "
        "which the gate runs.",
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
        "If you have your own certificate authority, mount its certificate from a ConfigMap or "
        "Secret and name the file: `#ca=/etc/ssl/ours.pem`. If the authority is a public one, the "
        "server probably does not send the intermediate certificate. `#insecure` accepts any "
        "certificate, so it proves little. Amazon RDS needs its CA bundle, `global-bundle.pem`.",
    ),
    Cause.TLS_CLIENT_CERT: Advice(
        "The server requires a client certificate. The target has none, or the server does not "
        "accept it.",
        "Add a certificate: `#cert=/tls/tls.crt#key=/tls/tls.key`. For Redis and etcd, write "
        "`#cert-key=` instead of `#key=`. If the target already has a certificate, it may have "
        "expired, or the server trusts another authority. The server's log shows the reason.",
    ),
    Cause.TLS_PLAINTEXT: Advice(
        "The port does not use TLS.",
        "Use a scheme without TLS (`tcp://`, `http://`), or the service's port for TLS. Some "
        "servers start without TLS and switch to it later (STARTTLS). Others do not use TLS until "
        "they have loaded their certificate.",
    ),
    Cause.UNEXPECTED_STATUS: Advice(
        "The page returned an unexpected HTTP status. By default, the gate expects 200 to 299.",
        "For 500, look at the service's log. 502 and 504 usually come from "
        "a proxy whose service does not reply. If the status is correct for this page, expect it: "
        "`#status=204` or `#status=200-399`.",
    ),
    Cause.UNEXPECTED_BODY: Advice(
        "The reply does not contain the expected text or value.",
        "Compare the reply with `#contains=`, `#json=` or `#expect=`, including upper and lower "
        "case and spaces. For `#json=`, the message shows the value that differs. Otherwise, it "
        "quotes the beginning of a reply, but never of a file. The gate searches only the first "
        "64 KiB of a page, 1 MiB of a file, and 4 KiB of a TCP reply. With `#json=`, "
        "a file must not be longer than 64 KiB.",
    ),
    Cause.REDIRECT: Advice(
        "The server sends a redirect that the gate does not follow. It leads to another host, "
        "port or scheme, such as from `http://` to `https://`. Or the redirects form a loop, "
        "or there are more than ten of them.",
        "If the redirect leads to the service that you need, use its address in the target. If it "
        "leads to a login page, use a health page that needs no login. In HTTP, "
        "the gate never sends credentials to another host.",
    ),
    Cause.STARTING: Advice(
        "The service reports that it is still starting.",
        "Wait. If it takes much longer than usual, its log shows the progress. After a crash, "
        "a database can need hours to recover.",
    ),
    Cause.READ_ONLY: Advice(
        "The service replies, but accepts no writes.",
        "The target may be a replica: use the address of the primary. Otherwise the service may "
        "have no primary yet, may be switching to another one, or may protect itself because its "
        "disk is full.",
    ),
    Cause.REPLICA_LAG: Advice(
        "The replica is further behind its primary than the target allows.",
        "Wait until it has caught up. If the lag grows, check the replica for replication errors, "
        "a slow disk, or a slow network to the primary.",
    ),
    Cause.NO_LEADER: Advice(
        "The members of the cluster run, but have no leader.",
        "An election takes a few seconds. If it lasts longer, more than half of the members may be "
        "missing, or they cannot reach each other: check their names, ports and NetworkPolicies.",
    ),
    Cause.NO_QUORUM: Advice(
        "Too few members are up for the cluster to make decisions.",
        "Start the missing members, until more than half of them run. Check that all members can "
        "reach each other by the names in their configuration.",
    ),
    Cause.OVERLOADED: Advice(
        "The service has too many connections or requests, and rejects new ones. In HTTP, "
        "this is status 429.",
        "Wait. If the service sends a time for the next attempt, the gate respects it, up to five "
        "minutes. The monitor waits for at most one interval. If the problem lasts, "
        "check the service's limits, and which clients use up its connections.",
    ),
    Cause.ALARM: Advice(
        "The service works, but has raised an alarm, usually about disk space or memory.",
        "The message names the alarm. Free the resource: many services block all writes until "
        "then.",
    ),
    Cause.AUTH_REQUIRED: Advice(
        "The service requires a login.",
        "Add a user and a password to the target: `#user=app#password-file=/run/secrets/db`. For "
        "a token, use `#token-file=`. If you only need to know that the service replies, "
        "probe just its port.",
    ),
    Cause.AUTH_REFUSED: Advice(
        "The service runs, but refuses the login.",
        "Compare the user and the password with those of the service. Often somebody changed the "
        "password on only one side, or the variable with the password ends with a line break. A "
        "variable from a Secret keeps its old value until the pod restarts, so restart the pods "
        "that are older than the last change of the Secret. The user may also not exist yet. Many "
        "logins can lock an account, so the pauses between attempts grow from 1 s to 30 s. If you "
        "set an interval, it limits them, but not to less than 1 s. The gate retries at once when "
        "the password file changes. With `#aws-iam`, check the role's trust policy and its "
        "permission `rds-db:connect`, and that the database and its user allow IAM logins.",
    ),
    Cause.NO_SUCH_DATABASE: Advice(
        "The service accepts the login, but the database does not exist.",
        "Wait for the job that creates it, or check its name, including upper and lower case. "
        "If it existed before, find out who has dropped it.",
    ),
    Cause.MISSING_OBJECT: Advice(
        "An object in the target does not exist, such as a file, a page, a record, "
        "a topic or a table. In HTTP, these are the statuses 404 and 410.",
        "Check its name or path, and whether the job that creates it has run. "
        "For a file in a pod, the volume must also be mounted into the gate's container.",
    ),
    Cause.NOT_READY: Advice(
        "The service reports that it is not ready. Examples are HTTP status 503, "
        "and a command that exits with a status other than 0.",
        "Often it is still starting, or waits for one of its own dependencies. The message shows "
        "the service's reason, and the service's log has the details. For `not(...)`, "
        "this cause usually means that the dependency still exists.",
    ),
    Cause.FAILED: Advice(
        "The dependency or the check has failed. Examples are a failed job, a stalled rollout "
        "with `#failed=fail`, an invalid `#query=`, and an application's own check that returns "
        "False or raises an exception.",
        "For a job or a rollout, look at its log, fix the problem, and run it again. For a query, "
        "correct the error in the message, and make sure that the query only reads. For an "
        "application's own check, look at its function. The gate stops, because waiting rarely "
        "helps. With `--keep-waiting`, or for a custom resource that may recover, "
        "it keeps waiting while you fix the problem. The monitor always keeps checking.",
    ),
    Cause.FORBIDDEN: Advice(
        "The service does not allow this request. In HTTP, this is status 403.",
        "If the message names a permission, grant it to the user. Otherwise check the access "
        "rules of the service and of any proxy in front of it: an IP allow-list may lack the "
        "pod's address. If the page needs a login, add one, or probe a public page. "
        "The gate keeps retrying.",
    ),
    Cause.TOO_FEW: Advice(
        "There are fewer addresses, objects or ready members than the target requires.",
        "Look at the missing ones. For a group, the message shows why each member is not ready. "
        "For a headless Service, each ready pod counts as one address.",
    ),
    Cause.LOST: Advice(
        "The dependency was ready, but not when the gate checked it again before opening.",
        "The service probably restarts or fails now and then: look at its restarts and its log. "
        "The gate opens only when its last round finds everything ready. `#successes=3` requires "
        "three successful attempts in a row.",
    ),
    Cause.UNSUPPORTED: Advice(
        "The gate does not support the login method or the protocol version that the service "
        "requires.",
        "The message shows what the service requires, and what you can use instead. "
        "Often a simpler target is enough. Or run the service's own client with `exec://`.",
    ),
    Cause.LOCAL: Advice(
        "The problem is in the gate's own container or on its machine.",
        "Check the files in the target: they must exist, and the container's user must be able to "
        "read them. Also check the container's limits on memory, processes and open files. With "
        "too few threads, the targets take turns, which is slower. A target that still waits for "
        "its turn has this cause.",
    ),
}
