# shellcheck shell=bash disable=SC1090
source <(troupe completion bash)
