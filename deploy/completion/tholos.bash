# shellcheck shell=bash
# Completes the commands and options of tholos, and file names where it has none to offer.
_tholos() { mapfile -t COMPREPLY < <(tholos --complete "${COMP_WORDS[@]:1:COMP_CWORD}"); }
complete -o default -F _tholos tholos
