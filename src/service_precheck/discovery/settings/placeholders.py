"""Recognise a value that the application, or a wrapper around it, replaces before it logs in.

The server would count such a password as a wrong one, and might lock the account.
"""

import re

_PLACEHOLDERS = (
    r"`.*`",  # a shell's command, or quotes that only Node.js knows
    r".*\$\{\w.*\}.*|\$\(.*\)|\$[A-Z][A-Z_]+\d?",  # ${NAME}, $(NAME), $NAME
    r"<%.*%>|\{\{.*\}\}|%env\(.*\)%|\$[a-z_]+\{.*\}",  # templates, and Grafana's $__file{PATH}
    r".*%\(\w+\)s.*|![A-Za-z][\w/:.-]* .*",  # configparser's %(NAME)s, and YAML's !secret NAME
    r"ENC[(\[].*[)\]]|\{cipher\}.*",  # encrypted by Jasypt, SOPS or Spring Cloud
    r"([a-z][a-z\d+.-]*:)+//.*",  # op://shop/db, sm://shop/db, file:///run/db
    r"file:/.*|(/[\w.-]+)*/secrets/.*",  # the path of a file
    r"arn:aws[a-z-]*:.*|projects/[^/]+/secrets/.*",  # a secret's name at AWS or Google
    r".*@azurekeyvault(\?.*)?|@Microsoft\.KeyVault\(.*\)|secretref:.*",  # the same at Azure
    r"(aws|gcp|azure)?[:-]?(secretsmanager|secretmanager|ssm|kms):.*",  # wrappers for these clouds
    r"(>>)?(vault|bao):[^#]*#.*|<path:.*>",  # Bank-Vaults, and Argo CD's plugin for Vault
)
# Kubernetes keeps this text if no earlier variable has the name.
UNREPLACED = r"\$\([A-Za-z_][\w.-]*\)"
DEFINE_EARLIER = "define NAME before it in the container's env, or in envFrom"


def has_reference(text: str) -> bool:
    """Return True if an address contains the start of `${NAME}`, `$(NAME)` or `{{ NAME }}`."""
    return any(start in text for start in ("${", "$(", "{{"))


def is_quoted(value: str) -> bool:
    """Return True for a value in quotes, which `docker run --env-file` keeps."""
    return bool(re.fullmatch(r"""(".*"|'.*')\n?""", value))


def is_placeholder(value: str, *, is_variable: bool = False) -> bool:
    """Return True if a user, a password or a database only refers to the real one.

    In a real variable, `$(NAME)` does not count, because the application sends it as it is.
    """
    if is_variable and re.fullmatch(f"{UNREPLACED}(.*{UNREPLACED})?\n?", value):
        return False
    # A block in YAML ends with a line break.
    return bool(re.fullmatch("|".join(_PLACEHOLDERS), value.removesuffix("\n")))
