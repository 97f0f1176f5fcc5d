// The program of the fencing watchdog. It must work when the machine has run out of processes, memory or disk, so it waits, searches
// and kills with the shell's built-in commands. Only afterwards does it start programs and write its log.
//
// $2 is the shell. $1 is a file that holds the whole seconds of the deadline, `hundredths=NN`, and then these lines for each instance:
// - the mark in the environment of its processes,
// - the tag in the name of their cgroup or marker file, for programs that overwrite their environment,
// - `leader=PID:START`, if it runs,
// - `container=ID LABEL HOST` for each container of a `docker run`, with `-` for an id that is not known yet.
// The file may end in spaces, and may be overwritten while it is read, so a deadline that has passed is read twice. It is read again
// before each kill, because the agent may renew it and start an instance during the search.
//
// The shell that is named in `$1.holder` is the current watchdog, and an older one exits. It also exits when nothing is left to kill.
import { MARKER_DESCRIPTOR } from '@reknit/runtime';

export const SCRIPT_VARIABLE = 'REKNIT_FENCING_SCRIPT';
export const RUN_SCRIPT: string = `eval "$${SCRIPT_VARIABLE}"`;

/**
 * Bash and BusyBox wait by reading, with a timeout, from a pipe or a terminal to which nobody writes. Dash needs `sleep`, and watches
 * the clock while that cannot be started. Times are in hundredths of a second, and a pause ends at the deadline or after a second.
 *
 * Where /proc/uptime is hidden, the start time of a subshell tells the time on the same clock. Only that needs a new process.
 */
const WAIT = `
exec 3<<END
.
END
if read -r -t 5 -d . _ <&3; then
  reads_well=yes
  if [ -p /proc/self/fd/3 ]; then silent=/proc/self/fd/3; else silent=/dev/ptmx; fi
  command exec 4<> $silent || silent=
fi
start_over() { report; exec "$shell" -c "$${SCRIPT_VARIABLE}" "$0" "$file" "$shell" "\${searched:--}"; }
read_clock() {
  if read -r uptime _ < /proc/uptime; then now=$((\${uptime%.*} * 100 + 1\${uptime#*.} - 100)); return; fi
  now=$(read_stat self && echo "$started")
}
read_deadline() {
  { read -r seconds && { read -r fraction || true; }; } < "$file" || return
  case $seconds in '' | 0?* | *[!0-9]*) return 1 ;; esac
  case $fraction in hundredths=[0-9][0-9]) ;; *) fraction==00 ;; esac
  until=$((seconds * 100 + 1\${fraction#*=} - 100))
}
pause() {
  read_clock
  left=100
  read_deadline && [ "$until" != "$searched" ] && [ $((until - now)) -lt 100 ] && left=$((until > now ? until - now : 1))
  ends=$((now + left)) left=$((left / 100)).$((left / 10 % 10))$((left % 10))
  if [ -n "$silent" ]; then read -r -t "$left" -d . _ <&4; else command eval 'sleep "$left"'; fi
  while read_clock && [ "$now" -lt "$ends" ]; do :; done
}`;

const SEARCH = `
read_stat() {
  read -r stat < "/proc/$1/stat" || return
  set -- \${stat##*) }
  parent=$2 session=$4 started=\${20}
  [ "$1" != Z ] || [ "\${18}" -gt 1 ]
}
is_chosen() { case "$chosen " in *" $1 "*) return 0 ;; esac; return 1; }
read_leader() {
  if read_stat "$1"; then [ "$started" = "$2" ] && leaders="$leaders $1"
  elif ! read -r _ < "/proc/$1/stat" && kill -0 "$1"; then hidden="$hidden $1"; fi
}
read_instances() {
  marks= tags= leaders= hidden= containers= container_ids=
  {
    read -r _
    while read -r line; do
      case $line in
        leader=*) line=\${line#*=}; read_leader "\${line%:*}" "\${line#*:}" ;;
        container=*)
          line=\${line#*=}; containers=$containers$line$newline
          case $line in -*) ;; *) container_ids="$container_ids \${line%% *}" ;; esac ;;
        hundredths=*) ;;
        *=*) marks=\${marks:+$marks$newline}$line ;;
        ?*) tags=\${tags:+$tags$newline}$line ;;
      esac
    done
    true
  } < "$file"
}
choose_tree() {
  [ -r "/proc/$1/task/$1/children" ] || return
  chosen="$chosen $1"
  for task in "/proc/$1/task/"*; do
    children=
    read -r children < "$task/children"
    for child in $children; do choose_tree "$child"; done
  done
}
is_related() {
  is_chosen "$parent" || is_chosen "$session" && return
  while read -r line; do
    for tag in $tags $container_ids; do case $line in *"$tag"*) return 0 ;; esac; done
  done < "/proc/$1/cgroup"
  return 1
}
has_mark() {
  if [ -z "$reads_well" ]; then tr '\\0' '\\n' < "/proc/$1/environ" | grep -qxFe "$marks"; return; fi
  while read -r -d '' line; do
    case $newline$marks$newline in *"$newline$line$newline"*) return 0 ;; esac
  done < "/proc/$1/environ"
  return 1
}
choose() {
  for process in /proc/[0-9]*; do
    process=\${process#/proc/}
    ! is_chosen "$process" && read_stat "$process" && "$1" "$process" && chosen="$chosen $process"
  done
}
choose_by_marker() {
  for process in $(ls -l /proc/[0-9]*/fd/${MARKER_DESCRIPTOR} | grep -Fe "$tags" | grep -F '(deleted)' | cut -d/ -f3); do
    read_stat "$process" && chosen="$chosen $process"
  done
}`;

