"""The scheme `smtp://`, which checks that a mail server sends its greeting (RFC 5321).

Each attempt reads the greeting, sends QUIT and closes the connection.
"""

from service_precheck.plugin import (
    TEXT,
    Attempt,
    Form,
    Option,
    Scheme,
    Target,
    Verdict,
    blocked,
    connect,
    ready,
)


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return a ready verdict if the server's greeting has code 220.

    If the option `domain` is set, the greeting must also start with this domain.
    """
    with connect(target, attempt) as server:
        first = line = server.read_until(b"\n", most=512, what="a greeting")
        # In a greeting with several lines, a hyphen follows the code in all lines but the last.
        while line[:3].isdigit() and line[3:4] == b"-":
            line = server.read_until(b"\n", most=512, what="a greeting")
        server.write(b"QUIT\r\n")
        greeting = first.decode("ascii", "replace").strip()
        code, words = greeting[:4].rstrip(" -"), greeting[4:]
        if code != "220":
            raise blocked("not-ready", f"{server.peer} greets with {greeting!r}, not 220")
        domain = target[DOMAIN]
        if domain and words.split(" ")[0] != domain:
            raise blocked("unexpected-body", f"{server.peer} greets as {words!r}, not as {domain}")
        return ready(f"{server.peer} greets as {words}")


DOMAIN = Option("domain", TEXT, "the name that the server must greet with", "")
SMTP = Scheme(
    "smtp",
    Form.HOST_PORT,
    probe,
    proves="a mail server greets",
    not_proves="that the server accepts your mail",
    example="smtp://mail.shop.svc",
    options=(DOMAIN,),
    port=25,
    min_interval=1.0,
)
