"""`precheck completion bash|zsh`: print a script that completes command lines.

The script contains all words, taken from the tables that the parser uses, in a function that both shells
understand. So the shell does not need to start a process to complete a word.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator, Mapping

from service_precheck.core import remedies
from service_precheck.targets import schemes
from service_precheck.targets.target import COMMON, Option
from service_precheck.targets.values import FLAG, PATH

from . import check, explain, lint, monitor, rbac, why
from . import gate as cli

GATE = "service-precheck"
# In the table, this word means any file name. Shells complete file names themselves.
FILES = "@files"
HELP = """usage: precheck completion bash|zsh

Prints a script that completes the command lines of service-precheck and precheck.
Add the line for your shell to its startup file:

  ~/.bashrc                  source <(precheck completion bash)
  ~/.zshrc, after compinit   source <(precheck completion zsh)
"""


def run(arguments: list[str], _environment: Mapping[str, str]) -> int:
    """Print the completion script for a shell. Return 2 if the shell is not supported."""
    if "--help" in arguments or "-h" in arguments:
        sys.stdout.write(HELP)
        return 0
    if len(arguments) != 1 or arguments[0] not in SCRIPTS:
        sys.stderr.write(
            f"precheck completion: the shell is missing or unknown; use one of {', '.join(SCRIPTS)}\n"
        )
        return 2
    sys.stdout.write(script(arguments[0]))
    return 0


def script(shell: str) -> str:
    """Return the script for "bash" or "zsh"."""
    rows = "\n".join(f"        {key}) echo '{' '.join(words)}' ;;" for key, words in _words())
    return SCRIPTS[shell].replace("@TABLE@", f"{TABLE_START}{rows}{TABLE_END}").lstrip()


def _words() -> Iterator[tuple[str, list[str]]]:
    """Yield each row of the scripts' table: a key, and the words to choose from."""
    from .precheck import VERBS

    yield "schemes", [f"{name}://" for name in schemes.names()]
    yield "verbs", list(VERBS)
    yield "causes", list(remedies.ADVICE)
    yield "shells", list(SCRIPTS)
    yield "files", [FILES]
    for program, table in (
        (GATE, cli.OPTIONS),
        ("check", check.OPTIONS),
        ("monitor", monitor.OPTIONS),
        ("explain", explain.OPTIONS),
        ("rbac", rbac.OPTIONS),
        ("lint", lint.OPTIONS),
        ("why", why.OPTIONS),
    ):
        version = ["--version"] if program == GATE else []
        yield f"options:{program}", [f"--{option.name}" for option in table] + ["--help", *version]
        yield from _values(f"value:{program}:--", table)
    for name in schemes.names():
        try:
            scheme = schemes.load(name)
        except schemes.Unusable:
            # Leave out a broken scheme. The gate explains the problem when somebody uses the scheme.
            continue
        assert scheme is not None
        options = (*scheme.options, *COMMON)
        names = [option.name if option.kind is FLAG else f"{option.name}=" for option in options]
        yield f"target:{name}", names
        yield from _values(f"target:{name}:", options)
        if scheme.form == "path":
            yield f"path:{name}", [FILES]


def _values(prefix: str, table: tuple[Option, ...]) -> Iterator[tuple[str, list[str]]]:
    for option in table:
        if option.kind.shape == PATH.shape:
            yield f"{prefix}{option.name}", [FILES]
        elif option.kind is not FLAG and ("|" in option.kind.shape or option.kind.shape.islower()):
            yield f"{prefix}{option.name}", option.kind.shape.split("|")
        elif option.kind is not FLAG:
            # This option has a value that we cannot suggest. Without this row, the shell would suggest
            # targets.
            yield f"{prefix}{option.name}", []


TABLE_START = """# Prints the words in the row $1. Fails if there is no such row.
_precheck_table() {
    case "$1" in
"""
TABLE_END = """
        *) return 1 ;;
    esac
}"""