/**
 * A container's processes are children of Docker. The search finds them by their cgroup, but only root may signal them, so Docker is
 * asked as well, until it has done it. A label or an id belongs to one start, so a late request ends no later container. An image that
 * is committed from the container passes the label on, so the oldest counts.
 */
const CONTAINERS = `
ask_docker() {
  [ "$1" = - ] && filter=label=$2 || filter=id=$1
  ids=$(docker --host "$3" ps --all --quiet --filter "$filter") || return
  [ -n "$ids" ] || return 0
  id=\${ids##*$newline}
  docker --host "$3" kill "$id" > /dev/null && echo "the agent has not renewed its deadline: killed container $id" && return
  [ "$(docker --host "$3" inspect --format '{{.State.Running}}' "$id")" = false ]
}
end_containers() {
  [ "$asked" != "$searched" ] && is_due || return
  while [ -n "$containers" ]; do
    line=\${containers%%$newline*} containers=\${containers#*$newline}
    id=\${line%% *} line=\${line#* }
    for _ in 1 2 3 4 5 6 7 8 9 10; do ask_docker "$id" "\${line%% *}" "\${line#* }" && break; sleep 1; done &
  done
  asked=$searched
}`;

/** A shell exits when it cannot fork, so it then replaces itself with a new one, which keeps the pid. */
export const FENCING_SCRIPT: string = `
file=$1 shell=$2 reads_well= silent= killed= asked= searched=$3 newline='
'
exec 2> /dev/null
trap '' XFSZ
trap 'trap - EXIT; exit' HUP INT TERM
echo -1000 > /proc/self/oom_score_adj
[ -n "$3" ] || echo $$ 1<> "$file.holder"
${WAIT}
${SEARCH}
${CONTAINERS}
is_due() { read_deadline && read_clock && [ "$now" -ge "$until" ]; }
kill_chosen() {
  for process in $chosen; do
    found=yes
    case "$killed " in *" $process "*) continue ;; esac
    is_due && kill -9 "$process" && killed="$killed $process"
  done
  chosen=
}
report() {
  for process in $killed; do echo "killed=$process"; echo "the agent has not renewed its deadline: killed pid $process"; done
  killed=
}
trap start_over EXIT
while pause; [ -e "$file" ] && [ -e "$file.holder" ]; do
  read -r holder < "$file.holder" && [ "$holder" != $$ ] && break
  is_due && is_due && read_instances || continue
  [ -n "$tags" ] || break
  found= killed= chosen= before=none searched=$until
  # A restricted /proc shows nothing of these, so their process groups are killed.
  for leader in $hidden; do is_due && kill -9 "-$leader" && killed="$killed $leader"; done
  # The kernel's lists of children spare the search of all processes, which is too slow for a short lease.
  for leader in $leaders; do choose_tree "$leader"; done
  kill_chosen
  chosen=$leaders$killed
  # A child has a lower pid than its parent once the pids have wrapped around.
  for _ in 1 2 3; do [ "$before" = "$chosen" ] || { before=$chosen; choose is_related; }; done
  kill_chosen
  end_containers
  choose has_mark
  kill_chosen
  choose_by_marker
  kill_chosen
  report
  [ -n "$found" ] || break
done
trap - EXIT`;
