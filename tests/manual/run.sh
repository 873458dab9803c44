# Runs the commands that its standard input lists, a line each, and ends with an error at the first that fails.
# Servers go on in the background, and have to be ready before the next other command. The program is installed already:
# what is tested is this checkout. The argument names the file to which the output goes.
transcript=$1
ip link set lo up
logs=()
declare -A log_of job_of # by the number in --data ./nNUMBER
ready() {
  for log in "${logs[@]}"; do
    for _ in $(seq 300); do grep -q '^ready' "$log" && break; sleep 0.1; done
    grep -q '^ready' "$log" || { cat "$log"; exit 1; }
  done
}
printed() { tail -c "+$output_start" "$transcript" | grep -qxE -- "$1"; }
# expect fails unless the last command has printed a line that matches a pattern. It waits for a command that is still running.
expect() {
  local deadline=$((SECONDS + ${COMMAND_SECONDS:-60}))
  while ! printed "$1" && ((SECONDS < deadline)) && kill -0 "$program" 2>/dev/null; do sleep 0.2; done
  printed "$1" || { echo "the output lacks the line: $1"; exit 1; }
}
while IFS= read -r command <&3; do
  if [[ $command = "# Expect "* ]]; then
    expect "${command#"# Expect "}"
    continue
  fi
  echo "\$ ${command:0:300}"
  output_start=$(stat -c %s "$transcript")
  case $command in
    "troupe server"* | "troupe cluster up "*)
      logs+=("$(mktemp)")
      eval "$command" >"${logs[-1]}" 2>&1 &
      if [[ $command =~ --data\ \./n([0-9]+)\  ]]; then
        log_of[${BASH_REMATCH[1]}]=${logs[-1]}
        job_of[${BASH_REMATCH[1]}]=$!
      fi
      continue
      ;;
  esac
  ready
  case $command in
    *"go install "*) ;;
    "# Stop node "*)
      node=${command//[^0-9]/}
      kill "$(sed -n 's/^ready.* pid=\([0-9]*\).*/\1/p' "${log_of[$node]}")" && wait "${job_of[$node]}" || exit
      ;;
    *"# runs until Ctrl-C")
      timeout --foreground "${COMMAND_SECONDS:-60}" bash -c "exec $command" &
      program=$!
      ;;
    "# Stop the consumer with Ctrl-C"*)
      kill -INT "$program" || exit
      wait "$program" || (($? == 130)) || exit
      ;;
    "kcat "* | "curl "*) ! command -v "${command%% *}" >/dev/null || timeout 60 bash -c "$command" || exit ;;
    "export "* | "cd "*) eval "$command" || exit ;;
    *) timeout "${COMMAND_SECONDS:-60}" bash -c "$command" || exit ;;
  esac
done 3<&0 </dev/null
ready
