#compdef troupe
unfunction _troupe
source <(troupe completion zsh)
_troupe "$@"
