#compdef weir
# SPDX-License-Identifier: Apache-2.0
# Delegates to bash, whose completion is generated from the program's options. zsh's own bash emulation lacks compopt.
local ask='. /usr/share/bash-completion/completions/weir
    COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)) COMP_LINE="$*" COMP_WORDBREAKS=
    COMP_POINT=${#COMP_LINE}
    _weir
    printf "%s\n" "${COMPREPLY[@]}"'
local -a found=(${(f)"$(bash -c $ask bash "${(@)words[1,CURRENT]}" 2>/dev/null)"})
# zsh completes file names better itself.
if (( $#found )) && [[ $CURRENT == 2 || ! -e $found[1] ]]; then
    compadd -a found
else
    _files
fi