BASH = r"""
# Completes service-precheck and precheck in bash. Made by: precheck completion bash

@TABLE@

# Offers the words in the row $1 that start with $2, each after the prefix $3.
_precheck_offer() {
    local words IFS=$'\n'
    words=$(_precheck_table "$1") || return
    if [[ $words == @files ]]; then
        COMPREPLY+=($(compgen -P "$3" -f -- "$2"))
    else
        COMPREPLY+=($(compgen -P "$3" -W "${words// /$IFS}" -- "$2"))
    fi
}

_precheck_target() {
    local word=$1 before= front last scheme=dns
    # Each member of a group is a target.
    if [[ $word == *"("* ]]; then
        before=${word%"${word##*[(,[:blank:]]}"}
        word=${word##*[(,[:blank:]]}
    fi
    front=${word%%#*}
    if [[ $front == *://* ]]; then
        scheme=${front%%://*}
    elif [[ $front == *:* ]]; then
        scheme=tcp
    fi
    if [[ $word != *"#"* ]]; then
        if [[ $word == *://* ]]; then
            _precheck_offer "path:$scheme" "${word#*://}" "$before$scheme://"
        else
            _precheck_offer schemes "$word" "$before"
        fi
        return
    fi
    last=${word##*#}
    before=$before${word%"$last"}
    if [[ $last == *=* ]]; then
        _precheck_offer "target:$scheme:${last%%=*}" "${last#*=}" "$before${last%%=*}="
    else
        _precheck_offer "target:$scheme" "$last" "$before"
    fi
}

_precheck() {
    local line=${COMP_LINE:0:COMP_POINT} word=$2 program=${1##*/} previous= verb= quote lead i
    COMPREPLY=()
    # Bash splits words at : and =, which targets contain. So take the whole word from the line.
    word=${line##*[[:blank:]]}
    line=${line%"$word"}
    previous=${line%"${line##*[![:blank:]]}"}
    previous=${previous##*[[:blank:]]}
    quote=${word:0:1}
    [[ $quote == [\'\"] ]] && word=${word:1}
    # A word in quotes may contain spaces.
    [[ $2 == *[[:blank:]]* ]] && word=${2#[\'\"]}
    if [[ $program == precheck ]]; then
        verb=${line#*[[:blank:]]}
        verb=${verb#"${verb%%[![:blank:]]*}"}
        verb=${verb%%[[:blank:]]*}
        if [[ -z $verb ]]; then
            _precheck_offer verbs "$word"
            [[ -z $word ]] && return
        fi
        # Without a verb, `precheck` is the gate.
        program=service-precheck
        [[ " $(_precheck_table verbs) " == *" $verb "* ]] && program=$verb
    fi
    case $program in
        causes) _precheck_offer causes "$word"; return ;;
        completion) _precheck_offer shells "$word"; return ;;
    esac
    if _precheck_table "value:$program:$previous" >/dev/null; then
        _precheck_offer "value:$program:$previous" "$word"
        return
    fi
    if [[ $word == --*=* ]]; then
        _precheck_offer "value:$program:${word%%=*}" "${word#*=}" "${word%%=*}="
    elif [[ $word == -* ]]; then
        _precheck_offer "options:$program" "$word"
    elif [[ $program == lint ]]; then
        _precheck_offer files "$word"
    elif _precheck_table "options:$program" >/dev/null; then
        _precheck_target "$word"
        compopt -o nospace 2>/dev/null
    fi
    # Bash replaces only the last part of the word. So remove what comes before it from each answer.
    lead=$2
    [[ ${lead:0:1} == [\'\"] ]] && lead=${lead:1}
    lead=${word%"$lead"}
    for i in "${!COMPREPLY[@]}"; do
        COMPREPLY[i]=${COMPREPLY[i]#"$lead"}
    done
}

complete -F _precheck service-precheck precheck
"""

ZSH = r"""
#compdef service-precheck precheck
# Completes service-precheck and precheck in zsh. Made by: precheck completion zsh

@TABLE@

# Offers the words in the row $1, with further options for compadd.
_precheck_offer() {
    local words
    words=$(_precheck_table "$1") || return 1
    if [[ $words == @files ]]; then
        _files
    else
        compadd "${@:2}" -- ${=words}
    fi
}

_precheck_target() {
    local front last scheme=dns
    # Each member of a group is a target.
    if [[ $PREFIX == *'('* ]]; then
        compset -P '*[(,[:blank:]]'
    fi
    front=${PREFIX%%'#'*}
    if [[ $front == *://* ]]; then
        scheme=${front%%://*}
    elif [[ $front == *:* ]]; then
        scheme=tcp
    fi
    if [[ $PREFIX != *'#'* ]]; then
        if [[ $PREFIX == *://* ]]; then
            compset -P '*://'
            _precheck_offer "path:$scheme"
        else
            _precheck_offer schemes -Q -S ''
        fi
        return
    fi
    compset -P '*\#'
    last=$PREFIX
    if [[ $last == *=* ]]; then
        compset -p $(( ${#${last%%=*}} + 1 ))
        _precheck_offer "target:$scheme:${last%%=*}" -Q -S ''
    else
        _precheck_offer "target:$scheme" -Q -S ''
    fi
}

_precheck() {
    local program=${words[1]:t} previous=${words[CURRENT-1]}
    if [[ $program == precheck ]]; then
        if (( CURRENT == 2 )); then
            _precheck_offer verbs
            [[ -z $PREFIX ]] && return
        fi
        # Without a verb, `precheck` is the gate.
        program=service-precheck
        [[ " $(_precheck_table verbs) " == *" ${words[2]} "* ]] && program=${words[2]}
    fi
    case $program in
        causes) _precheck_offer causes; return ;;
        completion) _precheck_offer shells; return ;;
    esac
    if _precheck_table "value:$program:$previous" >/dev/null; then
        _precheck_offer "value:$program:$previous"
    elif [[ $PREFIX == --*=* ]]; then
        local option=${PREFIX%%=*}
        compset -P '*='
        _precheck_offer "value:$program:$option"
    elif [[ $PREFIX == -* ]]; then
        _precheck_offer "options:$program"
    elif [[ $program == lint ]]; then
        _precheck_offer files
    elif _precheck_table "options:$program" >/dev/null; then
        _precheck_target
    fi
}

compdef _precheck service-precheck precheck
"""

SCRIPTS = {"bash": BASH, "zsh": ZSH}
