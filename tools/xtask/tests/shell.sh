#!/usr/bin/env bash
# Does for a command of a guide what its reader's shell would, since trycmd has no shell.
# suite/guides.rs calls it under the name of the command's program.
set -eu
name="${0##*/}"
cd "$SCRATCH"
[[ ! -f folder ]] || cd "$(<folder)"

case "$name ${1:-}" in
'cd '*)
    # The folder is a copy, so that no command writes into the project.
    mkdir -p "$1" && cd "$1"
    cp -R "$PROJECT${PWD#"$SCRATCH"}/." .
    pwd >"$SCRATCH/folder"
    exit
    ;;
'cargo run')
    # The package in this folder is built already.
    name="$PROGRAMS/${PWD##*/}"
    while [[ "${1:-}" =~ ^(run|-q)$ ]]; do shift; done
    [[ "${1:-}" != -- ]] || shift
    ;;
quorate*) name="$PROGRAMS/$name" ;;
esac
if [[ "${!#}" == '>'* ]]; then
    file="${!#}"
    exec "$name" "${@:1:$#-1}" >"${file#>}"
fi

# A guide shows neither the last line break, nor diagnostics, nor the exit code of a violation.
status=0
shown="$("$name" "$@" 2>"$SCRATCH/errors")" || status=$?
printf %s "$shown"
case "$status" in
0 | 10 | 11 | 12) ;;
*) cat "$SCRATCH/errors" && exit "$status" ;;
esac
